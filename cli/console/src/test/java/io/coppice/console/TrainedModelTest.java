package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.testing.Repository;
import io.coppice.testing.SmallMnist;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The README's demo trains a network, which then learns on from changed data. */
@Tag("learning")
class TrainedModelTest {

  private static final int ROUNDS = 15;
  private static final int SIDE = 28;
  private static final int HEADER = 16;

  @TempDir private Path temporary;

  @Test
  void demosModelIsAccurateAndLearnsOnWithoutADip() throws Exception {
    Path first = temporary.resolve("first");
    System.setProperty(
        "coppice.home", Repository.ROOT.toString()); // the digits are in the project's directory
    String demo = CommandRun.output("demo", "--dir", first);
    System.clearProperty("coppice.home");
    assertThat(demo).contains("Verified: ").containsPattern("After 50 rounds: accuracy 0.9[6-9]");
    assertThat(
            Pattern.compile("(?m)^round \\d?0 .*density (0\\.\\d+)")
                .matcher(demo)
                .results()
                .map(round -> round.group(1)))
        .as("the densities after every tenth round")
        .hasSize(5)
        .doesNotHaveDuplicates()
        .isSortedAccordingTo(Comparator.reverseOrder());
    Path onnx = temporary.resolve("trained.onnx");
    CommandRun.output("model", "export", "--dir", first, "--out", onnx);

    Path rotated = SmallMnist.write(temporary.resolve("rotated"), 3000, 500);
    rotate(rotated.resolve("train-images-idx3-ubyte"));
    rotate(rotated.resolve("t10k-images-idx3-ubyte"));
    Path second = temporary.resolve("second");
    String out = train(rotated, onnx, second);

    double before = accuracyInOnnxRuntime(onnx, Datasets.open(rotated, Split.TEST));
    assertThat(out).contains(String.format(Locale.ROOT, "before round 0: accuracy %.4f", before));
    JsonNode end = new ObjectMapper().readTree(report(second).toFile()).at("/final/accuracy");
    assertThat(before).isBetween(0.5, 0.9);
    assertThat(end.asDouble()).as(out).isGreaterThan(before + 0.03);
    assertNoDip(second, before);

    Path upright = SmallMnist.write(temporary.resolve("upright"), 3000, 500);
    Path third = temporary.resolve("third");
    train(upright, onnx, third);
    assertNoDip(third, accuracyInOnnxRuntime(onnx, Datasets.open(upright, Split.TEST)));
  }

  private static void assertNoDip(Path directory, double before) throws IOException {
    JsonNode rounds = new ObjectMapper().readTree(report(directory).toFile()).get("rounds");
    assertThat(rounds.valueStream().map(round -> round.path("accuracy").asDouble()))
        .as("accuracies after a start at %s", before)
        .hasSize(ROUNDS)
        .allMatch(accuracy -> accuracy > before - 0.015);
  }

  private static String train(Path data, Object model, Path directory) {
    List<Object> call = new ArrayList<>(List.of("demo", "--data", data, "--model", model));
    call.addAll(List.of("--dir", directory, "--report", report(directory)));
    call.addAll(List.of("--agents", 5, "--rounds", ROUNDS, "--set", "evaluation.every=1"));
    return CommandRun.output(call.toArray());
  }

  private static Path report(Path directory) {
    return directory.resolveSibling(directory.getFileName() + ".json");
  }

  /** Turns every image of an IDX file by 20 degrees. Each pixel becomes the nearest one's value. */
  private static void rotate(Path file) throws IOException {
    byte[] upright = Files.readAllBytes(file);
    byte[] rotated = upright.clone();
    Arrays.fill(rotated, HEADER, rotated.length, (byte) 0);
    double cos = Math.cos(Math.toRadians(20));
    double sin = Math.sin(Math.toRadians(20));
    double middle = (SIDE - 1) / 2.0;
    for (int i = HEADER; i < upright.length; i++) {
      int pixel = (i - HEADER) % (SIDE * SIDE);
      double y = pixel / SIDE - middle;
      double x = pixel % SIDE - middle;
      long row = Math.round(middle + cos * y - sin * x);
      long column = Math.round(middle + sin * y + cos * x);
      if (row >= 0 && row < SIDE && column >= 0 && column < SIDE) {
        rotated[i] = upright[Math.toIntExact(i - pixel + row * SIDE + column)];
      }
    }
    Files.write(file, rotated);
  }

  private static double accuracyInOnnxRuntime(Path onnx, Dataset test) throws Exception {
    float[][] logits = OnnxRuntime.logits(onnx, test);
    int correct = 0;
    for (int i = 0; i < test.size(); i++) {
      int best = 0;
      for (int c = 1; c < logits[i].length; c++) {
        best = logits[i][c] > logits[i][best] ? c : best;
      }
      correct += best == test.label(i) ? 1 : 0;
    }
    return (double) correct / test.size();
  }
}
