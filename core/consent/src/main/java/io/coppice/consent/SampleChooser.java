package io.coppice.consent;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataKind;
import io.coppice.data.Dataset;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.partition.ValidationSplit;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.checks.LabelLeaks;
import io.coppice.data.table.checks.SchemaSkew;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.run.AgentData;
import io.coppice.run.Disclosure;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DisclosureLimits;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Chooses which samples of a {@link LocalDataSource} a run may use, and tells the owner about them.
 * It holds back samples that a comparison with earlier runs could reveal.
 */
/*
 * All choices hold the source's monitor. So no reload replaces the data during a choice, and two
 * runs never update the histories of the DifferencingGuard at once.
 */
public final class SampleChooser implements PartnerData {

  private static final int MIN = DisclosureLimits.MIN_SAMPLES;

  private final LocalDataSource source;
  private final PartnerHome home;
  private final Notifier say;

  /**
   * The messages shown to the owner since the data were last read, so that later runs do not repeat
   * them.
   */
  private final Set<Diagnostic> told = new HashSet<>();

  /**
   * Whether the owner must confirm the kind of its data, and {@code people: none} in data.yaml (the
   * rows describe no people).
   */
  private final boolean asksOwner;

  SampleChooser(LocalDataSource source, PartnerHome home, boolean asksOwner, Notifier say) {
    this.source = source;
    this.home = home;
    this.asksOwner = asksOwner;
    this.say = say;
  }

  /** Lets the next run repeat its messages. The caller holds the source's monitor. */
  void onNewData() {
    told.clear();
  }

  @Override
  public Optional<ExpectedSchema> schemaFor(TrainingPlan run) throws InterruptedException {
    source.refreshForRun();
    return Optional.of(source.schema());
  }

  @Override
  public boolean hasNewPeople() {
    synchronized (source) {
      Dataset data = source.newest();
      return new DifferencingGuard(home, data).used(labelled(data), false).people() >= MIN;
    }
  }

  @Override
  public int cohort() {
    synchronized (source) {
      Dataset data = source.newest();
      return new DifferencingGuard(home, data).cohortNumber(labelled(data));
    }
  }

  /**
   * Returns the newest data for a run. Runs with differential privacy skip the {@link
   * DifferencingGuard}. Otherwise one new person could release 49 held-back people, which would
   * exceed the sensitivity that the noise is calibrated for.
   */
  @Override
  public AgentData samplesFor(TrainingPlan run) {
    synchronized (source) {
      AgentData data = source.newestForRun();
      List<String> units = SchemaSkew.units(run.dataSpec());
      if (!units.isEmpty()) {
        about(run).info("It expects " + String.join(", ", units) + ".");
      }
      SchemaSkew.unknownWords(data.train(), run.dataSpec()).forEach(about(run));
      if (run.algorithm().trainsNetwork()) {
        tellLeaks(run, data.train());
      }
      boolean hasNoise = run.hasDifferentialPrivacy();
      checkUsable(run, data.train());
      Optional<AgentData.Split> split =
          run.holdsOut() ? Optional.of(split(run, data.train())) : Optional.empty();
      return new AgentData(
          data.train(),
          data.holdOut(),
          fitted ->
              hasNoise
                  ? describe(run, data.train(), fitted)
                  : choose(run, data.train(), fitted, split),
          split);
    }
  }

  private void checkUsable(TrainingPlan run, Dataset data) {
    if (asksOwner && !home.covers(data.kind())) {
      throw new DataFormatException(
          "Your consent was for another kind of data. To extend it, run 'coppice join' in a terminal.");
    }
    if (asksOwner
        && (!run.hasDifferentialPrivacy() || run.preparesNoiselessTraining())
        && !data.grouping().noPeopleClaim().map(home::hasConfirmed).orElse(true)) {
      throw new DataFormatException(
          "data.yaml says 'people: none', which needs your consent. To give it, run 'coppice join' in a terminal.");
    }
  }

  private AgentData.Split split(TrainingPlan run, Dataset data) {
    ValidationSplit rule = SplitStore.ruleFor(run, home, data);
    if (!rule.recognises(data)) {
      about(run)
          .warning(
              "held-out-rows-lost",
              "Your table has lost one of the columns in %s, so its held-out rows cannot be recognised, and nothing is validated. Delete that file before you begin a new series.",
              home.file(PartnerFiles.SPLIT));
    }
    BitSet heldOut = rule.heldOut(data);
    return new AgentData.Split(
        heldOut,
        fitted ->
            chooseValidation(run, data, data.where(i -> heldOut.get(data.position(i))), fitted));
  }

  /**
   * Chooses the validation samples. Their metrics are published separately, so they need their own
   * guard against differencing attacks.
   */
  private Dataset chooseValidation(
      TrainingPlan run, Dataset data, Dataset heldOut, Dataset fitted) {
    synchronized (source) {
      DifferencingGuard all = DifferencingGuard.ofHeldOut(home, data, heldOut);
      DifferencingGuard ofRuns = DifferencingGuard.ofValidated(home, data, heldOut);
      Dataset cohort = all.choose(labelled(heldOut));
      Dataset chosen = ofRuns.choose(all.within(fitted, cohort));
      if (AgentData.mayValidate(chosen)) {
        all.remember(cohort);
        ofRuns.remember(chosen);
        about(run)
            .info(
                "%,d of your samples are held out to validate the model, and never train it.",
                fitted.size());
      } else {
        about(run)
            .info(
                "Fewer than %d of your people can validate the model, so the run has no validation scores.%s",
                MIN,
                chosen.size() < fitted.size()
                    ? " Some held-out rows have changed, and others are held back with them."
                    : "");
      }
      return chosen;
    }
  }

  /**
   * Checks for target leakage again if the run has another label than the one checked at reading.
   */
  private void tellLeaks(TrainingPlan run, Dataset data) {
    Optional<String> checked = TableSamples.of(data).flatMap(TableSamples::label);
    if (!checked.equals(run.dataSpec().label())) {
      LabelLeaks.in(data, run.dataSpec()).forEach(about(run));
    }
  }

  private Dataset describe(TrainingPlan run, Dataset data, Dataset fitted) {
    synchronized (source) {
      if (!run.preparesNoiselessTraining()) {
        about(run).info(fitted.aboutRecords());
      }
      news(data, fitted).forEach(about(run));
      return fitted;
    }
  }

  private Dataset choose(
      TrainingPlan run, Dataset data, Dataset fitted, Optional<AgentData.Split> split) {
    synchronized (source) {
      // First compare all labelled rows with earlier runs, whichever classes this run uses.
      // Otherwise the operator could add a class, so that one new person looks like many.
      DifferencingGuard all = new DifferencingGuard(home, data);
      Dataset cohort = all.choose(labelled(data));
      List<DifferencingGuard> ofRun = guards(run, data);
      Optional<DifferencingGuard> ofTraining =
          split.map(rows -> DifferencingGuard.ofTraining(home, data, rows.training(data)));
      Dataset training =
          ofTraining.map(guard -> guard.choose(split.get().training(cohort))).orElse(cohort);
      Dataset chosen = DifferencingGuard.choose(ofRun, all.within(fitted, training));

      if (data.personColumn().isPresent() && data.people() < MIN) {
        about(run)
            .warning(
                "too-few-people",
                "You have %d people, but a run without noise needs %d.%s",
                data.people(),
                MIN,
                data.aboutPeople());
      }
      tellWaiting("Run " + run.id(), chosen, fitted, say);
      if (mayTrain(run, data, chosen)) {
        all.remember(cohort); // record the samples only if the agent will train on them
        ofTraining.ifPresent(guard -> guard.remember(training));
        ofRun.forEach(guard -> guard.remember(chosen));
      }
      return chosen;
    }
  }

  private List<DifferencingGuard> guards(TrainingPlan run, Dataset data) {
    List<DifferencingGuard> guards = new ArrayList<>();
    if (run.algorithm().disclosure() == Disclosure.SUMS_BY_CLASS) {
      guards.addAll(DifferencingGuard.byClass(home, labelled(data)));
    }
    guards.add(new DifferencingGuard(home, data, run.dataSpec()));
    return guards;
  }

  private boolean mayTrain(TrainingPlan run, Dataset data, Dataset chosen) {
    Dataset used = RareValueSuppression.protect(chosen);
    news(data, used).forEach(about(run));
    return RareValueSuppression.people(chosen) >= MIN
        && DisclosureLimits.scalingFault(used, run.definition()).isEmpty();
  }

  static Dataset labelled(Dataset data) {
    return data.hasClasses() ? data.labelled() : data;
  }

  static void tellWaiting(String run, Dataset chosen, Dataset all, Notifier say) {
    if (chosen.size() < all.size()) {
      say.info(
          "%s uses %d of your %d samples. The rest are held back until at least %d %s change at once%s, because comparing sums could otherwise reveal one of them.",
          run,
          chosen.size(),
          all.size(),
          MIN,
          RareValueSuppression.counted(all),
          all.kind() == DataKind.IMAGES
              ? " (five per class, if only the last layer is trained)"
              : "");
    }
  }

  /** Returns the notes that a run's preprocessing has added to those from reading the files. */
  private static Stream<Diagnostic> news(Dataset read, Dataset used) {
    return used.notes().stream()
        .filter(note -> !read.notes().contains(note) && !SchemaSkew.isSummary(note));
  }

  /**
   * Returns a notifier that adds the run's id to each message, and skips messages that were already
   * shown.
   */
  private Notifier about(TrainingPlan run) {
    return note -> {
      if (told.add(note)) {
        say.accept(note.about("Run " + run.id()));
      }
    };
  }
}
