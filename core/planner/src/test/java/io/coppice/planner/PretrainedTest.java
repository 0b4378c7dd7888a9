package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.assertj.core.api.Assertions.within;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.data.PixelScaling;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.LayerStack;
import io.coppice.engine.nn.Loss;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.onnx.MobileNet;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.solve.CuttableChannels;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.learning.training.Predictor;
import io.coppice.protocol.relay.CachedFile;
import io.coppice.run.LogData;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Repository;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("slow")
class PretrainedTest {

  private static final Path RESNET =
      Repository.file("core/learning/src/test/resources/onnx/resnet8_trained.onnx");

  @TempDir private Path directory;

  private Plan suited(Overrides draft, int side, int classes) throws IOException {
    for (int c = 0; c < classes; c++) {
      BufferedImage grey = new BufferedImage(side, side, BufferedImage.TYPE_BYTE_GRAY);
      grey.setRGB(c, 0, -1);
      Path folder = Files.createDirectories(directory.resolve("kind-" + (char) ('a' + c)));
      ImageIO.write(grey, "png", folder.resolve("a.png").toFile());
    }
    Dataset data = DataDefaults.shaped(Datasets.open(directory, Split.TRAIN), draft);
    return RunPlanner.plan(draft, Facts.of(Purpose.CHECK).with(new Facts.Data(data, data.spec())));
  }

  private static boolean hasNewHead(Plan plan) {
    return plan.diagnostics().toString().contains("a new head");
  }

  /** Tests download nothing, so they need the makers' file in the cache. */
  private static Overrides mobileNet(int classes) {
    CachedFile makers =
        new CachedFile(MobileNet.LONG.address(), MobileNet.LONG.sha256(), System.getenv());
    assumeTrue(
        makers.readCopy(makers.path()).isPresent(),
        "It needs " + makers.path() + ", and tests download nothing.");
    return new Overrides().set("model.file=" + makers.path()).set("model.classes=" + classes);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
      64 | seed=1                        | true
      28 | seed=1                        | false
      28 | model.network=mobilenet       | true
      64 | model.network=lenet5          | false
      64 | data.pictures.size=[128, 160] | true
      64 | data.pictures.size=[28, 28]   | false
      64 | model.input=[1, 64, 64]       | false
      """)
  void mobileNetIsTheDefaultForPhotos(int side, String setting, boolean isTaken)
      throws IOException {
    assertThat(hasNewHead(suited(new Overrides().set(setting), side, 2))).isEqualTo(isTaken);
  }

  @ParameterizedTest
  @CsvSource({
    "none, 1M, 128, 64, shrink",
    "42kB, 2M, 256, 64, shrink",
    "none, 2M, 256, 48, shrink",
    "140kB, 8M, 384, 64, shrink",
    "35kB, none, 256, 80, shrink",
    "1MB, 20M, 384, 80, none"
  })
  void aSizeLimitChoosesTheStart(String size, String macs, int features, int side, String policy)
      throws IOException {
    Overrides sizeLimit = new Overrides().set("max-size=" + size).set("max-macs=" + macs);

    TrainingRun run = suited(sizeLimit, 100, 2).definition();

    assertThat(TrainingPlan.architecture(run).layout().prunable().getLast().shape())
        .containsExactly(2, features);
    assertThat(run.getArchitecture().getInputShape()).containsExactly(3, side, side);
    assertThat(run.getPruning().getPolicy()).isEqualTo(policy);
  }

  @ParameterizedTest
  @CsvSource({"max-macs=4M, 48", "max-macs=2M, 64", "max-size=150kB, 80"})
  void withoutPruningTheStartFits(String sizeLimit, int side) throws IOException {
    Overrides dense = new Overrides().set(sizeLimit).set("pruning.policy=none");

    assertThat(suited(dense, 100, 2).definition().getArchitecture().getInputShape())
        .containsExactly(3, side, side);
  }

  @Test
  void aRefusalNamesASizeLimitThatWorks() throws IOException {
    Overrides tiny = new Overrides().set("max-size=1kB").set("max-macs=1k");
    String refusal = catchThrowableOfType(UserError.class, () -> suited(tiny, 64, 2)).getMessage();
    Matcher least = Pattern.compile("meet is --max-size (\\S+) --max-macs (\\w+)").matcher(refusal);
    assertThat(least.find()).as(refusal).isTrue();

    Overrides named =
        new Overrides().set("max-size=" + least.group(1)).set("max-macs=" + least.group(2));
    TrainingRun run = suited(named, 64, 2).definition();

    LayerStack network = TrainingPlan.architecture(run).stack();
    assertThat(SizeLimit.ofNetwork(run).holds(new CuttableChannels(network, Scope.ALL).smallest()))
        .isTrue();
  }

  @Test
  void aSeriesCutsAgainOnlyForALowerSizeLimit() throws IOException {
    TrainingPlan first =
        TrainingPlan.of(suited(new Overrides().set("max-size=1MB"), 64, 2).definition(), 0);

    assertThat(Plans.define(new Overrides(), Plans.after(first)).getRounds()).isEqualTo(1);
    TrainingRun lower = Plans.define(new Overrides().set("max-size=70kB"), Plans.after(first));
    assertThat(lower.getPruning().getPolicy()).isEqualTo("shrink");
    assertThat(lower.getRounds()).isEqualTo(2);
    assertThatThrownBy(() -> Plans.define(new Overrides().set("max-macs=1k"), Plans.after(first)))
        .hasMessageContaining("fresh start");
  }

  @Test
  void lenetGetsSmallPhotos() throws IOException {
    Plan plan = suited(new Overrides().set("model.network=lenet5"), 200, 2);

    assertThat(plan.definition().getArchitecture().getInputShape()).containsExactly(1, 32, 32);
  }

  @Test
  void aFileWithOtherClassesGetsANewHead() throws IOException {
    Plan plan = suited(new Overrides().set("model.file=" + RESNET), 64, 3);

    TrainingRun run = plan.definition();

    assertThat(run.getArchitecture().getClasses()).isEqualTo(3);
    assertThat(run.getData().getMeans()).isEqualTo(PixelScaling.IMAGENET.means());
    assertThat(plan.weights(run).apply(1)).isNotEmpty();
    assertThat(plan.diagnostics().toString()).contains("is replaced by a new head for 3");
  }

  @ParameterizedTest
  @CsvSource({"127.5, 255", "0.5, 1"})
  void aFileThatDividesItsInputGetsPixelsInItsRange(float divisor, int white, @TempDir Path other)
      throws IOException {
    ModelProto.Builder model = ModelProto.parseFrom(Files.readAllBytes(RESNET)).toBuilder();
    GraphProto.Builder graph = model.getGraphBuilder();
    graph.addInitializerBuilder().setName("divisor").setDataType(1).addFloatData(divisor);
    graph
        .addNodeBuilder(0)
        .setOpType("Div")
        .addInput("raw")
        .addInput("divisor")
        .addOutput(graph.getInput(0).getName());
    graph.getInputBuilder(0).setName("raw");
    Path file = Files.write(other.resolve("keras.onnx"), model.build().toByteArray());

    Plan plan = suited(new Overrides().set("model.file=" + file), 64, 3);

    float[] pixels = {1, 1, 1};
    LogData.read(plan.definition()).scaling().apply(pixels, 0, 1);
    assertThat(pixels[2]).isCloseTo(white, within(1e-3f));
    assertThat(plan.diagnostics().toString()).contains("from 0 to " + white + "; data.means");
  }

  @ParameterizedTest
  @CsvSource({
    "training.learning-rate=0.05, takes no gradient steps",
    "rounds=50, solve needs 1",
    "pruning.policy=prunefl, Leave --pruning out"
  })
  void aNewHeadIsSolvedAndNotTrained(String setting, String sentence) throws IOException {
    Plan plan = suited(new Overrides().set("model.file=" + RESNET), 64, 3);
    assertThat(plan.definition().getAlgorithm()).isEqualTo("solve");

    assertThatThrownBy(
            () -> suited(new Overrides().set("model.file=" + RESNET).set(setting), 64, 3))
        .hasMessageContaining(sentence);
  }

  @Test
  void gradientStepsNeverReachASolvedHead() throws IOException {
    TrainingPlan first =
        TrainingPlan.of(suited(new Overrides().set("model.file=" + RESNET), 64, 3).definition(), 0);
    Path exported = directory.resolve("solved.onnx");
    OnnxFile.write(
        new TrainedModel(
            "first",
            0,
            0,
            first.architecture(),
            first.loss(),
            first.dataSpec(),
            Weights.full(first.layout(), first.initialParameters()),
            "",
            List.of()),
        "test",
        exported);
    Overrides ofFile = new Overrides().set("model.file=" + exported);

    assertThat(ofFile.complete().getAlgorithm()).isEqualTo("solve");
    assertThatThrownBy(ofFile.set("algorithm=fedavg")::complete).hasMessageContaining("would ruin");
    assertThat(Plans.define(new Overrides(), Plans.after(first)).getAlgorithm()).isEqualTo("solve");
    assertThatThrownBy(
            () -> Plans.define(new Overrides().set("algorithm=fedavg"), Plans.after(first)))
        .hasMessageContaining("would ruin");
  }

  @Test
  void aNewHeadGrowsInASeries() throws IOException {
    TrainingPlan first =
        TrainingPlan.of(suited(new Overrides().set("model.file=" + RESNET), 64, 3).definition(), 0);

    Plan next =
        RunPlanner.plan(
            new Overrides(), Plans.after(first, Mask.full(first.layout()), List.of("new")));

    assertThat(hasNewHead(next)).isFalse();
    assertThat(TrainingPlan.architecture(next.definition()).classes()).isEqualTo(4);
  }

  @Test
  void aFileWithTheseClassesKeepsHeadAndPixels() throws IOException {
    int classes = OnnxNetwork.read(RESNET).architecture().classes();

    Plan plan = suited(new Overrides().set("model.file=" + RESNET), 64, classes);

    assertThat(hasNewHead(plan)).isFalse();
    assertThat(plan.definition().getData().getMeans()).containsOnly(0.0);
  }

  @Test
  void aCheckNeedsNoWeights() throws IOException {
    Plan plan = suited(new Overrides().set("model.file=missing.tflite"), 64, 2);

    assertThat(plan.definition().getArchitecture().getInputShape()).containsExactly(3, 96, 96);
  }

  @Test
  void otherTensorFlowFilesAreRefused() throws IOException {
    Path other = Files.writeString(directory.resolve("other.tflite"), "TFL3");
    Overrides draft = new Overrides().set("model.file=" + other).set("model.classes=2");

    assertThatThrownBy(draft::complete)
        .isInstanceOf(UserError.class)
        .hasMessageContaining("not a copy of https://");
  }

  /** The values are those of ONNX Runtime 1.24, from an independent conversion. */
  @Test
  void conversionGivesTheKnownFeatures() {
    OnnxNetwork network =
        Pretrained.network(new RunDraft(mobileNet(256), Facts.of(Purpose.EXPERIMENT)));
    float[] parameters = network.weights().dense();
    ParameterLayout layout = network.stack().layout();
    ParameterTensor head = layout.prunable().getLast();
    IntStream.range(0, head.size())
        .forEach(i -> parameters[head.offset() + i] = i % 257 == 0 ? 1 : 0);
    float[] input = new float[MobileNet.DEFAULT_INPUT.size()];
    IntStream.range(0, input.length).forEach(i -> input[i] = i % 251 / 250f);

    Predictor predictor =
        new Predictor(
            network.architecture(),
            Loss.SOFTMAX_CROSS_ENTROPY,
            Weights.full(layout, parameters),
            1);
    predictor.read(input);
    predictor.compute();

    double[] features = IntStream.range(0, 256).mapToDouble(f -> predictor.logit(0, f)).toArray();
    assertThat(features)
        .startsWith(
            new double[] {0.53236, 1.89317, 0.74562, 0.24073, 0.33977, 0.02166}, within(1e-4));
    assertThat(Arrays.stream(features).sum()).isCloseTo(150.909, within(2e-3));
  }
}
