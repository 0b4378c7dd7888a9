package io.coppice.run;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Preprocessing;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Shape;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The Python package prepares tables, too, and tests that with the same cases. */
class TableCasesTest {

  private static final ObjectMapper JSON = new ObjectMapper();

  static Stream<JsonNode> cases() throws IOException {
    Path file = Repository.file("docs/privacy/table-inputs.json");
    return JSON.readTree(file.toFile()).get("cases").valueStream();
  }

  @ParameterizedTest
  @MethodSource("cases")
  void givesTheInputsOfPython(JsonNode given, @TempDir Path directory) throws IOException {
    ObjectNode group = JSON.createObjectNode().put("label", "label");
    group.putArray("classes").add("no").add("yes");
    group.putArray("columns").add(((ObjectNode) given.get("column")).put("name", "x"));
    DataSpec spec = DataSpec.read(group);
    StringBuilder text = new StringBuilder("x,unused,label\n");
    for (int i = 0; i < given.get("cells").size(); i++) {
      String cell = given.get("cells").get(i).asText("");
      text.append("%s,%d.5,%s\n".formatted(cell, i, spec.classes().get(i % 2)));
    }
    Dataset raw = Datasets.open(Files.writeString(directory.resolve("a.csv"), text), Split.TRAIN);
    Shape shape = new Shape(spec.inputs(), 1, 1);

    Dataset data =
        given.get("private").asBoolean()
            ? RareValueSuppression.protect(new Preprocessing(spec).privately(raw, shape))
            : new Preprocessing(spec).toPredict(raw, shape);

    float[][] inputs = new float[data.size()][spec.inputs()];
    for (int i = 0; i < inputs.length; i++) {
      data.copySample(i, inputs[i], 0);
    }
    assertThat(inputs)
        .as(given.get("name").asText())
        .isDeepEqualTo(JSON.treeToValue(given.get("inputs"), float[][].class));
  }
}
