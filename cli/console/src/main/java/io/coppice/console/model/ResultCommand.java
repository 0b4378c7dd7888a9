package io.coppice.console.model;

import io.coppice.audit.Lineage;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.audit.Violation;
import io.coppice.audit.bundle.BundleFormatException;
import io.coppice.audit.bundle.BundleWriter;
import io.coppice.common.CoppiceVersion;
import io.coppice.common.Diagnostic;
import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.console.common.ProgressLine;
import io.coppice.console.common.Subcommand;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.TrainedModel;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.models.ModelGate;
import io.coppice.partner.models.ModelGate.Verdict;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.run.RunModel;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.RunModels;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.run.view.PruningSavings;
import io.coppice.run.view.ResultChoice;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice result}. */
@Command(name = "result", mixinStandardHelpOptions = true, sortOptions = false)
public final class ResultCommand extends Subcommand {

  @Parameters(arity = "0..1", paramLabel = "RUN")
  private String runId;

  @Option(names = "--data", paramLabel = "PATH")
  private Path data;

  @Option(names = "--out", paramLabel = "DIR")
  private Path target;

  @Mixin private PrecisionOption precision;

  @ArgGroup(exclusive = true)
  private LogOption.Either log = new LogOption.Either();

  /**
   * @param origin why the first weights of the series remain unchecked, if they do
   * @param best the model of the round that the reported scores make the best
   */
  private record Verified(Verification run, Optional<String> origin, Optional<RunModel> best) {}

  @Override
  protected void execute() throws Exception {
    out.holdWarnings();
    try (OpenLog open = log.open()) {
      Optional<ModelGate> gate = log.gate(open.log());
      RunView view =
          gate.isPresent()
              ? gate.get().settled(finished(open), out::println)
              : finished(open).settled(open.log());
      TrainingPlan run = view.run();
      open.log().checkNotArchived(run);
      if (view.lastClosedRound() < 0) {
        throw UserError.failed(
            "Run %s has no model: it was finished before a round closed.", run.id());
      }
      if (data != null && !run.hasLayers()) {
        throw UserError.badInput(
            "Coppice has no layers for the network of run %s, so it cannot test it on --data.",
            run.id());
      }
      Optional<Dataset> own =
          Optional.ofNullable(data).map(_ -> UserError.reading("--data", () -> readData(run)));
      Path directory = Optional.ofNullable(target).orElse(Path.of(run.id()));
      if (Files.exists(directory)) {
        throw UserError.badInput(
            directory + " exists already: remove it, or choose another directory with --out.");
      }
      directory.toFile().deleteOnExit(); // only if it stays empty, as after Ctrl-C
      Path proof = directory.resolve("proof");
      Verified verified = verify(open, run, ResultChoice.of(view).round(), proof);
      if (!verified.run().head().equals(view.seal())) {
        throw UserError.failed(
            "Run %s is NOT verified: its ledger has changed between two reads.", run.id());
      }
      PrivacyGuarantee.bundleWarning(run, proof).ifPresent(out::println);
      view.validation().prove(verified.run().scores());
      Optional<RoundProgress> best = ResultChoice.of(view).best();
      String proved = "Run %s is verified. Its seal is %s.".formatted(run.id(), view.seal());
      out.println(verified.run().withJunk(proved));
      view.protection().ofModel().forEach(out::println);
      if (!run.algorithm().trainsNetwork()) {
        RunModels.newest(open.log(), run)
            .flatMap(last -> run.algorithm().outcome(run, last))
            .ifPresent(out::println);
        return;
      }
      int round = ResultChoice.of(view).round();
      Verdict verdict = gate.isPresent() ? gate.get().check(view, round) : Verdict.CLEAR;
      verdict.warnings().forEach(out::println);
      failed = verdict.holdsBack(); // so that no script installs the model
      if (!run.hasLayers()) {
        PruningSavings.summary(view).ifPresent(out::println);
        explainWeights(view, best, proof);
        out.printf(
            "To prove that the weights of coppice.save(model, \"trained.npz\") are from this run:%n  %s%n",
            audit(proof, verified, Path.of("trained.npz")));
        assess(view);
        return;
      }
      TrainedModel model =
          TrainedModels.of(open.log(), run, modelAfter(round, verified, open, run));
      Path file = directory.resolve("model.onnx");
      ModelCard card =
          precision
              .applyTo(ModelCard.of(model, open.log(), view))
              .verified("The whole run was recomputed from its signed updates.");
      verified.origin().ifPresent(text -> card.warn(Diagnostic.warning("unverified-start", text)));
      verdict.mark(card);
      Optional<String> score = own.map(samples -> card.scores().testOn(samples, false));
      if (own.isEmpty()) {
        PrecisionOption.testRounding(card, log.directory(), out);
      }
      Path page = card.write(file);
      out.printf(
          "%s: the best %smodel, %s, %s.%n",
          file,
          model.mask().density() < 1 ? "pruned " : "",
          model.round() < 0 ? "which the run began with" : "after round " + model.round(),
          view.size(model.mask().density()));
      card.scores().rounding().ifPresent(out::println);
      best.flatMap(RoundProgress::verdict)
          .ifPresent(
              test ->
                  out.printf(
                      "The run's test gave the exact model %s. That test score is as reported; the log cannot prove it.%n",
                      test.withBaseline()));
      out.println(card.needs());
      PrecisionOption.loadingCost(CompactModel.of(card.model())).ifPresent(out::println);
      view.validatedResult().ifPresent(out::println);
      if (model.round() < 0) {
        out.printf(
            "%s: the evidence for an auditor. It cannot prove this model, because the run did not train it.%n",
            proof);
      } else {
        out.printf(
            "%s: the evidence for an auditor, who confirms the seal with a partner, and checks the model with:%n  %s%n",
            proof, audit(proof, verified, file));
      }
      out.printf("%s: its model card.%n", page);
      run.algorithm().remarks(run, model).forEach(remark -> out.println(remark.text()));
      score.ifPresent(
          text -> out.printf("On %s: %s. This score stays on your machine.%n", data, text));
      card.scores().roundingLoss().ifPresent(out::println);
      PrecisionOption.overSizeLimit(card, file).ifPresent(out::println);
      card.scores().rareClasses().forEach(out::println);
      assess(view);
    }
  }

  private static String audit(Path proof, Verified verified, Path model) {
    return "%s audit verify --bundle %s --model %s --seal %s"
        .formatted(
            Shell.coppice(), Shell.quoted(proof), Shell.quoted(model), verified.run().head());
  }

  /**
   * Takes the audit's own model, because the operator could answer a second read differently. If
   * the proven scores make another round the best, all its sums are recomputed again.
   */
  private RunModel modelAfter(int round, Verified verified, OpenLog open, TrainingPlan run)
      throws InterruptedException {
    if (verified.best().filter(model -> model.round() == round).isPresent()) {
      return verified.best().get();
    }
    try (KafkaEvidence evidence = KafkaEvidence.live(open.log(), run)) {
      evidence.onProgress(err::println);
      Optional<String> seal = Optional.of(verified.run().head());
      return Lineage.replay(evidence, run, round, seal, Lineage.Updates.ALL, 1).model();
    } catch (Violation e) {
      throw notVerified(run, e);
    }
  }

  private static UserError notVerified(TrainingPlan run, Violation why) {
    return UserError.failed(
        why, "Run %s is NOT verified, so its model is not fetched: %s", run.id(), why.getMessage());
  }

  /** Has the last word. A useless model fails the command, so that no script installs it. */
  private void assess(RunView view) {
    ResultChoice choice = ResultChoice.of(view);
    choice.whyNotHighest().ifPresent(out::println);
    if (choice.isChosenByScore(choice.round())) {
      out.println(ResultChoice.CHOSEN_BY_SCORE);
    }
    if (view.run().decisions().contains(0)) {
      details()
          .println(
              "The network was pruned before it was trained. " + PruningSavings.ABOUT_ACCURACY);
    }
    Assessment assessment = Assessment.of(view);
    if (assessment.level() == Assessment.Level.USELESS) {
      throw UserError.failed("%s", assessment.text());
    }
    assessment.diagnostic().ifPresent(out::println);
  }

  /** Fails before the verification, which takes long. */
  private Dataset readData(TrainingPlan run) {
    Dataset own =
        Datasets.openToTest(
            data, Optional.empty(), run.window(), PrecisionOption.schemaOf(run.id()));
    run.preprocess(own);
    return own;
  }

  private static String verdict(Optional<RoundProgress> best) {
    return best.flatMap(RoundProgress::verdict)
        .map(verdict -> ", " + verdict.withBaseline())
        .orElse("");
  }

  /** Only PyTorch can compute such a network, so it also gives it the weights. */
  private void explainWeights(RunView view, Optional<RoundProgress> best, Path proof) {
    int round = ResultChoice.of(view).round();
    out.printf(
        "The %s model is that after round %d%s. %s has its weights, and everything that proves it."
            + " In Python:%n  coppice.open(\"%s\").load(model, %d)%n",
        best.isPresent() ? "best" : "last", round, verdict(best), proof, proof, round);
  }

  private RunView finished(OpenLog open) {
    List<TrainingPlan> candidates =
        TrainingPlans.toChooseFrom(open.log().catalogue(), Optional.ofNullable(runId)).stream()
            .filter(run -> runId == null ? !run.countsRawValues() : run.id().equals(runId))
            .toList();
    return RunView.of(open.log(), candidates).stream()
        .filter(view -> view.finished().isPresent())
        .reduce((older, newer) -> newer.lastClosedRound() < 0 ? older : newer)
        .orElseThrow(
            () ->
                UserError.failed(
                    runId == null
                        ? "No run is finished yet."
                        : "There is no finished run " + runId + "."));
  }

  /** Verifies the run, and keeps the proof. */
  private Verified verify(OpenLog open, TrainingPlan run, int bestRound, Path proof)
      throws InterruptedException, IOException {
    try (KafkaEvidence evidence = new KafkaEvidence(open.log());
        ProgressLine line = new ProgressLine(err, "verifying")) {
      evidence.onProgress(line::println);
      double rounds = run.lastRound() + 1.0;
      RunVerifier verifier =
          new RunVerifier(
              evidence,
              run,
              RunVerifier.Options.all(),
              verdict -> line.show((verdict.round() + 1) / rounds));
      AtomicReference<RunModel> best = new AtomicReference<>();
      verifier.onModel(
          model -> best.updateAndGet(before -> model.round() == bestRound ? model : before));
      Verification result = verifier.verify();
      if (!result.holds()) {
        throw notVerified(run, result.violation().orElseThrow());
      }
      Optional<String> origin = Lineage.uncheckedOrigin(evidence, run);
      new BundleWriter(evidence, "the log", CoppiceVersion.read()).write(run, proof, line::show);
      line.wipe();
      result.link().ifPresent(out::println);
      result.missingNoise().ifPresent(out::println);
      origin.ifPresent(out::println);
      return new Verified(result, origin, Optional.ofNullable(best.get()));
    } catch (Violation e) {
      throw notVerified(run, e);
    } catch (BundleFormatException e) {
      throw UserError.badInput(e, e.getMessage());
    }
  }
}
