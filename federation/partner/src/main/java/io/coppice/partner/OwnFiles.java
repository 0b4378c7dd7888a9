package io.coppice.partner;

import io.coppice.common.Diagnostic;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.PartnerData;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PreprocessingConsent;
import io.coppice.data.table.checks.MappingAdvice;
import io.coppice.data.table.schema.ExpectedSchema;
import io.coppice.partner.models.LabelCheck;
import io.coppice.partner.models.ModelCollector;
import io.coppice.partner.models.Provenance;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.AgentData;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.PrivacyGuarantee;
import io.coppice.run.view.RunView;
import io.coppice.service.PeriodicTasks;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Supplies the agent (the partner's training client) with the owner's data files, and reloads them
 * when they change. Before a run uses them, it tells the owner what the run does, and warns about
 * suspicious labels.
 */
final class OwnFiles implements PartnerData {

  private final LocalSetup setup;
  private final PartnerHome home;
  private final OwnerMessages owner;
  private final LocalDataSource data;
  private final EventLog log;
  private final Consumer<List<String>> rejoin;
  private final ModelCollector baseline;

  /** Identifies the messages shown since the data last changed, so that none is repeated. */
  private final Set<Object> told = ConcurrentHashMap.newKeySet();

  /**
   * Creates the supplier for the data in {@code setup}.
   *
   * @param rejoin restarts the agent's unfinished runs after the data have changed. It receives the
   *     ids of the runs to skip, because they already have the new data
   */
  OwnFiles(LocalSetup setup, EventLog log, Consumer<List<String>> rejoin) {
    this.setup = setup;
    this.log = log;
    this.rejoin = rejoin;
    home = setup.home();
    owner = setup.owner();
    data = setup.data().orElseThrow();
    baseline = new ModelCollector(home, log, setup.device(), data, owner);
    baseline.onNewSamples();
  }

  void watch(PeriodicTasks tasks, Rest rest, BooleanSupplier isWithdrawn) {
    tasks.every(data.interval(), () -> takeNewData(rest, isWithdrawn));
    tasks.every(Duration.ofSeconds(1), rest.before(() -> compute(isWithdrawn)));
  }

  void onRuns(Set<String> found, Set<String> open) {
    baseline.onRuns(found, open);
  }

  private void compute(BooleanSupplier isWithdrawn) {
    if (!isWithdrawn.getAsBoolean()) {
      baseline.computeNext();
    }
  }

  private void takeNewData(Rest rest, BooleanSupplier isWithdrawn) {
    if (isWithdrawn.getAsBoolean() || home.hasWithdrawn()) {
      home.deletePulledRows(); // an export may have finished after consent was withdrawn
      data.forget();
      baseline.onNewSamples();
      return;
    }
    try {
      boolean isRenewed = setup.export().isPresent() && setup.export().get().renewIfDue(data);
      if (isRenewed || data.refresh()) {
        onNewData(List.of());
        rest.wake();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void onNewData(List<String> upToDate) {
    told.clear();
    rejoin.accept(upToDate);
    baseline.onNewSamples();
  }

  private void sayOnce(Object subject, Diagnostic line) {
    if (told.add(subject)) {
      owner.accept(line);
    }
  }

  @Override
  public Optional<ExpectedSchema> schemaFor(TrainingPlan run) throws InterruptedException {
    if (setup.consent().state().isWithdrawn()) {
      return Optional.empty(); // the run is refused, so it must not cause the data to be read
    }
    if (data.refreshForRun()) { // the next periodic check may be minutes away
      onNewData(List.of(run.id()));
    }
    MappingAdvice.onUnknownClasses(data.newest(), run.dataSpec())
        .ifPresent(
            advice ->
                sayOnce(
                    advice,
                    Diagnostic.warning("unmapped-classes", "Run " + run.id() + ": " + advice)));
    return Optional.of(data.schema());
  }

  @Override
  public boolean hasNewPeople() {
    return data.chooser().hasNewPeople();
  }

  @Override
  public int cohort() {
    return data.chooser().cohort();
  }

  @Override
  public AgentData samplesFor(TrainingPlan run) throws InterruptedException {
    sayOnce(run.digest(), Diagnostic.info(announcement(run) + " " + data.aboutAge()));
    owner.detail("Its preprocessing is in " + home.file(PreprocessingConsent.file(run)) + ".");
    if (run.hasDifferentialPrivacy()) {
      owner.detail(
          String.join(" ", PrivacyGuarantee.of(run, () -> TrainingPlans.all(log)).promise()));
      // Verify the initial weights now, because the run that produced them may be archived as soon
      // as this one ends.
      new Provenance(home, log)
          .doubt(run)
          .filter(_ -> run.algorithm().trainsNetwork())
          .map(
              why ->
                  Diagnostic.warning(
                      "unverified-origin",
                      "The model of " + run.id() + " will not become your current model: " + why))
          .ifPresent(line -> sayOnce(line, line));
    }
    run.continuesFrom()
        .flatMap(from -> TrainingPlans.find(log, Optional.of(from.getRun())))
        .flatMap(earlier -> LabelCheck.doubt(log, RunView.of(log, earlier), run, data.newest()))
        .ifPresent(line -> sayOnce(line.isWarning() ? line.code() : line, line));
    return data.chooser().samplesFor(run);
  }

  /** Describes a run in one line, which may be all that the owner sees before it starts. */
  private static String announcement(TrainingPlan run) {
    String privacy =
        run.hasDifferentialPrivacy()
            ? "with differential privacy (epsilon %s)"
                .formatted(
                    GaussianAccountant.epsilonText(GaussianAccountant.muSquared(run.definition())))
            : "without differential privacy";
    if (run.preparesNoiselessTraining()) {
      privacy += ", for a training without it";
    }
    return "Joining run %s, which %s your data, %s."
        .formatted(
            run.id(), run.countsRawValues() ? "collects statistics of" : "trains on", privacy);
  }
}
