package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.coppice.common.model.Mask;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.engine.nn.LayerStack;
import io.coppice.learning.onnx.OnnxNetwork;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.solve.CuttableChannels;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Repository;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Plans for a user's pretrained network under a size limit. */
@Tag("slow")
class ShorteningTest {

  @TempDir private Path directory;
  private Path network;

  @BeforeEach
  void photographThreeClasses() throws IOException {
    for (int c = 0; c < 3; c++) {
      BufferedImage photo = new BufferedImage(64, 64, BufferedImage.TYPE_INT_RGB);
      photo.setRGB(c, 0, 0xff0000);
      Path folder = Files.createDirectories(directory.resolve("photos/kind-" + (char) ('a' + c)));
      ImageIO.write(photo, "png", folder.resolve("a.png").toFile());
    }
    use("resnet8_trained");
  }

  /** Takes a test network for images of 160 x 160 pixels. ResNet-8 then has 79 million MACs. */
  private void use(String name) throws IOException {
    Path file = Repository.file("core/learning/src/test/resources/onnx/" + name + ".onnx");
    ModelProto.Builder model = ModelProto.parseFrom(Files.readAllBytes(file)).toBuilder();
    var input = model.getGraphBuilder().getInputBuilder(0).getTypeBuilder().getTensorTypeBuilder();
    input.getShapeBuilder().getDimBuilder(2).setDimValue(160);
    input.getShapeBuilder().getDimBuilder(3).setDimValue(160);
    network = Files.write(directory.resolve("own.onnx"), model.build().toByteArray());
  }

  private Plan plan(String settings) {
    Overrides given = new Overrides();
    if (!settings.contains("model.network")) {
      given.set("model.file=" + network);
    }
    Pattern.compile(" +").splitAsStream(settings).filter(s -> !s.isEmpty()).forEach(given::set);
    Dataset photos = Datasets.open(directory.resolve("photos"), Split.TRAIN);
    Dataset data = DataDefaults.shaped(photos, given);
    return RunPlanner.plan(given, Facts.of(Purpose.CHECK).with(new Facts.Data(data, data.spec())));
  }

  private String refusal(String settings) {
    return catchThrowableOfType(UserError.class, () -> plan(settings)).getMessage();
  }

  @ParameterizedTest
  @CsvSource({
    "seed=1,                                     160, 10, none,   1",
    "max-macs=100M,                              160, 10, none,   1",
    "max-macs=60M,                               136, 10, none,   1",
    "max-macs=25M,                                96, 10, shrink, 7",
    "max-macs=25M rounds=2,                       96, 10, shrink, 2",
    "max-macs=25M pruning.policy=none,            88, 10, none,   1",
    "'max-macs=60M data.pictures.size=[160,160]', 160, 10, shrink, 7",
    "max-macs=8M,                                 64,  7, shrink, 4",
    "max-size=17kB,                              160,  4, none,   1"
  })
  void theLimitDecidesResolutionAndDepth(
      String settings, int side, int layers, String policy, int rounds) {
    TrainingRun run = plan(settings).definition();

    assertThat(run.getArchitecture().getInputShape()).containsExactly(3, side, side);
    assertThat(TrainingPlan.architecture(run).layout().prunable()).hasSize(layers);
    assertThat(run.getPruning().getPolicy()).isEqualTo(policy);
    assertThat(run.getRounds()).isEqualTo(rounds);
  }

  @Test
  void thePlanSaysWhatGoesAndSendsOnlyTheRest() {
    Plan plan = plan("max-macs=8M");

    assertThat(plan.pruningHint().orElseThrow())
        .contains(
            "drops its last 3 of 9 layers", "64 x 64 pixels instead of 160 x 160", "cannot be cut");
    assertThat(plan.definition().getModel().getTensors())
        .hasSizeLessThan(OnnxNetwork.read(network).stack().layout().tensors().size());
  }

  @ParameterizedTest
  @ValueSource(strings = {"resnet8", "mobilenetv2_small", "cnn_densely_connected"})
  void everyLimitIsMetOrItsRefusalNamesOneThatIs(String name) throws IOException {
    use(name);
    Random random = new Random(1);
    for (int trial = 0; trial < 12; trial++) {
      String macs = "max-macs=" + (long) Math.pow(10, random.nextDouble(4, 8));
      String size = " max-size=" + (long) Math.pow(10, random.nextDouble(3, 5)) + "B";
      String settings = "algorithm=solve " + List.of(macs, size, macs + size).get(trial % 3);
      TrainingRun run;
      try {
        run = plan(settings).definition();
      } catch (UserError e) {
        Matcher advice = Pattern.compile("meet is (--.*?)\\.( |$)").matcher(e.getMessage());
        assertThat(advice.find()).as(e.getMessage()).isTrue();
        run =
            plan("algorithm=solve " + advice.group(1).replaceAll("--(\\S+) ", "$1=")).definition();
      }
      LayerStack layers = TrainingPlan.architecture(run).stack();
      assertThat(SizeLimit.ofNetwork(run).holds(new CuttableChannels(layers, Scope.ALL).smallest()))
          .as(settings)
          .isTrue();
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
      pruning.policy=units                    | Leave --pruning out        | max-macs=25M
      pruning.policy=units                    | --set algorithm=fedavg     | pruning.policy=units algorithm=fedavg
      pruning.policy=units rounds=8           | --set algorithm=fedavg     | pruning.policy=units rounds=8 algorithm=fedavg
      max-macs=25M pruning.density=0.3        | leave pruning.density out  | max-macs=25M
      max-macs=25M rounds=8                   | or 7 with the refit        | max-macs=25M rounds=7
      max-macs=25M pruning.policy=surgeon     | Without --pruning          | max-macs=25M
      max-macs=25M training.batch=7           | --model lenet5             | max-macs=25M training.batch=7 model.network=lenet5
      max-macs=45M pruning.policy=shrink algorithm=fedavg | --pruning units | max-macs=45M pruning.policy=units algorithm=fedavg
      """)
  void aRefusalsAdviceWorks(String settings, String advice, String followed) {
    assertThat(refusal(settings)).contains(advice);
    assertThat(plan(followed).definition().getRounds()).isPositive();
  }

  @Test
  void aFileThatKeepsItsHeadGetsUnits() {
    TrainingRun run =
        plan("max-macs=45M data.classes=[kind-a,kind-b,kind-c,d,e,f,g,h,i,j]").definition();

    assertThat(run.getPruning().getPolicy()).isEqualTo("units");
    assertThat(run.getArchitecture().getInputShape()).containsExactly(3, 160, 160);
  }

  @Test
  void anUntrainedFileIsTrainedAndKeepsAllLayers() throws IOException {
    use("resnet8");

    Plan plan = plan("max-macs=45M");

    TrainingPlan run = TrainingPlan.of(plan.definition(), 0);
    assertThat(run.algorithm().name()).isEqualTo("fedavg");
    assertThat(run.layout().prunable()).hasSize(10);
    assertThat(OnnxNetwork.of(run.architecture().onnx()).isPretrained()).isFalse();
    assertThat(plan.diagnostics().toString()).contains("look random", "--set algorithm=solve");
    assertThat(plan("max-macs=25M algorithm=solve").definition().getPruning().getPolicy())
        .isEqualTo("shrink");
  }

  @Test
  void retrainingCutsAgainOnlyToMakeRoomAndRefitsOnlyForALowerLimit() {
    long whole = TrainingPlan.architecture(plan("").definition()).stack().multiplications();
    TrainingPlan full = TrainingPlan.of(plan("max-macs=" + whole).definition(), 0);
    Mask mask = Mask.full(full.layout());

    assertThat(Plans.define(new Overrides(), Plans.after(full)).getRounds()).isOne();
    assertThat(Plans.define(new Overrides(), Plans.after(full, mask, List.of("new"))).getRounds())
        .isEqualTo(2);
    TrainingRun lower = Plans.define(new Overrides().set("max-macs=60M"), Plans.after(full));
    assertThat(lower.getRounds()).isEqualTo(7);
    assertThat(
            Plans.define(
                    new Overrides().set("max-macs=100M"), Plans.after(TrainingPlan.of(lower, 0)))
                .getRounds())
        .isOne();
  }
}
