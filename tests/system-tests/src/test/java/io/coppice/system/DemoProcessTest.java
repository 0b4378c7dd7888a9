package io.coppice.system;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.console.CommandRun;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.engine.kernels.Kernels;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.keys.KeyFile;
import io.coppice.schemas.keys.PublicKeys;
import io.coppice.testing.JavaProcess;
import io.coppice.testing.ShownOutput;
import io.coppice.testing.SmallMnist;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the demo as a process and kills it. Restarted, it resumes with the same keys. */
@Tag("learning")
@Order(3)
class DemoProcessTest {

  private static final int ROUNDS = 9;

  @TempDir private Path temporary;

  @Test
  void killedDemoResumesIfItHasItsKeys() throws Exception {
    Path data = SmallMnist.write(temporary.resolve("data"), 300, 100);
    Path directory = temporary.resolve("run");
    Path report = temporary.resolve("report.json");

    List<String> call = call(data, directory, report, ROUNDS);
    call.addAll(List.of("--pruning", "prunefl"));
    call.addAll(
        List.of("--model", "logistic", "--link", "1mbit")); // slow enough to kill it in time
    JavaProcess killed = Programs.coppice(temporary, call).start();
    killed.awaitLine("round 2 (33 %): ");
    killed.kill();
    assertThat(report).doesNotExist();

    Path key = directory.resolve("keys").resolve("agent-1.pem");
    Path kept = Files.move(key, temporary.resolve("kept.pem"));
    itEndsAndSaysWhy(CommandRun.of(call.toArray(String[]::new)), key, fingerprint(kept));
    Files.move(kept, key, StandardCopyOption.REPLACE_EXISTING);

    CommandRun resumed = CommandRun.of(call.toArray(String[]::new));
    assertThat(resumed.exitCode()).as(resumed.toString()).isZero();
    assertThat(resumed.out().lines()).anyMatch(line -> line.startsWith("Resuming run demo-"));

    JsonNode rounds = new ObjectMapper().readTree(report.toFile()).get("rounds");
    assertThat(rounds.findValues("round").stream().map(JsonNode::intValue))
        .containsExactlyElementsOf(IntStream.range(0, ROUNDS).boxed().toList());
    assertThat(rounds.get(ROUNDS - 1).get("accuracy").isNumber()).isTrue();
    theLogHolds(directory);
  }

  /** Plain FedAvg learns the noise of 30 columns by heart, so its last round is not its best. */
  @Test
  void allCommandsTakeTheBestRound() throws Exception {
    Random random = new Random(1);
    List<String> rows = new ArrayList<>();
    rows.add(IntStream.range(0, 30).mapToObj(c -> "x" + c).collect(joining(",", "", ",target")));
    for (int row = 0; row < 400; row++) {
      double[] cells = random.doubles(31).toArray();
      cells[30] = cells[0] + cells[30] / 2;
      rows.add(Arrays.stream(cells).mapToObj(String::valueOf).collect(joining(",")));
    }
    Path table = Files.write(temporary.resolve("noise.csv"), rows);
    String log = "--dir=" + temporary.resolve("run");
    CommandRun.output(
        "demo",
        "--data=" + table,
        log,
        "--agents=2",
        "--rounds=12",
        "--model=tabular",
        "--pruning=none",
        "--set=algorithm=fedavg",
        "--set=training.weight-decay=0",
        "--local-steps=50",
        "--set=evaluation.every=1");

    String result = CommandRun.output("result", log, "--out=" + temporary.resolve("result"));
    String round = result.replaceFirst("(?s).*best model, (after round \\d+).*", "$1");
    assertThat(round).matches("after round \\d+").isNotEqualTo("after round 11");
    assertThat(CommandRun.of("predict", log, "--data=" + table).err()).contains(round + ":");
    assertThat(CommandRun.output("model", "export", log, "--out=" + temporary.resolve("m.onnx")))
        .contains(round + ":");
  }

  /** The dose raises the pressure at two sites, and lowers it at the third. */
  @Test
  void eachSiteKeepsTheModelThatSuitsIt() throws Exception {
    List<String> rows = new ArrayList<>(List.of("site,dose,age,target"));
    Random random = new Random(1);
    for (int row = 0; row < 1200; row++) {
      String site = List.of("north", "south", "../odd").get(row % 3);
      float dose = random.nextFloat();
      float pressure = (site.endsWith("odd") ? 1 - dose : dose) + random.nextFloat() / 10;
      rows.add(site + "," + dose + "," + random.nextInt(20, 80) + "," + pressure);
    }
    Path table = Files.createDirectory(temporary.resolve("sites"));
    Files.write(table.resolve("train.csv"), rows.subList(0, 961));
    rows.subList(1, 961).clear();
    Files.write(table.resolve("test.csv"), rows);
    Path report = temporary.resolve("report.json");
    List<String> call = new ArrayList<>(List.of("demo", "--partition=by:site", "--rounds=5"));
    call.addAll(
        List.of("--data=" + table, "--dir=" + temporary.resolve("run"), "--report=" + report));

    CommandRun demo = CommandRun.of(call.toArray(String[]::new));

    assertThat(demo.out()).as(demo.toString()).contains("R² of each site on its own test data");
    ShownOutput.in("docs/data.md", "of each site")
        .varying("AUC", "north", "blended", "too few samples to tell")
        .assertPrinted(demo.out());
    JsonNode odd =
        new ObjectMapper()
            .readTree(report.toFile())
            .get("sites")
            .valueStream()
            .filter(site -> site.get("name").asText().equals("../odd"))
            .findFirst()
            .orElseThrow();
    assertThat(odd.get("common").asDouble()).isNegative();
    assertThat(odd.get("kept").asDouble()).isGreaterThan(0.9);
    assertThat(Path.of(odd.get("model").asText()))
        .isRegularFile()
        .hasParent(temporary.resolve("run/sites"));
  }

  @Test
  void privateDemoShowsWhatTheNoiseCosts() throws Exception {
    List<String> rows = new ArrayList<>(List.of("site,dose,target"));
    Random random = new Random(1);
    for (int row = 0; row < 6000; row++) {
      float dose = random.nextFloat();
      rows.add("site-" + row % 3 + "," + dose + "," + (dose + random.nextFloat() / 10));
    }
    Path report = temporary.resolve("report.json");

    String output =
        CommandRun.output(
            "demo",
            "--data=" + Files.write(temporary.resolve("doses.csv"), rows),
            "--dir=" + temporary.resolve("run"),
            "--report=" + report,
            "--partition=by:site",
            "--epsilon=3.5",
            "--rounds=10");

    assertThat(output)
        .contains("Single records are protected (epsilon 3.5", "Verified: 30 updates")
        .containsPattern("(?m)^  with noise: +mean absolute error \\S+, R² \\S+$")
        .containsPattern("(?m)^  without noise: +mean absolute error \\S+, R² \\S+$");
    JsonNode figures = new ObjectMapper().readTree(report.toFile());
    assertThat(figures.at("/withoutNoise/final/r2").asDouble())
        .isGreaterThan(0.9)
        .isNotEqualTo(figures.at("/final/r2").asDouble());
  }

  /**
   * Runs the demo twice in a file system of 36 MB that grows in between, and that nobody else sees.
   */
  @Test
  void fullDiskEndsTheDemoWithASentenceAndLosesNothing() throws Exception {
    Path disk = Files.createDirectory(temporary.resolve("disk"));
    assumeThat(onDisk(disk, "true", List.of()).start().waitFor())
        .as("this system lets us mount a file system")
        .isZero();
    Path data = SmallMnist.write(temporary.resolve("data"), 300, 100);
    List<String> call = call(data, disk.resolve("run"), temporary.resolve("report.json"), 10);
    call.addAll(List.of("--model", "mlp", "--no-privacy", "--pruning", "none"));
    Process demos =
        onDisk(
                disk,
                "\"$@\"; echo code $?; mount -o remount,size=1g \"$0\"; \"$@\"; echo code $?",
                Programs.coppice(temporary, call).builder().command())
            .redirectErrorStream(true)
            .start();
    List<String> output = demos.inputReader().lines().toList();
    int end = output.indexOf("code 1");
    assertThat(end).as(String.join("\n", output)).isPositive();
    assertThat(output.get(end - 1))
        .startsWith("The disk of ")
        .endsWith("give the same command again.");
    assertThat(output.subList(end, output.size()))
        .anyMatch(line -> line.startsWith("Resuming run demo-"))
        .endsWith("code 0");
  }

  /** The audit's process has only the quick compiler, so it computes in plain loops. */
  @Test
  void ringLearnsWithTheVectorKernelsAndIsAuditedWithout() throws Exception {
    assertThat(Kernels.best().description()).contains("Vector API");
    Path data = SmallMnist.write(temporary.resolve("data"), 3000, 500);
    String log = "--dir=" + temporary.resolve("run");
    Path report = temporary.resolve("report.json");

    CommandRun.output(
        "demo",
        "--data=" + data,
        log,
        "--report=" + report,
        "--agents=3",
        "--rounds=20",
        "--partition=iid");

    JsonNode end = new ObjectMapper().readTree(report.toFile()).get("final");
    assertThat(end.get("accuracy").asDouble()).isGreaterThan(0.9);
    try (JavaProcess audit = Programs.coppice(temporary, List.of("audit", "verify", log)).start()) {
      assertThat(audit.awaitExit()).as(audit.output()).isZero();
    }
  }

  /** A shell script that runs with its own file system in this directory, {@code $0}. */
  private static ProcessBuilder onDisk(Path directory, String script, List<String> arguments) {
    List<String> command =
        new ArrayList<>(
            List.of("env", "unshare", "--user", "--map-root-user", "--mount", "sh", "-c"));
    command.add("mount -t tmpfs -o size=36m none \"$0\" || exit; " + script);
    command.add(directory.toString());
    command.addAll(arguments);
    return new ProcessBuilder(command);
  }

  private static void theLogHolds(Path directory) {
    try (EmbeddedCluster cluster =
        EmbeddedCluster.startProtected(directory, EmbeddedCluster.SMALL)) {
      EventLog kafka = EventLog.of(cluster.config());
      assertThat(TrainingPlans.all(kafka)).hasSize(1);
      TrainingPlan run = TrainingPlans.find(kafka, Optional.empty()).orElseThrow();
      try (RunLog log = new RunLog(kafka, run, "read_committed")) {
        log.readOn();
        Proof.holdsFor(log);
        everyAgentHasKeptItsKey(directory, log);
      }
    }
  }

  private static void everyAgentHasKeptItsKey(Path directory, RunLog log) {
    for (String agent : List.of("agent-0", "agent-1", "agent-2")) {
      Path file = directory.resolve("keys").resolve(agent + ".pem");
      ByteBuffer key = Signatures.encode(KeyFile.read(file).getPublic());
      assertThat(log.joins())
          .filteredOn(joined -> joined.getAgentId().equals(agent))
          .hasSizeGreaterThanOrEqualTo(1)
          .allMatch(joined -> joined.getPublicKey().equals(key));
    }
    assertThat(log.joins()).hasSizeGreaterThan(3);
  }

  private static void itEndsAndSaysWhy(CommandRun demo, Path key, String lost) {
    assertThat(demo.exitCode()).as(demo.toString()).isEqualTo(1);
    assertThat(demo.err().lines().toList())
        .last()
        .asString()
        .startsWith("In run demo-")
        .endsWith(
            String.format(
                ", the key of agent agent-1 is %s, not %s. This agent signs with the key in %s; use"
                    + " the right --key-file, or another --id.",
                lost, fingerprint(key), key));
  }

  private static String fingerprint(Path key) {
    return PublicKeys.fingerprint(KeyFile.read(key).getPublic());
  }

  private static List<String> call(Path data, Path directory, Path report, int rounds) {
    List<String> call = new ArrayList<>(List.of("demo"));
    call.addAll(List.of("--data", data.toString(), "--dir", directory.toString()));
    call.addAll(List.of("--report", report.toString()));
    call.addAll(List.of("--rounds", String.valueOf(rounds), "--agents", "3"));
    call.addAll(List.of("--local-steps", "2", "--batch", "5", "--partition", "iid"));
    call.addAll(List.of("--set", "evaluation.every=2", "--set", "pruning.reconfigure-every=4"));
    return call;
  }
}
