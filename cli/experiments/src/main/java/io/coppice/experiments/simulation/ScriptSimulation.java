package io.coppice.experiments.simulation;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.audit.bundle.BundleManifest;
import io.coppice.audit.bundle.BundleWriter;
import io.coppice.common.CoppiceVersion;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.host.Host;
import io.coppice.host.RunStarter;
import io.coppice.partner.PartnerEvent;
import io.coppice.partner.PartnerNode;
import io.coppice.partner.python.Pipe;
import io.coppice.partner.python.ScriptEvaluator;
import io.coppice.partner.python.ScriptFigures;
import io.coppice.partner.python.ScriptReader;
import io.coppice.partner.python.ScriptTrainer;
import io.coppice.partner.trainer.SuspectModelException;
import io.coppice.planner.Overrides;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.protocol.relay.Traffic;
import io.coppice.relay.Coalition;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.PruningSavings;
import io.coppice.run.view.RunView;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.service.ClusterOptions;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine;

/**
 * Implements Python's {@code coppice.simulate}: a host, and partners that one script trains for.
 *
 * <p>The partners agree to everything. That is harmless only because this class creates their keys,
 * their directories and their host on loopback itself, and accepts none of these from outside.
 *
 * <p>Nothing is closed, because the script kills this process, and then deletes its files.
 */
public final class ScriptSimulation {

  private static final String RUN = "simulation";
  private static final String LOOPBACK = "127.0.0.1";
  private static final PrintWriter SILENT = new PrintWriter(Writer.nullWriter());

  private final Pipe pipe;
  private final Pipe.Message task;
  private final PrintWriter out;
  private final Path directory;
  private final List<String> names = new ArrayList<>();
  private final Map<String, PartnerNode> nodes = new ConcurrentHashMap<>();
  private final Set<String> told = ConcurrentHashMap.newKeySet();
  private final CompletionService<Object> jobs =
      new ExecutorCompletionService<>(
          Executors.newThreadPerTaskExecutor(Thread.ofPlatform().daemon().factory()));

  private volatile float[] weights;
  private volatile Optional<String> suspicion = Optional.empty();

  /**
   * @param task names the partners, the run's settings, and a directory that holds network.npz
   */
  public ScriptSimulation(Pipe pipe, Pipe.Message task, PrintWriter out) {
    this.pipe = pipe;
    this.task = task;
    this.out = out;
    directory = Path.of(task.text("directory").orElseThrow());
    task.fields().path("partners").forEach(name -> names.add(name.asText()));
  }

  /**
   * Plays the run, writes its bundle, and hands the script the result.
   *
   * @throws UserError if the settings are wrong, or a partner or the host fails
   */
  public void play() throws IOException, InterruptedException {
    Overrides settings = settings();
    Blinder.roundRepeatably(); // training would amplify the differences of random rounding
    Path work = Files.createDirectory(directory.resolve("work")); // fails if any keys could exist
    deleteAtExit(work, directory.resolve("network.npz"));
    Coalition coalition = Host.coalition(work.resolve("host"), LOOPBACK + ":" + freePort());
    Host host = Host.start(coalition, Host.Options.TEMPORARY);
    EventLog log = host.services().log();

    for (String name : names) {
      coalition.invite(name).write(work.resolve(name + ".invitation"));
    }
    names.forEach(name -> start(() -> nodes.put(name, join(name, work))));
    await(names.size(), host::checkHealth);

    TrainingPlan run = define(coalition, log.cluster(), settings);
    names.forEach(name -> start(() -> awaitWeights(name)));
    boolean tests = task.fields().path("tests").asBoolean();
    if (tests) {
      start(() -> new ScriptEvaluator(log, run, trainer("operator", out)).follow(SILENT));
    }
    try (ScriptFigures figures = new ScriptFigures(pipe, task)) {
      figures.follow(() -> log, RUN);
      await(names.size() + (tests ? 1 : 0), () -> check(host, run));
    }
    report(log, run);
  }

  /**
   * Cleans up after a script that was killed. A shell waits until its input ends with this process,
   * because the services write files until then, and the broker halts Java if it misses one.
   */
  private static void deleteAtExit(Path work, Path network) throws IOException {
    String script = "read -r line; rm -rf -- \"$@\"";
    Process shell =
        new ProcessBuilder("sh", "-c", script, "sh", work.toString(), network.toString()).start();
    var _ = shell.onExit(); // holds the process, so that no garbage collection closes its input
  }

  private Overrides settings() {
    Overrides settings = new Overrides().set("evaluation.every=1");
    for (Map.Entry<String, JsonNode> given : task.fields().path("settings").properties()) {
      settings.set(given.getKey() + "=" + given.getValue().asText());
    }
    task.text("rounds").ifPresent(text -> settings.option("rounds=", Settings.ROUNDS, text));
    task.text("density").ifPresent(text -> settings.option("density=", Settings.DENSITY, text));
    task.text("max_macs").ifPresent(text -> settings.option("max_macs=", Settings.MAX_MACS, text));
    settings
        .runId(RUN)
        .option("model=", Settings.FILE, directory.resolve("network.npz").toString())
        .check();
    return settings;
  }

  private static int freePort() throws IOException {
    try (ServerSocket probe = new ServerSocket(0, 1, InetAddress.ofLiteral(LOOPBACK))) {
      return probe.getLocalPort();
    }
  }

  private PartnerNode join(String name, Path work) throws InterruptedException {
    return PartnerNode.builder(work.resolve(name + ".invitation"), work.resolve(name))
        .trainer(trainer(name, name.equals(names.getFirst()) ? out : SILENT))
        .requireNoise(false)
        .trustOperator(true)
        .approver(_ -> Optional.of(true))
        .listener(event -> tell(name, event))
        .start();
  }

  private ScriptTrainer trainer(String name, PrintWriter progress) {
    // The hashes of samples are deleted with the keys, so they need no secret.
    return new ScriptTrainer(
        pipe, progress, () -> new byte[0], task, call -> withTraffic(call.put("to", name)));
  }

  /** Adds what the first partner has sent and received so far. */
  private ObjectNode withTraffic(ObjectNode message) {
    Traffic traffic =
        Optional.ofNullable(nodes.get(names.getFirst()))
            .map(PartnerNode::traffic)
            .orElse(new Traffic(0, 0));
    return message.put("sent", traffic.sent()).put("received", traffic.received());
  }

  /** Shows each warning once, although most of them reach all partners. */
  private void tell(String name, PartnerEvent event) {
    if (event.diagnostic().isWarning() && told.add(event.text())) {
      pipe.tell(name + ": " + event.text(), event.diagnostic());
    }
  }

  private TrainingPlan define(Coalition coalition, ClusterConfig broker, Overrides settings)
      throws IOException, InterruptedException {
    // Each of these is named, because the environment or the working directory may name a real log.
    ClusterOptions cluster =
        CommandLine.populateCommand(
            new ClusterOptions(),
            "--command-config=" + coalition.directory().resolve("cluster.properties"),
            "--bootstrap=" + broker.bootstrapServers(),
            "--registry=" + broker.registryUrl(),
            "--topic-prefix=" + broker.topicPrefix());
    return new RunStarter(
            cluster, Sizing.DEFAULT, Optional.of(coalition), RunStarter.Options.NONE, out, SILENT)
        .start(settings, _ -> false)
        .orElseThrow();
  }

  private String awaitWeights(String name) throws InterruptedException {
    try {
      weights = nodes.get(name).awaitParameters(RUN);
    } catch (SuspectModelException e) {
      suspicion = Optional.of(name + ": " + e.getMessage());
    } catch (UserError e) {
      throw UserError.failed(e, "%s: %s", name, e.getMessage());
    }
    return name;
  }

  /** A real operator would see these faults, and end the run. */
  private void check(Host host, TrainingPlan run) {
    host.checkHealth().forEach(out::println);
    if (host.services().log().state(run).isVoid()) {
      throw UserError.failed(
          "The run has ended, because too many sums in a row were out of range.");
    }
  }

  private void start(Callable<Object> job) {
    var _ = jobs.submit(job);
  }

  /** Waits for some jobs, but throws the first failure at once. */
  private void await(int count, Runnable eachSecond) throws InterruptedException {
    for (int left = count; left > 0; ) {
      Future<Object> done = jobs.poll(1, TimeUnit.SECONDS);
      if (done == null) {
        eachSecond.run();
        continue;
      }
      try {
        var _ = done.get();
        left--;
      } catch (ExecutionException e) {
        throw UserError.failed(e.getCause(), "%s", UserError.sentence(e.getCause()));
      }
    }
  }

  private void report(EventLog log, TrainingPlan run) throws IOException {
    BundleManifest bundle;
    try (KafkaEvidence evidence = new KafkaEvidence(log)) {
      bundle =
          new BundleWriter(evidence, "a simulation", CoppiceVersion.read())
              .write(run, directory.resolve("evidence"), _ -> {});
    }
    PruningSavings.summary(RunView.of(log, run)).ifPresent(out::println);
    Traffic traffic = nodes.get(names.getFirst()).traffic();
    out.printf(
        "The run is finished%s. One partner has sent %s, and received %s. The log has %s.%n",
        suspicion.isEmpty() ? " and verified" : "",
        Figures.bytes(traffic.sent()),
        Figures.bytes(traffic.received()),
        Figures.bytes(bundle.bytes()));
    pipe.send(withTraffic(ScriptReader.describe(run)));
    suspicion.ifPresentOrElse(pipe::holdBack, () -> pipe.sendWeights(RUN, weights));
  }
}
