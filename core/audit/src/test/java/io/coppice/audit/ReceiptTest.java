package io.coppice.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Unblinding;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReceiptTest {

  /** The expected text has a keeper's name for each shard, deltas first. */
  @ParameterizedTest
  @CsvSource({
    "0, 7, 0, aaabbcc",
    "1, 7, 0, bbbccaa",
    "0, 4, 2, aabbcc",
    "0, 2, 0, ab",
    "2, 2, 0, ca",
    "1, 1, 0, b"
  })
  void keepersCheckNeighbouringShardsInTurns(
      int round, int deltas, int importance, String expected) {
    RoundClosed closed = new RoundClosed();
    closed.setRound(round);
    closed.setDeltaShards(deltas);
    closed.setImportanceShards(importance);
    closed.setUnblindings(Stream.of("a", "b", "c").map(ReceiptTest::unblindingOf).toList());

    StringBuilder checkers = new StringBuilder();
    for (int number = 0; number < deltas + importance; number++) {
      AggregateShard shard = new AggregateShard();
      shard.setKind(number < deltas ? ShardKind.DELTA : ShardKind.IMPORTANCE);
      shard.setShard(number < deltas ? number : number - deltas);
      checkers.append(Receipt.checker(closed, shard));
    }

    assertThat(checkers).hasToString(expected);
  }

  private static Unblinding unblindingOf(String keeper) {
    Unblinding unblinding = new Unblinding();
    unblinding.setKeeper(keeper);
    return unblinding;
  }
}
