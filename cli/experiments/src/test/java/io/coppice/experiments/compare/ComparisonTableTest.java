package io.coppice.experiments.compare;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.experiments.compare.ComparisonTable.Standing;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import org.junit.jupiter.api.Test;

class ComparisonTableTest {

  private static ComparisonTable table(Double... scores) {
    ComparisonTable table = new ComparisonTable(List.of(scores));
    table.add(
        "none",
        List.of(
            new Standing(0, Double.NaN, 1, 40_400, 10, 2, 200_000),
            new Standing(1, 0.5, 1, 40_400, 20, 4, 400_000),
            new Standing(2, 0.9, 1, 40_400, 30, 6, 600_000)));
    table.add(
        "prunefl",
        List.of(
            new Standing(-1, Double.NaN, 0.25, 11_650, 0.5, 3, 20_000),
            new Standing(0, 0.856, 0.25, 11_650, 1, 4.5, 40_000)));
    return table;
  }

  @Test
  void theFirstToReachAScoreComesFirst() {
    StringWriter text = new StringWriter();
    table().print(new PrintWriter(text));
    assertThat(text.toString())
        .isEqualToNormalizingNewlines(
            """

                              round     score  density parameters      data      time estimated
            none                  2    0.9000   1.0000     40,400    600 kB    6.00 s      0:30
            prunefl               0    0.8560   0.2500     11,650   40.0 kB    4.50 s    1.00 s

            Until accuracy 0.85:
            prunefl               0    0.8560   0.2500     11,650   40.0 kB    4.50 s    1.00 s
            none                  2    0.9000   1.0000     40,400    600 kB    6.00 s      0:30

            Data and times include these warm starts:
            prunefl                             0.2500     11,650   20.0 kB    3.00 s    0.50 s
            """);
  }

  @Test
  void theFileLeavesOutScoresThatWereNotReached() {
    assertThat(table(0.5, 0.9).csv())
        .isEqualTo(
            """
            policy,until,round,score,density,parameters,bytes,seconds,estimated_seconds
            none,end,2,0.9,1.0,40400,600000,6.0,30.0
            none,0.5,1,0.5,1.0,40400,400000,4.0,20.0
            none,0.9,2,0.9,1.0,40400,600000,6.0,30.0
            prunefl,end,0,0.856,0.25,11650,40000,4.5,1.0
            prunefl,0.5,0,0.856,0.25,11650,40000,4.5,1.0
            """);
  }
}
