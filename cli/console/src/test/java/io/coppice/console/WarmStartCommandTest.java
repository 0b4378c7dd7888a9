package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.model.Weights;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.learning.export.OnnxFile;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.settings.KnownNetwork;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Repository;
import io.coppice.testing.SmallMnist;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A site writes a warm start, and the operator plans runs from that file. */
class WarmStartCommandTest {
  private static final KeyPair KEY = Signatures.newKeyPair();

  @TempDir private static Path directory;

  private static Path data;
  private static Path file;
  private static CommandRun written;

  @BeforeAll
  static void write() throws IOException {
    data = SmallMnist.write(directory.resolve("data"), 200, 20);
    file = directory.resolve("warm.onnx");
    written = warmStart("--model lenet5 --warm-rounds 12 --warm-decide-every 2 --out " + file);
  }

  private static CommandRun warmStart(String options) {
    return CommandRun.of(("model warm-start --data " + data + " " + options).split(" "));
  }

  private static Plan plan(String settings) {
    Overrides given = new Overrides();
    Stream.of(settings.split(" ")).forEach(given::set);
    Dataset own = Datasets.open(data, Split.TRAIN).labelled();
    Facts facts =
        Facts.of(Purpose.OPERATOR)
            .with(new Facts.Data(own, own.spec()))
            .with(LocalPartners.of(3, _ -> KEY));
    return RunPlanner.plan(given, facts);
  }

  @Test
  void itSaysWhatTheFileExposes() {
    assertThat(written.exitCode()).as(written.toString()).isZero();
    assertThat(written.out())
        .contains("Every reader of the log", "can reveal the data", "no noise or privacy budget");
  }

  @Test
  void pruneFlContinuesFromItsMaskWithTheDefaultsOfANewNetwork() {
    Plan plan = plan("privacy=false pruning.policy=prunefl model.file=" + file);
    TrainingRun warm = plan.definition();
    TrainingRun cold =
        plan("privacy=false pruning.policy=prunefl model.network=lenet5").definition();
    Weights weights = plan.imported().get().orElseThrow();

    assertThat(MaskPolicy.of(warm).initialMask(TrainingPlan.of(warm, 0), weights))
        .isEqualTo(OnnxFile.read(file).mask())
        .matches(mask -> mask.density() < 0.9);
    assertThat(warm.getTraining()).isEqualTo(cold.getTraining());
    assertThat(warm.getAlgorithm()).isEqualTo(cold.getAlgorithm());
    assertThat(warm.getRounds()).isEqualTo(cold.getRounds());
  }

  @Test
  void partnersTakeItAsTheOperatorsOwnWeights() {
    TrainingRun run = plan("privacy.epsilon=none model.file=" + file).definition();

    assertThat(KnownNetwork.hasPublicStart(run)).isFalse();
    assertThat(run.getModel().getFrom()).isNull();
    assertThat(run.getTraining().getLearningRate()).isEqualTo(0.1);
  }

  @Test
  void aTableKeepsItsWeightDecayButNotTheSitesClassFrequencies() {
    Path table = Repository.file("data/breast-cancer");
    Path out = directory.resolve("table.onnx");
    CommandRun.output("model", "warm-start", "--data", table, "--warm-rounds", "2", "--out", out);
    String start = "run start --dry-run --no-privacy --data " + table + " --model " + out;

    assertThat(OnnxFile.read(out).data().shares()).isEmpty();
    assertThat(CommandRun.output((Object[]) start.split(" ")))
        .contains("training.weight-decay", "table.onnx is a warm start");
  }

  @Test
  void itGetsNoNewHeadForOtherClasses() throws IOException {
    Path fewer = directory.resolve("fewer.onnx");
    Path two =
        Files.writeString(directory.resolve("two.csv"), "x,label\n" + "1.5,a\n2.5,b\n".repeat(30));
    Path three =
        Files.writeString(
            directory.resolve("three.csv"), Files.readString(two) + "3.5,c\n".repeat(30));
    CommandRun.output("model", "warm-start", "--data", two, "--warm-rounds", "1", "--out", fewer);
    CommandRun refused =
        CommandRun.of(
            ("run start --dry-run --no-privacy --data " + three + " --model " + fewer).split(" "));

    assertThat(refused.err()).contains("classes that the warm start lacks: ");
    assertThatThrownBy(() -> plan("privacy=false model.classes=3 model.file=" + file))
        .hasMessageContaining("It must be 10 with this model.file");
  }

  @ParameterizedTest
  @CsvSource({
    "--set privacy.epsilon=8, has no privacy",
    "--set pruning.density=0.1, chooses its own size",
    "--warm-samples 3, needs a batch of",
    "--warm-rounds 0, --warm-rounds"
  })
  void itRefusesWhatItCannotDo(String options, String why) {
    Path out = directory.resolve("refused.onnx");
    CommandRun refused = warmStart(options + " --out " + out);

    assertThat(refused.exitCode()).as(refused.toString()).isEqualTo(2);
    assertThat(refused.err()).contains(why);
    assertThat(out).doesNotExist();
  }
}
