package io.coppice.learning.onnx;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs the ONNX standard's own tests of single operators. Each is either computed as the standard
 * says or refused. Debian's package libonnx-testdata has them.
 */
@Tag("slow")
class OperatorsTest {

  private static final Path DATA =
      Path.of(System.getProperty("onnx.testdata", "/usr/share/libonnx-testdata/data/node"));

  private static final double TOLERANCE = 1e-4;

  /** Training drops nothing (docs/models.md), so there is nothing to compare. */
  private static final String RANDOM = "test_training_dropout.*";

  /** Counts the outcomes of an operator's tests. */
  private static final class Outcomes {
    private int agree;
    private int refused;
    private final List<String> wrong = new ArrayList<>();
  }

  @Test
  void everyOperatorMatchesOrIsRejected() throws IOException {
    String need = "needs Debian's package libonnx-testdata";
    assumeTrue(Files.isDirectory(DATA) || Boolean.parseBoolean(System.getenv("CI")), need);
    assertThat(DATA).as(need).isDirectory();
    Map<String, Outcomes> byOperator = new TreeMap<>();
    for (Path test : tests()) {
      ModelProto model = ModelProto.parseFrom(Files.readAllBytes(test.resolve("model.onnx")));
      String type = model.getGraph().getNode(0).getOpType();
      Outcomes outcomes = byOperator.computeIfAbsent(type, _ -> new Outcomes());
      run(test, model, outcomes);
    }
    byOperator.forEach(
        (type, outcomes) -> {
          if (outcomes.agree > 0 || !outcomes.wrong.isEmpty()) {
            System.out.printf("%s: %d agree, %d refused%n", type, outcomes.agree, outcomes.refused);
          }
        });
    assertThat(byOperator.values().stream().flatMap(outcomes -> outcomes.wrong.stream())).isEmpty();
    assertThat(byOperator.values().stream().mapToInt(outcomes -> outcomes.agree).sum())
        .isGreaterThan(80);
  }

  private static List<Path> tests() throws IOException {
    try (Stream<Path> tests = Files.list(DATA)) {
      return tests
          .filter(test -> !test.getFileName().toString().matches(RANDOM))
          .filter(test -> Files.exists(test.resolve("test_data_set_0/input_0.pb")))
          .sorted()
          .toList();
    }
  }

  private static void run(Path test, ModelProto model, Outcomes outcomes) throws IOException {
    try {
      float[] inputs = Tensor.floats(tensor(test, "input_0.pb"));
      TensorProto expected = tensor(test, "output_0.pb");
      boolean training = test.getFileName().toString().contains("_training_mode");
      float[] actual = Engine.outputs(withConstants(test, model), inputs, training);
      if (isClose(actual, Tensor.floats(expected))) {
        outcomes.agree++;
      } else {
        outcomes.wrong.add(test.getFileName() + ": " + Arrays.toString(Arrays.copyOf(actual, 5)));
      }
    } catch (IllegalArgumentException | ArithmeticException e) {
      outcomes.refused++;
    } catch (RuntimeException e) {
      outcomes.wrong.add(test.getFileName() + ": " + e);
    }
  }

  private static TensorProto tensor(Path test, String file) throws IOException {
    return TensorProto.parseFrom(Files.readAllBytes(test.resolve("test_data_set_0").resolve(file)));
  }

  /** Turns all inputs but the first into initialisers, as in a network with weights. */
  private static ModelProto withConstants(Path test, ModelProto model) throws IOException {
    GraphProto.Builder graph = model.getGraph().toBuilder();
    for (int i = 1; i < graph.getInputCount(); i++) {
      graph.addInitializer(
          tensor(test, "input_" + i + ".pb").toBuilder().setName(graph.getInput(i).getName()));
    }
    // Further outputs are for training, or the places of maxima.
    graph.clearOutput().addOutput(model.getGraph().getOutput(0));
    return model.toBuilder().setGraph(graph).build();
  }

  private static boolean isClose(float[] actual, float[] expected) {
    if (actual.length != expected.length) {
      return false;
    }
    for (int i = 0; i < actual.length; i++) {
      if (!(Math.abs(actual[i] - expected[i]) <= TOLERANCE * Math.max(1, Math.abs(expected[i])))) {
        return false;
      }
    }
    return true;
  }
}
