package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.withinPercentage;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.learning.onnx.Ending;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.page.PageServer;
import io.coppice.page.web.PageAccess;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.RecordSource;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.ResultChoice;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import io.coppice.testing.Repository;
import java.awt.image.BufferedImage;
import java.io.File;
import java.io.FileNotFoundException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the user of a private run gets without any option about pruning or rounds. */
@Tag("learning")
class PrunedRunTest {

  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir private Path temporary;

  @Test
  void isCutStopsEarlyAndReportsWhatTheLogAndTheFileShow() throws Exception {
    Path data = Files.createDirectory(temporary.resolve("data"));
    Path directory = temporary.resolve("log");
    Path onnx = temporary.resolve("model.onnx");
    // The surer the model gets, the higher is its loss on the wrong test labels.
    Files.write(data.resolve("train.csv"), table(1200, 1));
    Files.write(data.resolve("test.csv"), table(100, 4));

    String demo =
        CommandRun.output(
            "demo",
            "--privacy",
            "--pruning=units",
            "--set",
            "algorithm=fedavg",
            "--agents",
            3,
            "--data",
            data,
            "--dir",
            directory);
    CommandRun.output("model", "export", "--dir", directory, "--out", onnx);

    assertThat(demo)
        .contains("no better AUC than 0.7500", ResultChoice.CHOSEN_BY_SCORE, "What pruning saved");
    assertThat(Path.of(onnx + ".card.html"))
        .content()
        .contains("What pruning saved", ResultChoice.CHOSEN_BY_SCORE);
    JsonNode savings = JSON.readTree(new File(onnx + ".card.json")).get("pruning");
    assertThat(Files.size(onnx))
        .isEqualTo(savings.at("/rows/3/pruned").asLong())
        .isLessThan(savings.at("/rows/3/unpruned").asLong() * 3 / 4); // the graph stays
    try (EmbeddedCluster cluster =
            EmbeddedCluster.startProtected(directory, EmbeddedCluster.SMALL);
        PageServer page =
            PageServer.local(EventLog.of(cluster.config()), PageAccess.open(List.of()))) {
      EventLog log = EventLog.of(cluster.config());
      TrainingPlan run = TrainingPlans.all(log).getLast();
      assertThat(savings.at("/rows/0/pruned").asLong())
          .isCloseTo(uploadedBytes(log, run), withinPercentage(8));
      String address = page.address() + "/api/runs/" + run.id();
      try (InputStream shown = URI.create(address + "/savings").toURL().openStream();
          InputStream size = URI.create(address + "/size").toURL().openStream()) {
        assertThat(JSON.readTree(shown).get("rows"))
            .containsExactly(savings.at("/rows/0"), savings.at("/rows/1"));
        assertThat(JSON.readTree(size).at("/rows/0/texts")).isEqualTo(savings.at("/rows/3/texts"));
      }
      // Only here is the page beside the management endpoints of other services.
      assertThatThrownBy(() -> URI.create(page.address() + "/health").toURL().openStream())
          .isInstanceOf(FileNotFoundException.class);
    }
  }

  @Test
  void theFileFitsTheSizeLimitAndTheAuditRepeatsTheCut() throws Exception {
    Path data = Files.write(temporary.resolve("data.csv"), table(600, 1));
    String log = "--dir=" + temporary.resolve("log");
    Path result = temporary.resolve("result");

    String demo =
        CommandRun.output(
            "demo",
            "--model=mlp",
            "--max-size=9kB",
            "--pruning=units",
            "--agents=2",
            "--rounds=8",
            "--data=" + data,
            log);
    String fetched = CommandRun.output("result", log, "--out=" + result);
    String early =
        CommandRun.output(
            "model", "export", log, "--round=-1", "--out=" + temporary.resolve("early.onnx"));

    assertThat(demo).contains("of RAM", "That fits --max-size 9kB.");
    assertThat(fetched).contains("is verified", "That fits --max-size 9kB.");
    assertThat(Files.size(result.resolve("model.onnx"))).isBetween(7_000L, 9_000L);
    assertThat(result.resolve("model.onnx.card.html"))
        .content()
        .contains("Size limit<dd>--max-size 9kB", "Multiplications<dd>", "as C code");
    assertThat(early).contains("does not fit --max-size 9kB");
    assertThat(
            CommandRun.output(
                "model", "export", log, "--full-size", "--out=" + temporary.resolve("full.onnx")))
        .contains("This file does not fit --max-size 9kB");
  }

  @Test
  void anUntrainedFileIsNarrowedAndItsExportReplacesIt() throws Exception {
    Path data = temporary.resolve("images");
    Random random = new Random(1);
    for (int i = 0; i < 240; i++) {
      BufferedImage image = new BufferedImage(9, 9, BufferedImage.TYPE_INT_RGB);
      for (int pixel = 0; pixel < 81; pixel++) {
        image.setRGB(pixel % 9, pixel / 9, random.nextInt(256) << 8 * (i % 3));
      }
      Path kind = Files.createDirectories(data.resolve("kind-" + i % 3));
      ImageIO.write(image, "png", kind.resolve(i + ".png").toFile());
    }
    Path given = Repository.file("core/learning/src/test/resources/onnx/keras_bias.onnx");
    String log = "--dir=" + temporary.resolve("log");
    Path file = temporary.resolve("narrow.onnx");

    String demo =
        CommandRun.output(
            "demo",
            "--model=" + given,
            "--max-macs=20k",
            "--privacy",
            "--agents=3",
            "--partition=iid",
            "--rounds=3",
            "--data=" + data,
            log);
    CommandRun.output("model", "export", log, "--out=" + file);

    assertThat(demo).contains("narrowed from the widths [16, 24]", "That fits --max-macs 20k.");
    assertThat(CommandRun.of("predict", "--model=" + file, "--data=" + data).err())
        .contains("240 with a known label: accuracy 1.0000");
    assertThat(CommandRun.output("audit", "verify", log, "--model=" + file))
        .contains("is verified");
    assertThat(temporary.resolve("narrow.onnx.card.html"))
        .content()
        .contains("narrowed from the widths [16, 24]");
    OnnxNetwork export = OnnxNetwork.read(file);
    assertThat(export.sampleShape()).containsExactly(9, 9, 3);
    assertThat(export.ending()).isEqualTo(Ending.SOFTMAX);
    assertThat(export.stack().parameterised()).hasSize(3);
  }

  /** The labels are random. An open run has no secret randomness, so this always ends alike. */
  @Test
  void validationChoosesAnEarlyRoundIfTheModelOverfits() throws Exception {
    List<String> rows = table(1500, 1);
    Random random = new Random(1);
    rows.replaceAll(row -> row.replaceFirst("(ill|well)$", random.nextBoolean() ? "ill" : "well"));
    Path data = Files.write(temporary.resolve("random.csv"), rows);
    Path directory = temporary.resolve("log");

    String demo =
        CommandRun.output(
            "demo",
            "--agents",
            3,
            "--set",
            "training.weight-decay=0",
            "--data",
            data,
            "--dir",
            directory);

    assertThat(demo)
        .contains("from round 0. The partners' validation chose it.", "64 neurons per layer")
        .doesNotContain(ResultChoice.CHOSEN_BY_SCORE, "What pruning saved");
    assertThat(CommandRun.output("audit", "verify", "--dir", directory)).contains("is verified");
  }

  /** The bytes that agents and keepers have uploaded in a run. */
  private static long uploadedBytes(EventLog log, TrainingPlan run) {
    List<LogReader.Entry> entries = new ArrayList<>();
    try (LogReader reader = log.reader()) {
      reader.followSince(List.of(Topic.UPDATES, Topic.SUBMISSIONS), RecordSource.START);
      EventLog.readToEnd(reader, entries::add);
    }
    return entries.stream()
        .filter(entry -> LogKeys.isOfRun(entry.key(), run.id()))
        .mapToLong(LogReader.Entry::bytes)
        .sum();
  }

  /**
   * Twelve columns that together separate two classes widely. A row's fourth copy has the wrong
   * label, so every good model has the same AUC.
   */
  private static List<String> table(int rows, int copies) {
    Random random = new Random(rows);
    List<String> lines = new ArrayList<>(List.of("a,b,c,d,e,f,g,h,i,j,k,l,label"));
    for (int row = 0; row < rows; row++) {
      int side = row % 2;
      String cells =
          Stream.generate(() -> String.valueOf((float) random.nextGaussian(3 * side, 1)))
              .limit(12)
              .collect(Collectors.joining(","));
      for (int copy = 0; copy < copies; copy++) {
        lines.add(cells + ((side == 0) == (copy == 3) ? ",ill" : ",well"));
      }
    }
    return lines;
  }
}
