package io.coppice.data.table;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.data.Preprocessing;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.table.prediction.Row;
import io.coppice.data.table.prediction.RowEncoder;
import io.coppice.data.table.prediction.RowReader;
import io.coppice.engine.nn.Shape;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** NA usually means a missing value, but a schema may list it, as for North America. */
class ListedCategoriesTest {

  private static final DataSpec RUN =
      DataSpec.ofTable(
          Optional.of("label"),
          List.of("NA", "other"),
          List.of(new Feature.Category("region", List.of("EU", "NA"), List.of(), true)));

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aTableKeepsThem(boolean hasOwnSchema, @TempDir Path directory) throws IOException {
    if (hasOwnSchema) {
      Files.writeString(
          directory.resolve("data.yaml"), "schema: {region: {kind: category, values: [EU, NA]}}");
    }
    Path file =
        Files.writeString(
            directory.resolve("a.csv"),
            "region,label\n" + "NA,NA\nEU,other\nnull,other\n".repeat(30));
    Dataset read = Datasets.open(file, Split.TRAIN);

    for (Dataset rows :
        List.of(
            new Preprocessing(RUN).apply(read),
            new Preprocessing(RUN).privately(read, new Shape(3, 1, 1)))) {
      float[] inputs = new float[9];
      IntStream.range(0, 3).forEach(row -> rows.copySample(row, inputs, 3 * row));
      assertThat(inputs).containsExactly(0, 1, 0, 1, 0, 0, 0, 0, 1);
      assertThat(rows.label(0)).isZero();
    }
  }

  @Test
  void aRecordKeepsThemAlsoInItsKey() {
    RowReader reader = new RowReader(RUN);

    Row row =
        reader.read(reader.unwrap(Map.of("note", "x"), () -> Map.of("id", 7, "region", "NA")));

    assertThat(new RowEncoder(RUN).inputs(List.of(row))).containsExactly(0, 1, 0);
    assertThat(row.others()).containsOnlyKeys("note");
  }
}
