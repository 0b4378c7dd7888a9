package io.coppice.protocol.relay;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.Place;
import io.coppice.schemas.Digests;
import io.coppice.schemas.Topic;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RecordCacheTest {

  @Test
  void leastRecentlyUsedValuesMakeRoom(@TempDir Path directory) throws IOException {
    RecordCache cache = new RecordCache(directory, 1_000_000);
    Path foreign =
        Files.setLastModifiedTime(
            Files.createFile(directory.resolve("notes")), FileTime.fromMillis(0));
    List<Wire.Named> all = new ArrayList<>();
    for (int v = 0; v < 30; v++) {
      byte[] value = new byte[100_000 + v];
      String digest = Digests.sha256(value);
      cache.write(digest, value);
      Files.setLastModifiedTime(directory.resolve(digest), FileTime.fromMillis(1000L * v));
      all.add(new Wire.Named(v, new Place(Topic.UPDATES, 0), v, value.length, digest));
      assertThat(cache.read(all.getFirst())).hasSize(100_000);
    }
    assertThat(all.stream().mapToInt(cached -> cache.read(cached).length).sum())
        .isBetween(700_000, 1_000_000);
    assertThat(foreign).exists();
  }
}
