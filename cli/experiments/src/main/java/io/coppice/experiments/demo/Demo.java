package io.coppice.experiments.demo;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.Shell;
import io.coppice.common.user.ReportFile;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.experiments.federation.DiskSpace;
import io.coppice.experiments.federation.Federation;
import io.coppice.experiments.federation.Interruptible;
import io.coppice.experiments.federation.LocalData;
import io.coppice.experiments.federation.WarmStart;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.SettingsText;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.run.AgentData;
import io.coppice.run.Algorithm;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.MetricsSummary;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateWeights;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Trains with a whole federation in this process. The log in one directory is its only state, so a
 * killed demo resumes from it.
 *
 * @param given the run, as far as the user has described it
 * @param dataOptions what the agents train on
 * @param warmStart what the user has said about one
 * @param directory keeps the log
 * @param port where the user's tools read the log on 127.0.0.1; 0 for a free one
 * @param report file for the figures as JSON
 * @param details for lines that most users do not need
 * @param openLogFile called with the file for log lines, once the directory has been checked
 */
public record Demo(
    Overrides given,
    Purpose purpose,
    LocalData.Options dataOptions,
    WarmStart warmStart,
    Path directory,
    int port,
    Optional<Path> report,
    PrintWriter out,
    PrintWriter details,
    Consumer<Path> openLogFile) {

  private static final DateTimeFormatter RUN_ID =
      DateTimeFormatter.ofPattern("'demo-'yyyyMMdd-HHmmss");

  /**
   * Runs to the end of the training run, or resumes the one that has the same options.
   *
   * @return false if it was stopped before its end
   * @throws UserError if an option, the data or the directory cannot be used, or something failed
   *     on the way
   */
  public boolean run() throws InterruptedException {
    LocalData data = new LocalData(dataOptions, given, purpose);
    List<AgentData> shares = prepare(data);
    return Interruptible.run(
        () -> conclude(data, train(data, shares, true)),
        () -> say("%nStopped. The same command with --dir %s resumes the run.", directory));
  }

  /** Finds mistakes before a broker starts, and returns the data of each agent. */
  private List<AgentData> prepare(LocalData data) {
    Plan plan = data.plan();
    TrainingRun run = plan.definition();
    List<AgentData> shares = data.share(run);
    boolean isWarm = data.warmStarts(run, warmStart);
    report.ifPresent(ReportFile::checkWritable);
    Federation.checkPort(port);
    data.prepare("--dir", directory, openLogFile);
    DiskSpace.warning("--dir", directory, List.of(run)).ifPresent(out::println);
    data.notes(plan).stream()
        .filter(note -> WarmStart.keeps(note, isWarm))
        .forEach(this::tellAboutData);
    if (run.getTraining().getWeights() == UpdateWeights.EQUAL
        && !given.isPrivate()
        && !Algorithm.of(run).solvesHead()) {
      warnOfFewSamples(shares, run.getTraining().getBatchSize());
    }
    if (plan.statistics().isEmpty()) {
      plan.explain(details);
    }
    return shares;
  }

  /** The figures of a run, and those of its model on the test data. */
  private record Outcome(
      TrainingPlan run,
      ObjectNode json,
      Optional<MetricsSummary> verdict,
      Assessment assessment,
      boolean isOnlyModel) {}

  /** Follows the end of the federation, so that two brokers never run at the same time. */
  private void conclude(LocalData data, Outcome outcome) throws InterruptedException {
    if (outcome.run().hasDifferentialPrivacy() && outcome.verdict().isPresent()) {
      priceOfNoise(data, outcome.verdict().get())
          .ifPresent(plain -> outcome.json().set("withoutNoise", plain));
    }
    report.ifPresent(file -> ReportFile.write(file, outcome.json()));
    printCommands(outcome);
  }

  /**
   * @param isDetailed false if nobody sees more than the score
   */
  private Outcome train(LocalData data, List<AgentData> shares, boolean isDetailed)
      throws InterruptedException {
    try (Federation federation = Federation.start(directory, port, data.test(), out)) {
      return train(data, shares, isDetailed, federation);
    }
  }

  private void warnOfFewSamples(List<AgentData> shares, int batch) {
    IntSummaryStatistics few =
        shares.stream()
            .mapToInt(share -> share.train().size())
            .filter(size -> size < batch)
            .summaryStatistics();
    if (few.getCount() > 0) {
      out.println(
          Diagnostic.warning(
              "small-agents",
              "%d of %d agents have fewer samples than a batch of %d; the smallest has %d. Their"
                  + " updates count like all others; --set training.weights=samples changes that.",
              few.getCount(),
              shares.size(),
              batch,
              few.getMin()));
    }
  }

  private Outcome train(
      LocalData data, List<AgentData> shares, boolean isDetailed, Federation federation)
      throws InterruptedException {
    EventLog log = federation.log();
    Optional<String> known =
        given.runId().isPresent() ? given.runId() : federation.resumable(data, warmStart);
    String id = known.orElseGet(() -> LocalDateTime.now().format(RUN_ID));
    Optional<TrainingPlan> existing = TrainingPlans.find(log, Optional.of(id));
    Plan plan = data.plan();
    List<Diagnostic> told = data.notes(plan);
    federation.collectStatistics(data, shares, id, "--dir", out);
    if (plan.statistics().isPresent()) {
      plan = data.plan();
      plan.explain(details);
    }
    boolean isWarm = data.warmStarts(plan.definition(), warmStart);
    data.notes(plan).stream()
        .filter(note -> !told.contains(note) && WarmStart.keeps(note, isWarm))
        .forEach(this::tellAboutData);
    TrainingPlan defined =
        federation.define(
            plan,
            id,
            Optional.of(warmStart).filter(_ -> isWarm),
            data,
            directory + " holds",
            "--dir",
            out);
    say("%n%s run %s on %s.", existing.isPresent() ? "Resuming" : "Starting", defined.id(), data);
    SettingsText.summary(defined, plan.pruningHint()).forEach(out::println);

    if (isDetailed) {
      describePrivacy(defined, data, shares);
      details.println(EmbeddedCluster.howToRead(directory));
      say("Watch it in a browser: %s#/run/%s%n", federation.page(), defined.id());
    }
    try (RunView view = new RunView(log, defined)) {
      federation.train(view, shares, data.link(), out);
      TrainedModel model = TrainedModels.of(log, defined, TrainedModels.best(log, view));
      Summary summary = Summary.of(view, model);
      summary.print(view, out, details);
      ObjectNode json = summary.json(view, data.toString());
      ModelCard card = ModelCard.of(model, log, view).rounded();
      defined.algorithm().remarks(defined, model).forEach(remark -> out.println(remark.text()));
      card.scores().rareClasses().forEach(out::println);
      verify(log, defined);
      keepModel(tested(log, view, card, data.test()), json);
      List<String> models =
          TrainingPlans.all(log).stream()
              .filter(run -> !run.countsRawValues())
              .map(TrainingPlan::id)
              .toList();
      if (isDetailed && !data.trainBySite().isEmpty()) {
        say("%nEach site adapts the model to its data, and trains alone for comparison ...");
        Path kept =
            models.indexOf(id) == 0
                ? directory.resolve("sites")
                : modelFile(directory, id).resolveSibling("sites");
        SiteTable sites = new SiteTable(log, view, data, kept);
        sites.print(out);
        json.set("sites", sites.json());
      }

      return new Outcome(
          defined, json, Summary.verdict(view), Assessment.of(view), models.size() == 1);
    }
  }

  private void tellAboutData(Diagnostic note) {
    (note.isWarning() ? out : details).println(note);
  }

  private void describePrivacy(TrainingPlan run, LocalData data, List<AgentData> shares) {
    if (!run.isPrivate()) {
      say(
          "Readers of the log can see every agent's update. --privacy hides them, and --epsilon 8"
              + " adds differential privacy.");
    } else if (run.hasDifferentialPrivacy()) {
      PrivacyGuarantee.of(run, List::of).promise().forEach(out::println);
      say("%s", data.aboutRecords());
    } else {
      say(
          "%s%s",
          PrivacyGuarantee.withoutNoise(run),
          run.algorithm().solvesHead() ? "" : " --epsilon 8 adds it.");
      int unused = shares.stream().mapToInt(share -> unusedSamples(run, share)).sum();
      if (unused > 0) {
        out.println(
            Diagnostic.warning(
                "rare-samples-hidden",
                "The agents leave out %s, because a private run hides classes and values that"
                    + " fewer than five people at a site share.",
                Figures.count(unused, "sample")));
      }
    }
  }

  /** The samples that neither train nor validate. */
  private static int unusedSamples(TrainingPlan run, AgentData own) {
    AgentData used = own.preprocess(run);
    int validating = run.holdsOut() ? used.holdOut().map(Dataset::size).orElse(0) : 0;
    return own.train().size() - used.train().size() - validating;
  }

  /** Repeats the demo without noise, compares the two models, and returns that run's figures. */
  private Optional<ObjectNode> priceOfNoise(LocalData read, MetricsSummary noisy)
      throws InterruptedException {
    say("%nTraining again without noise, for comparison ...");
    Demo plain =
        new Demo(
            given.withoutNoise(),
            purpose,
            dataOptions,
            warmStart,
            directory.resolve("without-noise"),
            0,
            Optional.empty(),
            new PrintWriter(Writer.nullWriter()),
            new PrintWriter(Writer.nullWriter()),
            _ -> {});
    try {
      LocalData data = read.withoutNoise(purpose);
      Outcome outcome = plain.train(data, plain.prepare(data), report.isPresent());
      say("  with noise:     %s", noisy.comparableFigures());
      outcome.verdict().ifPresent(it -> say("  without noise:  %s", it.comparableFigures()));
      return Optional.of(outcome.json());
    } catch (UserError e) {
      say("These settings and data allow no run without noise: %s", e.getMessage());
      return Optional.empty();
    }
  }

  /** Where a demo keeps its packed model, with what only its data can tell. */
  public static Path modelFile(Path directory, String run) {
    return directory.resolve("models").resolve(run).resolve("model.onnx");
  }

  private ModelCard tested(EventLog log, RunView view, ModelCard card, Dataset test) {
    if (!card.hasSolvedHead()) {
      card.scores().testRounding(test);
      return card;
    }
    try {
      card.scores().testOn(test, true);
      return RunModels.sum(card.model().round(), log, view.run())
          .map(sum -> card.knowing(view.run(), sum, test, true))
          .orElse(card);
    } catch (IllegalArgumentException e) {
      out.println(
          Diagnostic.warning(
              "no-novelty-detector", "The model cannot answer 'unknown': %s", e.getMessage()));
      return card;
    }
  }

  private void keepModel(ModelCard card, ObjectNode json) {
    Path file = modelFile(directory, card.model().run());
    try {
      out.println(card.needs());
      card.scores().rounding().ifPresent(out::println);
      card.scores().roundingLoss().ifPresent(out::println);
      Files.createDirectories(file.getParent());
      card.write(file);
      json.put("onnxBytes", Files.size(file))
          .set("multiplications", card.json().get("multiplications"));
    } catch (IllegalArgumentException e) {
      out.println(
          Diagnostic.warning(
              "no-compact-model", "The model has no compact ONNX file: %s", e.getMessage()));
    } catch (IOException e) {
      throw UserError.failed(e, "%s cannot be written: %s", file, e.getMessage());
    }
  }

  private void verify(EventLog log, TrainingPlan run) throws InterruptedException {
    try (KafkaEvidence evidence = new KafkaEvidence(log)) {
      Verification result =
          new RunVerifier(evidence, run, RunVerifier.Options.all(), _ -> {}).verify();
      Failures.throwIf(
          result.violation(),
          fault -> UserError.failed("The run is NOT verified: " + fault.getMessage()));
      say(
          "Verified: %s in the log give exactly this model, bit for bit.",
          Figures.count(result.updates(), "update"));
    }
  }

  private void say(String line, Object... values) {
    out.printf(line + "%n", values);
    out.flush();
  }

  private void printCommands(Outcome outcome) {
    TrainingPlan run = outcome.run();
    Assessment assessment = outcome.assessment();
    String name = outcome.isOnlyModel() ? "" : run.id() + " ";
    String coppice = Shell.coppice();
    String dir = Shell.quoted(directory);
    say("%nThe log is in %s (%s). Next:", directory, Figures.bytes(DiskSpace.used(directory)));
    if (assessment.level() != Assessment.Level.USELESS) {
      say("  %s predict %s--dir %s --data NEW-DATA", coppice, name, dir);
      say("  %s model export %s--dir %s --out model.onnx", coppice, name, dir);
    }
    say("  %s page --dir %s", coppice, dir);
    say("  %s tail rounds --dir %s", coppice, dir);
    say("  %s audit verify %s --dir %s", coppice, run.id(), dir);
    assessment.print(out);
  }
}
