package io.coppice.console.benchmark;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Shape;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SideTest {

  private static Side timed(LongStream millis) {
    Side side = new Side(Dataset.ofBytes(new Dataset.Shape(1, 1, 1, 2), new byte[1], new int[1]));
    millis.forEach(ms -> side.time(ms * 1_000_000));
    return side;
  }

  @Test
  void percentilesUseTheNearestRank() {
    Side side = timed(LongStream.rangeClosed(1, 200).map(i -> 201 - i));
    assertThat(side.batches()).isEqualTo(200);
    assertThat(side.percentile(50)).isEqualTo(100);
    assertThat(side.percentile(99)).isEqualTo(198);
    assertThat(side.mean()).isEqualTo(100.5);
    assertThat(timed(LongStream.of(3, 1, 2)).percentile(90)).isEqualTo(3);
  }

  /** Without an answer, a side predicts the first class. */
  @Test
  void onlySamplesWithAKnownClassCount(@TempDir Path directory) throws IOException {
    DataSpec run =
        DataSpec.ofTable(
            Optional.empty(),
            List.of("no", "yes"),
            List.of(new Feature.Number("a", 0, 1, OptionalDouble.empty())));
    Path file = directory.resolve("a.csv");
    Files.writeString(file, "a,label\n1,no\n2,\n3,perhaps\n4,yes\n");
    Dataset some = Datasets.open(file, Split.TEST).preprocessToPredict(run, new Shape(1, 1, 1));
    assertThat(new Side(some).accuracy()).hasValue(0.5);
    Files.writeString(file, "a,b\n1,3\n2,3\n");
    Dataset none = Datasets.open(file, Split.TEST).preprocessToPredict(run, new Shape(1, 1, 1));
    assertThat(new Side(none).accuracy()).isEmpty();
  }
}
