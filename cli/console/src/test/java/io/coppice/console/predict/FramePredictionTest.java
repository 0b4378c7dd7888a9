package io.coppice.console.predict;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.console.predict.Frames.Frame;
import io.coppice.learning.data.DataSpec;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.model.Mask;
import io.coppice.learning.nn.Architecture;
import io.coppice.learning.nn.Loss;
import io.coppice.run.user.UserError;
import java.awt.image.BufferedImage;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FramePredictionTest {

  @TempDir private Path folder;

  private static byte[] image(String format, int seed) throws IOException {
    BufferedImage image = new BufferedImage(40, 30, BufferedImage.TYPE_INT_RGB);
    Random random = new Random(seed);
    for (int i = 0; i < 1200; i++) {
      image.setRGB(i % 40, i / 40, random.nextInt());
    }
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    ImageIO.write(image, format, file);
    return file.toByteArray();
  }

  /** Network cameras send headers in between. Two images are cut off, one of them in a segment. */
  @Test
  void aStreamIsCutIntoItsImages() throws IOException {
    ByteArrayOutputStream stream = new ByteArrayOutputStream();
    List<byte[]> images = new ArrayList<>();
    stream.write(Arrays.copyOf(image("jpg", 9), 2));
    for (int seed = 0; seed < 5; seed++) {
      images.add(image("jpg", seed));
      stream.write(
          "--frame\r\nContent-Type: image/jpeg\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
      stream.write(images.getLast());
    }
    stream.write(Arrays.copyOf(images.getFirst(), 700));
    Frames frames = Frames.ofStream(new ByteArrayInputStream(stream.toByteArray()));
    for (int i = 0; i < images.size(); i++) {
      Frame frame = frames.next().orElseThrow();
      assertThat(frame.name()).isEqualTo("frame " + (i + 1));
      assertThat(frame.file()).isEqualTo(images.get(i));
    }
    assertThat(frames.next()).isEmpty();
  }

  @Test
  void aFolderIsPredictedImageByImage() throws IOException {
    Files.createDirectory(folder.resolve("monday"));
    Files.write(folder.resolve("monday").resolve("a.png"), image("png", 1));
    Files.write(folder.resolve("b.jpg"), image("jpg", 2));
    Files.writeString(folder.resolve("notes.txt"), "hello");
    Path answers = folder.resolve(".answers.csv");
    assertThat(run(folder, Optional.of(answers)))
        .contains("b.jpg ", "monday/a.png ", "2 images. Left out: 1 more. notes.txt is no image.")
        .containsPattern("\n  dense +[0-9.]+ +[0-9,]+ +[0-9,]+")
        .containsPattern("\n  pruned +[0-9.]+ +[0-9,]+ +[0-9,]+");
    assertThat(Files.readAllLines(answers))
        .containsExactly("picture,answer,probability", "b.jpg,0,0.1000", "monday/a.png,0,0.1000");
  }

  @Test
  void aFolderWithoutImagesIsRefused() throws IOException {
    assertThatThrownBy(() -> run(folder, Optional.empty()))
        .isInstanceOf(UserError.class)
        .hasMessage("--frames: " + folder + " has no images.");
    Files.writeString(folder.resolve("notes.txt"), "hello");
    assertThatThrownBy(() -> run(folder, Optional.empty()))
        .isInstanceOf(UserError.class)
        .hasMessage("--frames: " + folder + " has no images: notes.txt is no image.");
    assertThatThrownBy(() -> run(folder.resolve("nowhere"), Optional.empty()))
        .isInstanceOf(UserError.class)
        .hasMessage("--frames: There is no folder " + folder.resolve("nowhere") + ".");
  }

  private static String run(Path source, Optional<Path> answers) {
    Architecture mlp = new Architecture("mlp", 1, 28, 28, 10);
    Mask full = Mask.full(mlp.layout());
    float[] nothing = new float[full.layout().size()];
    StringWriter out = new StringWriter();
    new FramePrediction(
            new TrainedModel(
                "any",
                0,
                0,
                mlp,
                Loss.SOFTMAX_CROSS_ENTROPY,
                DataSpec.numbered(10),
                full,
                nothing,
                "",
                List.of()),
            new PrintWriter(out),
            Duration.ZERO)
        .run(source.toString(), Integer.MAX_VALUE, answers);
    return out.toString();
  }
}
