package io.coppice.run.view;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import java.util.Arrays;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares estimates with the times that recorded runs took. */
class TimeLeftTest {

  /** Seconds of each round of a demo with PruneFL. */
  private static final String DEMO =
      """
      2.07 0.62 0.28 0.29 0.36 0.25 0.33 0.20 0.45 0.26 0.32 0.31 0.37 0.58 0.51 0.28
      0.26 0.39 0.22 0.25 0.27 0.31 0.34 0.44 0.25 0.30 0.45 0.49 0.58 0.81 0.36 0.60
      0.33 0.33 0.23 0.34 0.43 0.30 0.44 0.25 0.41 0.38 0.30 0.52 0.36 0.41 0.51 0.25
      0.31 0.40 0.35 0.68 0.35 0.21 0.43 0.41 0.30 0.35 0.27 0.25 0.33 0.43 0.33 0.38
      0.22 0.25 0.20 0.28 0.29 0.24 0.22 0.27 0.29 0.29 0.27 0.30 0.26 0.21 0.31 0.32
      0.33 0.34 0.23 0.22 0.23 0.23 0.46 0.36 0.28 0.48 0.28 0.30 0.22 0.35 0.41 0.47
      0.65 0.46 0.64 0.31 0.56 0.31 0.42 0.39 0.44 0.29 0.28 0.31 0.32 0.27 0.32 0.37
      0.52 0.45 0.29 0.33 0.38 0.37 0.25 0.35 0.31 0.38 0.39 0.47 0.29 0.45 0.44 0.47
      0.36 0.41 0.30 0.25 0.24 0.31 0.23 0.30 0.28 0.28 0.26 0.34 0.33 0.21 0.22 0.31
      0.27 0.27 0.39 0.40 0.45 0.30
      """;

  /** Seconds of each round of a demo with 1 Mbit/s for each agent: new masks cost a lot. */
  private static final String THIN_LINKS =
      """
      5.38 1.14 1.42 1.37 1.53 1.00 1.11 1.16 0.92 1.08 0.97 1.05 0.91 1.15 1.13 1.58
      0.87 0.87 0.96 0.96 1.09 1.31 0.84 0.94 0.96 3.01 1.19 1.15 1.56 1.51 1.22 1.01
      0.97 1.14 0.98 0.97 1.05 1.50 1.19 1.08 1.01 0.85 1.12 1.00 1.71 1.00 0.89 0.98
      1.19 0.91 3.83 2.05 1.12 1.05 1.08 0.89 1.11 1.20 1.18 1.27 0.98 0.92 1.12 0.94
      1.18 1.00 0.87 1.06 1.29 0.92 0.90 1.20 0.87 0.95 0.94 3.09 1.33 1.32 1.01 1.00
      0.91 1.38 0.96 1.01 1.27 1.25 1.26 1.04 1.03 1.13 1.03 0.94 1.13 1.03 1.52 1.69
      1.07 1.20 0.92 0.90
      """;

  @ParameterizedTest
  @ValueSource(strings = {DEMO, THIN_LINKS})
  void estimateIsWithinThirtyPercentFromRoundFiveOn(String recorded) {
    double[] rounds =
        Stream.of(recorded.strip().split("\\s+")).mapToDouble(Double::parseDouble).toArray();
    for (int done = 5; done < rounds.length - 5; done++) {
      double truth = Arrays.stream(rounds).skip(done).average().orElseThrow();
      assertThat(TimeLeft.usualSeconds(Arrays.copyOf(rounds, done)))
          .as("after %d rounds", done)
          .isCloseTo(truth, withinPercentage(30));
    }
  }
}
