package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.data.Dataset;
import io.coppice.data.ImageFit;
import io.coppice.data.PixelScaling;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.Shape;
import io.coppice.planner.Overrides;
import io.coppice.run.LogData;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Data that would give results that look too good, or that are easy to misread. */
@Tag("slow")
class MisleadingDataTest {

  private static final Path CASES = Path.of("src", "test", "resources", "cases");

  @TempDir private Path directory;

  /** The check prepares a demo, so it fails if the demo would not start. */
  @ParameterizedTest
  @CsvSource(
      delimiter = '~',
      quoteCharacter = '`',
      useHeadersInDisplayName = true,
      textBlock =
          """
          case                     ~ trains ~ told                                              ~ never
          several-rows-per-patient ~ true   ~ same patient stay together, in 40 groups          ~ P001
          several-rows-per-number  ~ true   ~ There are 40 different people                     ~ cannot be kept
          rare-rows-copied         ~ true   ~ Equal samples stay together                       ~
          filtered-rows            ~ true   ~ training: __index_level_0__ (numbers the rows)    ~
          masks-beside-pictures    ~ true   ~ Warning: Skipped 16 masks                         ~
          five-channels            ~ true   ~ samples of 5 x 12 x 10                            ~
          accents-in-two-forms     ~ true   ~ in 2 classes                                      ~
          below-the-limit          ~ true   ~ are replaced by their limit                       ~ used for training
          split-column             ~ true   ~ training: split (marks training and test rows)    ~ --label split
          several-labels-in-a-cell ~ true   ~ The label seems to hold several classes           ~
          hidden-test-labels       ~ true   ~ test.csv has no usable labels, so it is skipped   ~
          eleven-pictures          ~ true   ~ 9 samples for training                            ~
          recordings-per-class     ~ false  ~ into one table, with a column for the class       ~
          genes-in-rows            ~ false  ~ matrix.csv:2: The table seems to be transposed    ~ GSM
          """)
  void isReadRightOrRefused(String name, boolean trains, String told, String never) {
    CommandRun run = CommandRun.of("data", "check", CASES.resolve(name).toString(), "--verbose");
    assertThat(run.out() + run.err()).contains(told);
    assertThat(run.exitCode()).isEqualTo(trains ? 0 : Coppice.BAD_INPUT);
    if (never != null) {
      assertThat(run.out() + run.err()).doesNotContain(never);
    }
  }

  @Test
  void imagesInTheShapeOfCifarAreNotScaledLikeIt() throws IOException {
    CommandRun run =
        CommandRun.of("data", "check", CASES.resolve("ten-colours").toString(), "--definition");
    Path file = Files.writeString(directory.resolve("run.yaml"), run.out());
    assertThat(LogData.read(new Overrides().file(file).complete().build()).scaling())
        .isEqualTo(new PixelScaling(List.of(0.47, 0.47, 0.55), List.of(0.23, 0.1, 0.23)));
  }

  @Test
  void theCheckFitsTheTestData() throws IOException {
    Files.writeString(directory.resolve("train.csv"), "x,label\n" + "1,a\n2,b\n".repeat(10));
    Files.writeString(directory.resolve("test.csv"), "x,label\n3,a\n4,c\n");
    assertThat(CommandRun.of("data", "check", directory.toString()).err())
        .contains("test.csv:3: There is no class 'c'");
  }

  @Test
  void aPrivateDemoCountsPeople() {
    String visits = CASES.resolve("several-rows-per-patient").toString();
    assertThat(
            CommandRun.of("demo", "--data", visits, "--privacy", "--dir", directory.toString())
                .err())
        .contains("An agent would have 10 different people");
  }

  @Test
  void scansKeepAllTheirBits() throws IOException {
    BufferedImage scan = new BufferedImage(8, 8, BufferedImage.TYPE_USHORT_GRAY);
    scan.getRaster().setSamples(0, 0, 8, 8, 0, IntStream.range(0, 64).map(_ -> 0xabc).toArray());
    ImageIO.write(
        scan, "png", Files.createDirectories(directory.resolve("ill")).resolve("1.png").toFile());
    Dataset data = Datasets.open(directory, Split.TRAIN);

    float[] values = new float[3 * 4 * 4];
    data.shaped(new Shape(3, 4, 4), ImageFit.PAD).copySample(0, values, 0);

    assertThat(values).containsOnly(0xabc / 65535f);
    assertThat(data.notes().toString()).contains("lowest 12 of their 16 bits");
  }
}
