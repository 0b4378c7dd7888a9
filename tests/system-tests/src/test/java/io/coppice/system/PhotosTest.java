package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.console.CommandRun;
import io.coppice.learning.export.OnnxFile;
import io.coppice.run.Footprint;
import io.coppice.testing.Await;
import io.coppice.testing.Repository;
import io.coppice.testing.ShownOutput;
import java.awt.Color;
import java.awt.Graphics2D;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The story of docs/camera.md. Each plant has photos of only two kinds of glass, and gets a model
 * that knows all three.
 */
@Tag("learning")
class PhotosTest extends CoalitionStory {

  /** Stands in for MobileNet, which would have to be downloaded. */
  private static final Path BACKBONE =
      Repository.file("core/learning/src/test/resources/onnx/resnet8_trained.onnx");

  private static final List<String> KINDS = List.of("brown", "green", "blue");

  private final Random random = new Random(1);

  @Test
  void plantRecognisesGlassThatOnlyOthersHaveSeen() throws Exception {
    startHost();
    operator.run("invite", "no-brown", "no-green", "no-blue");
    for (String unseen : KINDS) {
      Machine plant = hospital("no-" + unseen, Map.of());
      for (String kind : KINDS) {
        if (!kind.equals(unseen)) {
          photograph(kind, 30, plant.file("photos"));
        }
      }
      // Noise stays required; no person has two photos, the words are the same, and it agrees.
      startJoin(plant, "photos", "--trust-operator").answer("", "yes", "yes", "yes");
      photograph(unseen, 10, operator.file("test-photos"));
    }
    joins.values().forEach(join -> join.await("Ready."));

    Object[] options = {
      "--model=" + BACKBONE,
      "--data=" + operator.file("test-photos"),
      "--coalition=" + operator.file("coalition")
    };
    CommandRun refused = attempt("run start --run glass-1", options);
    assertThat(refused.exitCode()).isOne();
    ShownOutput.in("docs/camera.md", "cannot have noise, but").assertPrinted(refused.err());
    assertThat(openLog().runs()).isEmpty();
    for (var plant : joins.entrySet()) {
      assertThat(plant.getValue().output()).contains("model for photos cannot have noise");
      plant.getKey().run("join", "--noise", "optional");
    }
    Await.until(
        "the host knows the answers",
        () -> attempt("run start --dry-run", options).exitCode() == 0,
        () -> attempt("run start --dry-run", options).toString());

    assertThat(command("run start --run glass-1", options)).contains("a new head for 3 classes");
    awaitEnd("glass-1");

    Machine plant = joins.keySet().iterator().next();
    awaitChoice(plant, "glass-1");
    for (String kind : KINDS) {
      photograph(kind, 4, plant.file("today"));
    }
    BufferedImage stripes = new BufferedImage(64, 64, BufferedImage.TYPE_INT_RGB);
    IntStream.range(0, 64 * 64)
        .forEach(i -> stripes.setRGB(i % 64, i / 64, i % 8 < 4 ? 0 : 0xffffff));
    ImageIO.write(stripes, "png", plant.file("stripes.png").toFile());
    Path model = plant.file("no-brown/current/model.onnx");
    assertThat(
            CommandRun.of("predict", "--model=" + model, "--data=" + plant.file("stripes.png"))
                .out())
        .contains("stripes.png,unknown,");
    Files.delete(Path.of(model + ".known.json")); // it also marks one in twenty known photos
    CommandRun job = CommandRun.of("predict", "--model=" + model, "--data=" + plant.file("today"));
    assertThat(job.err()).contains("Model of run glass-1");
    assertThat(job.out().lines().skip(1))
        .as("file, label and prediction")
        .hasSize(12)
        .allMatch(line -> line.matches(".*\\.jpg,(\\w+),\\1,.*"));
  }

  @Test
  void theNetworkShrinksToItsLimitAlthoughAPlantRestarts() throws Exception {
    startHost();
    operator.run("invite", "north", "east", "west");
    for (String name : List.of("north", "east", "west")) {
      Machine plant = hospital(name, Map.of());
      photograph("brown", 30, plant.file("photos"));
      photograph("green", 30, plant.file("photos"));
      startJoin(plant, "photos", "--trust-operator", "--noise=optional").answer("yes", "yes");
    }
    joins.values().forEach(join -> join.await("Ready."));
    photograph("brown", 10, operator.file("test-photos"));
    photograph("green", 10, operator.file("test-photos"));
    Object[] options = {
      "--data=" + operator.file("test-photos"), "--coalition=" + operator.file("coalition")
    };

    assertThat(command("run start --run glass-1 --max-macs 2M --model " + BACKBONE, options))
        .contains("drops its last 3 of 9 layers", "each refit one layer", "per 100 photos");
    Machine plant = joins.keySet().iterator().next();
    awaitRound("glass-1", 1);
    joins.get(plant).kill();
    joins.put(plant, plant.start("join")); // it must read the uncut weights again
    awaitEnd("glass-1");
    awaitChoice(plant, "glass-1");
    assertThat(Footprint.of(plant.file("north/current/model.onnx")).macs())
        .isLessThanOrEqualTo(2_000_000);
    assertThat(command("audit verify glass-1")).contains("is verified");

    photograph("blue", 60, plant.file("photos"));
    joins.get(plant).await("does not know blue. Ask the operator");
    photograph("blue", 10, operator.file("test-photos"));
    command("run start --from last", options);
    for (Machine.Command join : joins.values()) {
      join.answer("yes"); // to the new class
    }
    awaitEnd("glass-2");
    awaitChoice(plant, "glass-2");
    Path model = plant.file("north/current/model.onnx");
    assertThat(Footprint.of(model).macs()).isLessThanOrEqualTo(2_000_000);
    assertThat(OnnxFile.read(model).architecture().classes()).isEqualTo(3);
  }

  /** Writes photos of bottles on a grey belt. They differ in size, place and shade. */
  private void photograph(String kind, int count, Path photos) throws IOException {
    Path folder = Files.createDirectories(photos.resolve(kind));
    for (int i = 0; i < count; i++) {
      BufferedImage photo =
          new BufferedImage(random.nextInt(64, 80), 64, BufferedImage.TYPE_INT_RGB);
      Graphics2D pen = photo.createGraphics();
      pen.setColor(Color.GRAY);
      pen.fillRect(0, 0, photo.getWidth(), photo.getHeight());
      float hue = KINDS.indexOf(kind) / 3.5f + random.nextFloat(0.05f, 0.1f);
      pen.setColor(Color.getHSBColor(hue, 0.9f, random.nextFloat(0.6f, 0.8f)));
      pen.fillOval(random.nextInt(8, 24), random.nextInt(8), 40, 56);
      ImageIO.write(photo, "jpg", folder.resolve(i + ".jpg").toFile());
    }
  }
}
