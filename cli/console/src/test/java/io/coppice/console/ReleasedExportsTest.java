package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.inference.Model;
import io.coppice.inference.Prediction;
import io.coppice.partner.card.ModelCard;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The models that earlier versions have exported still give their answers, and pass an audit. */
class ReleasedExportsTest {

  private static final Path STORED = Repository.file("core/audit/src/test/resources");
  private static final Path EXPORTS = STORED.resolve("exports");

  /** The answers have four decimals, and processors add floats in different orders. */
  private static final double TOLERANCE = 3e-4;

  @TempDir private Path temporary;

  static List<Path> exports() throws IOException {
    try (Stream<Path> files = Files.walk(EXPORTS)) {
      return files.filter(file -> file.toString().endsWith(".onnx")).sorted().toList();
    }
  }

  @ParameterizedTest
  @MethodSource("exports")
  void predictGivesTheStoredAnswers(Path file) throws IOException {
    Path data;
    try (Model model = Model.open(file)) {
      data = EXPORTS.resolve(model.columns().isEmpty() ? "pictures" : "rows.csv");
    }
    Path answers = temporary.resolve("answers.csv");
    CommandRun run =
        CommandRun.of("predict", "--model=" + file, "--data=" + data, "--predictions=" + answers);

    assertThat(run.exitCode()).as(run.err()).isZero();
    List<Map<String, String>> expected =
        rows(Path.of(file.toString().replaceFirst("onnx$", "csv")));
    List<Map<String, String>> found = rows(answers);
    assertThat(found).isNotEmpty().hasSameSizeAs(expected);
    for (int i = 0; i < found.size(); i++) {
      for (Map.Entry<String, String> cell : expected.get(i).entrySet()) {
        String answer = found.get(i).get(cell.getKey());
        if (cell.getValue().matches("-?\\d+\\.\\d+")) {
          assertThat(Double.valueOf(answer))
              .isCloseTo(Double.valueOf(cell.getValue()), within(TOLERANCE));
        } else {
          assertThat(answer).isEqualTo(cell.getValue());
        }
      }
    }
  }

  private static List<Map<String, String>> rows(Path csv) throws IOException {
    List<String> lines = Files.readAllLines(csv);
    String[] names = lines.getFirst().split(",", -1);
    return lines.stream()
        .skip(1)
        .map(
            line -> {
              Map<String, String> row = new HashMap<>();
              String[] cells = line.split(",", names.length);
              for (int i = 0; i < cells.length; i++) {
                row.put(names[i], cells[i]);
              }
              row.remove("warning"); // its wording may change
              return row;
            })
        .toList();
  }

  @Test
  void javaProgramsGetTheSameAnswers() throws IOException {
    try (Model model = Model.open(EXPORTS.resolve("regression/model.onnx"))) {
      Prediction prediction = model.predict(Map.of("dose", 12.5, "age", 34, "smoker", "never"));
      String stored = rows(EXPORTS.resolve("regression/model.csv")).getFirst().get("predicted");
      assertThat(prediction.value()).isCloseTo(Double.valueOf(stored), within(TOLERANCE));
    }
  }

  @Test
  void cardsStillBelongToTheirModels() throws IOException {
    List<Path> carded = exports().stream().filter(file -> Files.exists(card(file))).toList();
    assertThat(carded).isNotEmpty();
    for (Path file : carded) {
      JsonNode stored = new ObjectMapper().readTree(card(file).toFile());
      JsonNode read = ModelCard.read(file).json();
      assertThat(stored.properties())
          .allSatisfy(
              field ->
                  assertThat(read.get(field.getKey()))
                      .as(field.getKey())
                      .isEqualTo(field.getValue()));
    }
  }

  private static Path card(Path file) {
    return Path.of(file + ".card.json");
  }

  @ParameterizedTest
  @MethodSource("exports")
  void anAuditAcceptsThemUnlessTheyArePersonal(Path file) {
    Path bundle = STORED.resolve("bundles").resolve(file.getParent().getFileName());
    CommandRun run = CommandRun.of("audit", "verify", "--bundle=" + bundle, "--model=" + file);

    if (file.endsWith("personal.onnx")) {
      assertThat(run.err()).startsWith(file + " cannot be checked: ").contains("personal model");
      assertThat(run.exitCode()).isOne();
    } else {
      assertThat(run.out()).as(run.err()).contains(file + " is verified: ");
      assertThat(run.exitCode()).isZero();
    }
  }
}
