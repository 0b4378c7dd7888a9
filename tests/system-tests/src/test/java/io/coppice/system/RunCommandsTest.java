package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.coppice.console.CommandRun;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunResumed;
import io.coppice.schemas.RunStopped;
import io.coppice.testing.Await;
import io.coppice.testing.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Starts several runs from files, and watches, stops and resumes them from the command line. */
@Tag("slow")
@ExtendWith(SharedCluster.class)
class RunCommandsTest {

  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir private static Path temporary;

  private static LocalCluster cluster;

  @BeforeAll
  static void open(LocalCluster shared) {
    cluster = shared;
  }

  private static Path file(String name, String text) throws IOException {
    return Files.writeString(temporary.resolve(name), text);
  }

  /** Calls 'coppice run' for the cluster's log.cluster(). */
  private static CommandRun run(String... arguments) {
    List<String> call = new ArrayList<>(List.of("run"));
    call.addAll(List.of(arguments));
    call.addAll(config());
    return CommandRun.of(call.toArray(String[]::new));
  }

  private static List<String> config() {
    return List.of(
        "--bootstrap",
        cluster.config().bootstrapServers(),
        "--registry",
        cluster.config().registryUrl());
  }

  private static TrainingPlan started(String id, String text) throws IOException {
    CommandRun start =
        run("start", "--no-privacy", "--file", file(id + ".yaml", text).toString(), "--run", id);
    assertThat(start.err()).isEmpty();
    assertThat(start.exitCode()).isZero();
    assertThat(start.out())
        .startsWith("Run " + id + " is defined")
        .contains("coppice run watch " + id + " --bootstrap");
    return TrainingPlans.find(cluster.kafka(), Optional.of(id)).orElseThrow();
  }

  private static void assertRefused(CommandRun run, int exitCode, String sentence) {
    assertThat(run.err().strip()).isEqualTo(sentence);
    assertThat(run.exitCode()).isEqualTo(exitCode);
  }

  private static JsonNode json(CommandRun run) throws IOException {
    assertThat(run.err()).isEmpty();
    return JSON.readTree(run.out());
  }

  @Test
  void stopsOneOfSeveralRuns() throws Exception {
    TrainingPlan pruned =
        started(
            "pruned",
            """
            {seed: 1, rounds: 6, model: {network: logistic}, agents: {expected: 3, quorum: 3},
             training: {local-steps: 2, batch: 5}, evaluation: {every: 2},
             pruning: {policy: prunefl, reconfigure-every: 2}}
            """);
    TrainingPlan sparse =
        started(
            "sparse",
            """
            seed: 2
            rounds: 3
            model: {network: logistic}
            agents: {expected: 2, quorum: 2}
            training: {local-steps: 1, batch: 5}
            pruning: {policy: none, start-density: 0.3}
            evaluation: {every: 3}
            shard-values: 1000
            """);
    TrainingPlan plain =
        started(
            "plain",
            """
            {rounds: 2, model: {network: logistic, loss: bce}, agents: {expected: 1},
             training: {batch: 4}, pruning: {policy: none}, encoding: {bits: 0}}
            """);
    assertThat(run("status", "pruned").out())
        .startsWith("Run pruned ")
        .contains("network logistic");
    for (String agent : List.of("a-0", "a-1")) {
      cluster.startAgent(pruned, agent);
    }
    HandmadeAgent slow = new HandmadeAgent(cluster, pruned, "a-2");
    slow.play(2);
    assertRefused(run("resume", "pruned"), 1, "Run pruned is not stopped.");
    assertRefused(
        run("exclude", "pruned", "--agent", "a-0"),
        1,
        "Without agent a-0, run pruned has too few agents that answer: 2; its quorum is 3.");
    assertRefused(run("stop"), 2, "Several runs are unfinished; name one: plain, sparse, pruned.");
    CompletableFuture<CommandRun> stopping =
        CompletableFuture.supplyAsync(
            () -> run("stop", "pruned", "--reason", "new disks", "--wait"));
    cluster.await(pruned, "the stop", log -> !log.events(RunStopped.class).isEmpty());
    slow.answer();
    CommandRun stop = stopping.get();
    assertThat(stop.err()).isEmpty();
    assertThat(stop.exitCode()).isZero();
    assertThat(stop.out())
        .startsWith("Run pruned is stopped")
        .contains("The open round is closed.");
    RunLog stopped =
        cluster.await(pruned, "the stop", log -> !log.events(RunStopped.class).isEmpty());
    stopped.readOn();
    int closed = stopped.closed().size();
    assertRefused(
        run("stop", "pruned"),
        1,
        "Run pruned is already stopped. 'coppice run resume' resumes it.");

    assertThat(run("status", "sparse").out())
        .startsWith("Run sparse waits for agents: 0 of 2 have joined.");
    assertThat(run("resume", "sparse").out().strip())
        .isEqualTo("Run sparse starts as soon as it has its quorum of 2 agents. So far, it has 0.");
    cluster.startAgent(sparse, "b-2");
    cluster.startAgent(sparse, "b-3");
    cluster.startAgent(plain, "c-4");
    cluster.await(sparse, "the end of the run", RunLog::isComplete);
    cluster.await(plain, "the end of the run", RunLog::isComplete);
    stopped.readOn();
    assertThat(stopped.closed()).as("no rounds closed meanwhile").hasSize(closed);
    CommandRun status = run("status");
    assertThat(status.out())
        .startsWith("Run pruned is stopped by ")
        .contains(": new disks. 'coppice run resume' resumes it.", closed + " of 6 are done");
    JsonNode document = json(run("status", "--json"));
    assertThat(document.get("state").asText()).isEqualTo("stopped");
    assertThat(document.get("closedRounds").asInt()).isEqualTo(closed);
    assertThat(document.get("stopped").get("reason").asText()).isEqualTo("new disks");

    aWatcherMayLeave("pruned");
    CommandRun resume = run("resume");
    assertThat(resume.out().strip()).isEqualTo("Run pruned is resumed.");
    CompletableFuture<CommandRun> watching =
        CompletableFuture.supplyAsync(() -> run("watch", "pruned"));
    RunLog log = slow.finish();
    slow.close();
    CommandRun watch = watching.get();
    assertThat(watch.exitCode()).isZero();
    assertThat(watch.out())
        .contains("round 5 (100 %): accuracy")
        // Six rounds may be too few to recover from two cuts.
        .containsPattern(
            "Run pruned is finished\\.\\RIts best model has accuracy .*\\R"
                + "That is the model after round \\d, with density .*\\R+To verify .*\\R"
                + "  coppice result pruned .*\\R+(Warning: The pruned model .*\\R)?\\z");
    assertThat(log.events(RunStopped.class)).hasSize(1);
    assertThat(log.events(RunResumed.class)).hasSize(1);
    cluster.finish(sparse);
    cluster.finish(plain);
    onlyItsOwnAgentsContribute(log, "a-0", "a-1", "a-2");

    assertRefused(run("stop", "pruned"), 1, "Run pruned is finished.");
    assertRefused(run("resume"), 1, "Run plain is finished.");
    assertThat(run("list").out().lines())
        .first()
        .asString()
        .containsSubsequence("run", "state", "round", "agents", "density", "score", "defined");
    assertThat(run("list").out()).containsPattern("pruned +finished +6/6 +3/3 +0\\.\\d{4} +\\d");
    JsonNode list = json(run("list", "--json"));
    assertThat(list.findValuesAsText("run")).contains("plain", "sparse", "pruned");
    assertThat(list.findValuesAsText("state")).containsOnly("finished");
  }

  @Test
  void aWatchedStartEndsWithTheSizeOfTheModel() throws Exception {
    Path settings =
        file(
            "sized.yaml",
            """
            {rounds: 2, model: {network: logistic}, agents: {expected: 1},
             training: {batch: 4}, max-size: 50kB}
            """);
    CompletableFuture<CommandRun> start =
        CompletableFuture.supplyAsync(
            () -> run("start", "--no-privacy", "--file=" + settings, "--run=sized", "--watch"));
    Await.until(
        "the run is defined",
        () -> TrainingPlans.find(cluster.kafka(), Optional.of("sized")).isPresent(),
        () -> String.valueOf(start.getNow(null)));
    TrainingPlan sized = TrainingPlans.find(cluster.kafka(), Optional.of("sized")).orElseThrow();
    cluster.startAgent(sized, "e-0");

    assertThat(start.get().out()).contains("as ONNX", "of RAM", "That fits --max-size 50kB.");
    cluster.finish(sized);
  }

  @Test
  void runsFinishEarly() throws Exception {
    TrainingPlan patient =
        started(
            "patient",
            """
            {rounds: 90, model: {network: logistic}, agents: {expected: 1},
             training: {learning-rate: 1e-9, batch: 4}, pruning: {policy: none},
             evaluation: {every: 2, patience: 4}}
            """);
    TrainingPlan abandoned =
        started(
            "abandoned",
            """
            {rounds: 90, model: {network: logistic}, agents: {expected: 2, quorum: 2},
             training: {batch: 4},
             evaluation: {every: 30, mode: federated}}
            """);
    cluster.startAgent(patient, "d-0");
    cluster.startAgent(abandoned, "d-1");
    try (HandmadeAgent gone = new HandmadeAgent(cluster, abandoned, "d-2")) {
      gone.play(2);
      gone.awaitOthers();
    }
    CommandRun finish = run("finish", "abandoned", "--reason", "d-2 is gone");
    assertThat(finish.err()).isEmpty();
    assertThat(finish.out().strip()).isEqualTo("Run abandoned is finished after 2 of 90 rounds.");

    assertEndedEarly(abandoned, "after 2 of 90 rounds: finished early by .+: d-2 is gone\\.");
    assertEndedEarly(
        patient,
        "after \\d+ of 90 rounds: finished early by evaluator: no better accuracy than 0\\.\\d{4}"
            + " since round 0\\.");
    assertThat(run("watch", "patient").out()).contains("finished early by evaluator: no better");
    assertThat(run("watch", "abandoned").out())
        .contains("round 1 (2 %): accuracy", "finished early by ", ": d-2 is gone");
    assertThat(run("status", "abandoned").out())
        .startsWith("Run abandoned is finished early by ")
        .contains("2 of 90 are done")
        .doesNotContain("missing");
  }

  private static void assertEndedEarly(TrainingPlan run, String how) throws Exception {
    cluster.await(run, "the end of the run", RunLog::isComplete);
    cluster.awaitAgents(run);
    List<String> call = new ArrayList<>(List.of("audit", "verify", "--quiet", run.id()));
    call.addAll(config());
    CommandRun audit = CommandRun.of(call.toArray(String[]::new));
    assertThat(audit.exitCode()).as(audit.err()).isZero();
    assertThat(audit.out()).containsPattern("The run ended " + how);
  }

  private static void onlyItsOwnAgentsContribute(RunLog log, String... agents) {
    for (RoundClosed closed : log.closed()) {
      assertThat(closed.getContributors()).extracting(Contributor::getAgentId).isSubsetOf(agents);
    }
  }

  @Test
  void definesARunOnlyOnce() throws Exception {
    Path file = file("once.yaml", "{run: once, rounds: 3, agents: {expected: 2}}");
    String[] start = {
      "start", "--no-privacy", "--file", file.toString(), "--topic-prefix", "once."
    };
    List<String> optional = new ArrayList<>(List.of(start));
    optional.add("--if-absent");
    String[] ifAbsent = optional.toArray(String[]::new);
    assertThat(run(ifAbsent).out()).startsWith("Run once is defined.");
    assertRefused(
        run(start),
        2,
        "Run once already exists: choose another id with --run, or add --if-absent to keep it.");
    CommandRun again = run(ifAbsent);
    assertThat(again.exitCode()).isZero();
    assertThat(again.out()).startsWith("Run once already exists with this definition.");
    Files.writeString(file, "{run: once, rounds: 3, agents: {expected: 2, deadline: 5m}}");
    assertRefused(run(ifAbsent), 2, "Run once already exists, with agents.deadline 1m, not 5m.");
    assertThat(run("list", "--json", "--topic-prefix", "once.").out()).containsOnlyOnce("\"once\"");
  }

  @Test
  void reportsErrorsInOneSentence() throws Exception {
    Path unnamed = file("unnamed.yaml", "{rounds: 3}");
    assertRefused(
        run("start", "--no-privacy", "--file", unnamed.toString(), "--if-absent"),
        2,
        "--if-absent needs the run's id: add --run, or the key 'run' in the file.");
    assertRefused(
        run("start", "--no-privacy", "--file", unnamed.toString(), "--run", "A"),
        2,
        "--run is A; it must be 1 to 64 of a-z, 0-9 and '-'.");
    Path wrong = file("wrong.yaml", "{run: wrong, rounds: 0}");
    assertRefused(
        run("start", "--no-privacy", "--file", wrong.toString()),
        2,
        wrong + ":1:22: rounds is 0; it must be a whole number of at least 1.");
    assertThat(run("list", "--json").out()).doesNotContain("\"wrong\"");
    assertRefused(
        run("list", "--topic-prefix", "none."),
        1,
        "There is no topic none.runs at " + cluster.config().bootstrapServers() + ".");
    assertThat(run("status", "nobody").err())
        .matches("(There is no run nobody; choose from|The log has no run yet:) .*\\R");
    assertRefused(run("stop", "x", "--timeout", "0"), 2, "--timeout is 0; it must be at least 1.");
  }

  @Test
  void startCreatesTopicsAndStopNamesAMissingAggregator() throws Exception {
    Path file = file("lonely.json", "{\"run\": \"lonely\", \"rounds\": 3}");
    String[] other = {
      "--topic-prefix", "other.", "--shard-partitions", "2", "--run-partitions", "1"
    };
    List<String> call =
        new ArrayList<>(List.of("start", "--no-privacy", "--file", file.toString()));
    call.addAll(List.of(other));
    assertThat(run(call.toArray(String[]::new)).out()).startsWith("Run lonely is defined.");
    assertThat(run("status", "--topic-prefix", "other.").out())
        .startsWith("Run lonely is defined, and waits for an aggregator.");
    assertRefused(
        run("stop", "--topic-prefix", "other.", "--timeout", "1"),
        1,
        "No answer within 1 s; start an aggregator, which will carry out the command.");
  }

  @Test
  void checksAFileWithoutACluster() throws Exception {
    Path file = file("dry.yaml", "{rounds: 3}");
    CommandRun dry =
        CommandRun.of("run", "start", "--no-privacy", "--file", file.toString(), "--dry-run");
    assertThat(dry.exitCode()).isZero();
    assertThat(dry.out())
        .containsSubsequence("shard-values", "\nThe definition is valid.", "rounds 3");
  }

  @Test
  void runsArePrivateByDefault() throws Exception {
    Path file = file("secret.yaml", "{rounds: 3}");
    CommandRun dry = CommandRun.of("run", "start", "--file", file.toString(), "--dry-run");
    assertThat(dry.exitCode()).isEqualTo(2);
    assertThat(dry.err())
        .startsWith("A private run needs privacy.partners, ")
        .contains("--no-privacy makes an open run.");
  }

  /** Watches a stopped run in a process, and ends that process. */
  private static void aWatcherMayLeave(String id) throws Exception {
    try (JavaProcess watch =
        Programs.coppice(temporary, List.of("run", "watch", id))
            .environment(
                Map.of(
                    "COPPICE_BOOTSTRAP", cluster.config().bootstrapServers(),
                    "COPPICE_REGISTRY", cluster.config().registryUrl()))
            .start()) {
      watch.awaitLine("stopped by ");
      watch.terminate();
      assertThat(watch.output().lines())
          .contains("Run " + id + " continues. To watch it again:")
          .last()
          .isEqualTo("  coppice run watch " + id);
    }
  }
}
