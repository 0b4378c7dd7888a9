package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.coppice.console.CommandRun;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The models in a partner's {@linkplain StoredDirectories stored directory} still answer. */
class StoredModelsTest {

  @TempDir static Path directory;

  @BeforeAll
  static void unpack() throws Exception {
    StoredDirectories.unpack(directory);
  }

  @ParameterizedTest
  @CsvSource({
    "current, current-answers.csv, 'Model of run noisy, after round 2, blended'",
    "series/month-1, month-1-answers.csv, 'Model of run month-1, after round 4, blended'"
  })
  void aModelGivesItsStoredAnswers(String model, String answers, String card) throws Exception {
    Path north = directory.resolve("north");
    Path predictions = directory.resolve(answers);

    CommandRun run =
        CommandRun.of(
            "predict",
            "--model=" + north.resolve("north/" + model + "/model.onnx"),
            "--data=" + north.resolve("today.csv"),
            "--predictions=" + predictions);

    assertThat(run.exitCode()).as(run.toString()).isZero();
    assertThat(run.err()).contains(card);
    List<Double> stored = risks(north.resolve(answers));
    assertThat(risks(predictions))
        .hasSize(40)
        .zipSatisfy(stored, (now, then) -> assertThat(now).isCloseTo(then, within(2e-4)));
  }

  private static List<Double> risks(Path predictions) throws Exception {
    List<String> lines = Files.readAllLines(predictions);
    int column = List.of(lines.getFirst().split(",")).indexOf("p_readmitted");
    return lines.stream().skip(1).map(line -> Double.valueOf(line.split(",")[column])).toList();
  }
}
