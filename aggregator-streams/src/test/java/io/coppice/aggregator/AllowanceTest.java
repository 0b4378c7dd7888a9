package io.coppice.aggregator;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class AllowanceTest {

  private final Allowance allowance = new Allowance();

  /** Fills a transaction with shards of 256 KiB, and returns their number. */
  private int transaction(double shardsPerTimeout) {
    int shards = 0;
    while (allowance.claim(256 << 10)) {
      shards++;
    }
    allowance.ended(shards / shardsPerTimeout);
    return shards;
  }

  @Test
  void followsTheSpeedOfTheBrokers() {
    assertThat(IntStream.range(0, 20).map(_ -> transaction(4000)).toArray())
        .startsWith(4, 5, 6, 7, 9)
        .endsWith(128, 128);
    assertThat(IntStream.range(0, 3).map(_ -> transaction(12)).toArray())
        .containsExactly(128, 2, 2);
    assertThat(IntStream.range(0, 3).map(_ -> transaction(2)).toArray()).containsExactly(2, 1, 1);
  }
}
