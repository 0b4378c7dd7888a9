package io.coppice.planner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.Diagnostic;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunCosts;
import io.coppice.schemas.Signatures;
import io.coppice.testing.Repository;
import io.coppice.testing.SmallMnist;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PolicyChoiceTest {
  private static final KeyPair KEY = Signatures.newKeyPair();
  private static final String OPEN = "privacy=false";
  private static final String PRIVATE = "privacy.epsilon=none";
  private static final String NOISY = "privacy.epsilon=8";
  private static final String NPZ = "model.file=src/test/resources/";
  private static final String ONNX = "model.file=../learning/src/test/resources/onnx/";
  private static final Map<String, Dataset> DATA = new HashMap<>();

  @TempDir private static Path directory;

  @BeforeAll
  static void writeData() throws IOException {
    DATA.put("table", table("table", "together: id", 2));
    DATA.put("classes", table("classes", "together: id", 7));
    DATA.put("number", table("number", "together: id\npredict: number", 300));
    DATA.put("series", table("series", "together: id\nwindow: 20\nstride: 20", 2));
    Path digits = SmallMnist.write(directory.resolve("digits"), 200, 20);
    DATA.put("images", Datasets.open(digits, Split.TRAIN).labelled());
  }

  private static Dataset table(String name, String options, int labels) throws IOException {
    Path folder = Files.createDirectories(directory.resolve(name));
    Files.writeString(folder.resolve("data.yaml"), options);
    Random random = new Random(1);
    List<String> rows = new ArrayList<>(List.of("id,a,b,c,label"));
    for (int i = 0; i < 2000; i++) {
      rows.add(
          "p%d,%s,%s,%s,%d"
              .formatted(
                  i / 20,
                  random.nextFloat(),
                  random.nextFloat(),
                  random.nextFloat(),
                  random.nextInt(labels)));
    }
    return Datasets.open(Files.write(folder.resolve("t.csv"), rows), Split.TRAIN).labelled();
  }

  private static Plan plan(String data, String settings) {
    Overrides given = new Overrides();
    Stream.of(settings.split(" +")).filter(setting -> !setting.isEmpty()).forEach(given::set);
    Facts facts = Facts.of(Purpose.OPERATOR).with(LocalPartners.of(3, _ -> KEY));
    Dataset own = DATA.get(data);
    return RunPlanner.plan(
        given, own == null ? facts : facts.with(new Facts.Data(own, own.spec())));
  }

  @ParameterizedTest
  @CsvSource({
    "table, none, probe, max-macs=500, none",
    "classes, none, probe, max-macs=1500, none",
    "number, none, probe, max-macs=500, none",
    "series, none, probe, max-macs=8k, none",
    "images, none, probe, max-macs=150k, none",
    ONNX + "cnn_padded.onnx, none, magnitude, max-macs=1G, none",
    NPZ + "convolutional.npz, none, magnitude, '', none",
    NPZ + "untrained.npz, none, probe, '', none",
    NPZ + "frozen.npz, none, magnitude, '', none"
  })
  void theModeDoesNotChangeThePolicy(
      String kind, String unasked, String forDensity, String limit, String forLimit) {
    String file = DATA.containsKey(kind) ? "" : kind;
    Map<String, String> expected = new HashMap<>(Map.of("", unasked));
    expected.put("pruning.density=0.2", forDensity);
    expected.put(limit, forLimit);
    expected.put("pruning.policy=magnitude pruning.density=0.2", "magnitude");
    expected.forEach(
        (size, policy) -> {
          for (String mode : List.of(OPEN, PRIVATE, NOISY)) {
            Plan plan = plan(kind, String.join(" ", file, mode, size));
            assertThat(plan.definition().getPruning().getPolicy())
                .as("%s %s", mode, size)
                .isEqualTo(policy);
          }
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {PRIVATE, NOISY})
  void aTrafficLimitIsASizeToo(String mode) {
    Plan plan = plan("images", mode + " model.network=mlp rounds=8 max-traffic=3MB");
    assertThat(plan.definition().getPruning().getPolicy()).isEqualTo("probe");
  }

  @ParameterizedTest
  @ValueSource(strings = {PRIVATE, NOISY})
  void aPrivateRunRefusesThePapersAlgorithm(String mode) {
    assertThatThrownBy(() -> plan("images", mode + " pruning.policy=prunefl"))
        .hasMessageContainingAll("cannot use prunefl", "--density", "--pruning probe");
  }

  @ParameterizedTest
  @ValueSource(strings = {OPEN, PRIVATE, NOISY})
  void anUnprunedRunIsToldWhatADensitySaves(String mode) {
    String settings = mode + " model.network=mlp";
    Plan whole = plan("images", settings);
    Plan pruned = plan("images", settings + " pruning.density=0.3");
    long percent = Math.round(100 * (1 - traffic(pruned) / traffic(whole)));

    assertThat(whole.pruningHint().orElseThrow()).contains("--density 0.3", percent + " %");
    assertThat(pruned.pruningHint()).isEmpty();
    assertThat(plan("images", settings + " pruning.policy=none").pruningHint()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "series, " + PRIVATE + ", true",
    "table, " + NOISY + ", true",
    "classes, " + NOISY + ", false",
    "images, " + OPEN + ", false"
  })
  void unitsIsAdvisedOnlyWhereItWasMeasured(String kind, String mode, boolean isAdvised) {
    assertThat(plan(kind, mode).pruningHint().orElseThrow().contains("--pruning units"))
        .isEqualTo(isAdvised);
  }

  @Test
  void theHintNamesANetworkThatADensityWouldReplace() {
    assertThat(plan("images", OPEN).pruningHint().orElseThrow())
        .contains("With --model slim --density 0.3");
  }

  /** Only a test on a real Kubernetes would start this run. */
  @ParameterizedTest
  @ValueSource(strings = {OPEN, PRIVATE})
  void theTrialOfTheHelmChartPrunesInBothModes(String mode) throws IOException {
    Path values = Repository.file("deploy/charts/coppice/values.yaml");
    String run =
        Files.readString(values).replaceFirst("(?s).*\n  run:\n((?:    [^\n]*\n)+).*", "$1");
    Overrides given = new Overrides().file(run, values).set(mode);
    Facts facts = Facts.of(Purpose.OPERATOR).with(LocalPartners.of(3, _ -> KEY));

    assertThat(Plans.define(given, facts).getPruning().getPolicy()).isEqualTo("probe");
  }

  private static double traffic(Plan plan) {
    TrainingPlan run = TrainingPlan.of(plan.definition(), 0);
    return RunCosts.most(run).partner(run).total();
  }

  /** {@code coppice.save} flattens a weight with weight_norm, so that no mask can prune it. */
  @Test
  void largeTensorsThatStayWholeAreNamedAndCounted() throws IOException {
    Path file = directory.resolve("weight-norm.npz");
    try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(file))) {
      addArray(zip, "body.weight_v", 900);
      addArray(zip, "head.weight", 10, 10);
      addArray(zip, "norm.weight", 10);
      addArray(zip, "head.bias", 10);
    }
    Plan plan = plan("", "model.file=" + file + " pruning.density=0.3 " + PRIVATE);

    assertThat(plan.diagnostics())
        .filteredOn(Diagnostic::isWarning)
        .singleElement()
        .asString()
        .contains("never pruned: body.weight_v.", "density 0.3 leaves 93 % of all weights");
  }

  private static void addArray(ZipOutputStream zip, String name, int... shape) throws IOException {
    String sides = Arrays.toString(shape).replace('[', '(').replace("]", ",)");
    String header = "{'descr': '<f4', 'fortran_order': False, 'shape': " + sides + "}\n";
    int size = Arrays.stream(shape).reduce(1, Math::multiplyExact);
    ByteBuffer bytes = ByteBuffer.allocate(10 + header.length() + Float.BYTES * size);
    bytes
        .order(ByteOrder.LITTLE_ENDIAN)
        .put("\u0093NUMPY\1\0".getBytes(StandardCharsets.ISO_8859_1));
    bytes.putShort((short) header.length()).put(header.getBytes(StandardCharsets.US_ASCII));
    new Random(1).doubles(size).forEach(value -> bytes.putFloat((float) value));
    zip.putNextEntry(new ZipEntry(name + ".npy"));
    zip.write(bytes.array());
  }
}
