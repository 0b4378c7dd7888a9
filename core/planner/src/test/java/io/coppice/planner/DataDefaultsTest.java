package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Repository;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DataDefaultsTest {

  @TempDir private Path directory;

  private Dataset table(int rows) throws IOException {
    String text = "size,work,label\n" + "1.5,home,a\n2.5,sea,b\n".repeat(rows / 2);
    return Datasets.open(Files.writeString(directory.resolve("a.csv"), text), Split.TRAIN);
  }

  @ParameterizedTest
  @CsvSource({
    // rows, of an agent, agents, batch, local steps, rounds, weight decay
    "   120,     32,  3,  10, 20, 30, 0.03",
    "   900,    240,  3,  20, 20, 30, 0.017",
    "  1797,    143, 10,  20, 20, 50, 0.0083",
    " 48000,   3840, 10,  50, 50, 50, 0.00031",
    "900000,  72000, 10, 100, 50, 50, 0.000017",
  })
  void trainingFollowsFromTheSizeOfATable(
      int rows, int ofAgent, int agents, int batch, int steps, int rounds, double decay)
      throws IOException {
    assertThat(new Simulation(rows, rows, Map.of(), false).shares(new Overrides()))
        .isEqualTo(agents);
    RunDraft draft = new RunDraft(new Overrides(), Facts.of(Purpose.EXPERIMENT));
    TrainingDefaults.choose(draft, table(10), rows, ofAgent);
    assertThat(
            Stream.<Setting<?>>of(
                    Settings.NETWORK,
                    Settings.BATCH,
                    Settings.LOCAL_STEPS,
                    Settings.ROUNDS,
                    Settings.WEIGHT_DECAY)
                .<Object>map(setting -> draft.get(setting).orElseThrow()))
        .containsExactly("tabular", batch, steps, rounds, decay);
  }

  @Test
  void anAlgorithmWithoutANetworkKeepsItsOwnRounds() throws IOException {
    Overrides draft = new Overrides().set("algorithm=histograms");

    assertThat(definition(draft, table(40)).definition().getRounds()).isEqualTo(1);
  }

  private static TrainingPlan definition(Overrides draft, Dataset data) {
    TrainingRun run = Plans.define(draft, Plans.of(data, data.spec()));
    return TrainingPlan.of(run, 0);
  }

  @Test
  void aVeryRareClassGivesAValidPrivateRun() throws IOException {
    Dataset data = table(40);
    DataSpec pooled = data.spec().with(List.of("a", "b"), List.of(0.998, 0.00167));
    KeyPair key = Signatures.newKeyPair();
    Overrides draft = LocalPartners.join(new Overrides().set("privacy=true"), _ -> key);
    TrainingRun run = Plans.define(draft, Plans.of(data, pooled));
    assertThat(run.getTraining().getClassWeights()).isTrue();
    assertThat(run.getData().getShares()).containsExactly(0.998, 0.0101);
    assertThat(Plans.define(new Overrides(), Plans.of(data, pooled)).getData().getShares())
        .isEqualTo(pooled.shares());
  }

  @Test
  void definitionDescribesTheTable() throws IOException {
    Dataset data = table(40);
    TrainingPlan definition = definition(new Overrides(), data);
    assertThat(definition.dataSpec()).isEqualTo(data.spec());
    assertThat(definition.preprocess(data).channels()).isEqualTo(4);
  }

  /** Scaled twice, its input would mean nothing to a trained network. */
  @Test
  void aNetworkThatScalesItsInputGetsPlainNumbers() throws IOException {
    Path pipeline = Repository.file("core/learning/src/test/resources/onnx/scikit_pipeline.onnx");
    Path file = directory.resolve("iris.csv");
    Files.writeString(
        file, "a,b,c,d,label\n" + "5.5,2,3.5,1.5,x\n6.5,3,4.5,1.25,y\n7.5,4,1.5,2.5,z\n".repeat(9));
    Dataset data = Datasets.open(file, Split.TRAIN);
    Overrides draft = new Overrides().set("model.file=" + pipeline);
    Dataset fitted = definition(draft, data).preprocess(data);
    float[] first = new float[4];
    fitted.copySample(0, first, 0);
    assertThat(first).containsExactly(5.5f, 2, 3.5f, 1.5f);
    assertThat(fitted.notes()).isEmpty();
  }

  /** Readers scale published data. Own images in the same shape get their own scaling. */
  @Test
  void imagesAreStandardised() throws IOException {
    for (String name : List.of("0", "1", "2", "3", "4", "5", "6", "7", "8", "9")) {
      Path folder = Files.createDirectories(directory.resolve("photos").resolve(name));
      BufferedImage image = new BufferedImage(32, 32, BufferedImage.TYPE_INT_RGB);
      IntStream.range(0, 512).forEach(i -> image.setRGB(2 * i % 32, i / 16, 0x990000));
      ImageIO.write(image, "png", folder.resolve("a.png").toFile());
      ImageIO.write(image, "png", folder.resolve("b.png").toFile());
    }
    Dataset data = Datasets.open(directory.resolve("photos"), Split.TRAIN);
    float[] first = new float[3 * 32 * 32];
    definition(new Overrides(), data).preprocess(data).copySample(0, first, 0);
    assertThat(first).startsWith(1, -1);
  }

  @Test
  void meansOfFewSamplesStayPrivate() throws IOException {
    DataDefaults.checkCanPublish("--data", table(20));
    Dataset few = table(18);
    assertThatThrownBy(() -> DataDefaults.checkCanPublish("--data", few))
        .isInstanceOf(UserError.class)
        .hasMessageStartingWith("--data has 18 samples; with fewer than 20, the means");
  }

  @Test
  void shortRunOnImagesKeepsMostOfItsLearningRate() {
    assertThat(
            new Overrides()
                .with(Settings.ROUNDS, 21)
                .complete()
                .getTraining()
                .getLearningRateDecay())
        .isEqualTo(0.98);
  }

  @ParameterizedTest
  @CsvSource({"true, prunefl, true", "false, prunefl, false", "true, none, false"})
  void pruneFlMeasuresThinLinks(boolean isThin, String policy, boolean measures) {
    Facts facts = Facts.of(Purpose.EXPERIMENT).with(new Simulation(5000, 5000, Map.of(), isThin));
    assertThat(
            Settings.COST.is(
                RunPlanner.plan(new Overrides().withPolicy(policy), facts).definition(),
                "measured"))
        .isEqualTo(measures);
  }
}
