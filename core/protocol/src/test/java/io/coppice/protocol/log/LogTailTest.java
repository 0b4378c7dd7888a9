package io.coppice.protocol.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.Topic;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LogTailTest {

  @Test
  void aFloodOfUpdatesPushesOutOnlyOlderUpdates() {
    Place rounds = new Place(Topic.ROUNDS, 0);
    Place updates = new Place(Topic.UPDATES, 0);
    LogTail tail = new LogTail(Map.of(rounds, 0L, updates, 0L));
    byte[] megabyte = new byte[1 << 20];

    add(tail, rounds, 0, megabyte);
    IntStream.range(0, 100).forEach(offset -> add(tail, updates, offset, megabyte));

    assertThat(tail.holds(rounds, 0)).isTrue();
    assertThat(tail.holds(updates, 95)).isTrue();
    assertThat(tail.holds(updates, 60)).isFalse();
  }

  private static void add(LogTail tail, Place place, long offset, byte[] value) {
    LogReader.Entry entry = new LogReader.Entry(place.topic(), 0, offset, 0, "run", value);
    tail.add(new RecordSource.Fetched(List.of(entry), Map.of(place, offset + 1), 0));
  }
}
