package io.coppice.relay;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.relay.Wire;
import io.coppice.schemas.Topic;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ReadCacheTest {

  private static final int BYTES = 100_000;
  private static final Place PLACE = new Place(Topic.UPDATES, 0);

  private final ReadCache cache = new ReadCache(BYTES);

  private static Entry entry(long offset, int bytes) {
    return new Entry(Topic.UPDATES, 0, offset, 1, "run", new byte[bytes]);
  }

  private IntStream cachedOffsets() {
    return IntStream.range(0, 1000).filter(offset -> cache.find(PLACE, offset).isPresent());
  }

  @Test
  void keepsTheLastReadRecordsThatFit() {
    IntStream.of(0, 1, 2, 0, 0, 3).forEach(offset -> cache.add(entry(offset, 30_000)));

    assertThat(cachedOffsets()).containsExactly(0, 2, 3);
    assertThat(cache.find(new Place(Topic.UPDATES, 1), 0)).isEmpty();
  }

  @Test
  void emptyRecordsAndLongKeysCountToo() {
    IntStream.range(0, 1000).forEach(offset -> cache.add(entry(offset, 0)));
    assertThat(cachedOffsets()).hasSizeBetween(1, BYTES / ReadCache.ENTRY_BYTES);

    cache.add(new Entry(Topic.UPDATES, 0, 0, 1, "k".repeat(BYTES), null));
    assertThat(cachedOffsets()).isEmpty();
  }

  @Test
  void hashesARecordOnceUntilManyOthersFollow() {
    byte[] first = cache.digest(entry(0, 10));
    assertThat(cache.digest(entry(0, 10))).isSameAs(first);

    IntStream.range(1, 100).forEach(offset -> cache.digest(entry(offset, 10)));
    assertThat(cache.digest(entry(0, 10))).isEqualTo(first).isNotSameAs(first);
  }

  @Test
  void restoredLogReplacesValueAndDigest() {
    Entry lost = entry(0, 1);
    cache.add(lost);
    cache.digest(lost);

    Entry written = new Entry(Topic.UPDATES, 0, 0, 2, "run", new byte[] {7});
    cache.add(written);

    assertThat(cache.find(PLACE, 0)).containsSame(written);
    assertThat(cache.digest(written)).isEqualTo(Wire.digest(written));
  }
}
