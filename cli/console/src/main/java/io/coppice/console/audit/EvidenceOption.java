package io.coppice.console.audit;

import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.bundle.BundleFormatException;
import io.coppice.common.user.UserError;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.UnreadableLogException;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.KnownFeatures;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.service.ClusterOptions;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Option;

/** What an audit reads: a demo's directory, a running cluster, or an evidence bundle. */
final class EvidenceOption {

  @ArgGroup(exclusive = false)
  private LogOption.Directory directory;

  @ArgGroup(exclusive = false)
  private ClusterOptions cluster = new ClusterOptions();

  @ArgGroup(exclusive = false)
  private Bundle bundle;

  /** An evidence bundle. */
  static final class Bundle {
    @Option(names = "--bundle", paramLabel = "DIR", required = true)
    private Path dir;
  }

  /**
   * Open evidence.
   *
   * @param place where it is, for people
   */
  record Open(EvidenceSource source, String place, AutoCloseable owned) implements AutoCloseable {

    /**
     * Finds a run.
     *
     * @param runId null for the newest run, or the bundle's
     * @throws UserError if there is none
     */
    TrainingPlan run(String runId) {
      RunDefinition run =
          read(() -> source.find(Optional.ofNullable(runId)))
              .orElseThrow(
                  () ->
                      UserError.badInput(
                          runId == null
                              ? "There is no run in " + place + "."
                              : "There is no run " + runId + " in " + place + "."));
      if (owned instanceof OpenLog open) {
        open.log().checkNotArchived(run);
      }
      KnownFeatures.require(run);
      try {
        return TrainingPlan.of(run.definition(), run.since()); // verification names any other fault
      } catch (RuntimeException _) {
        return TrainingPlans.require(run);
      }
    }

    /** The ids of all runs, also of those that this version cannot read. */
    List<String> runIds() {
      return read(source::catalogue).ids();
    }

    private <T> T read(Supplier<T> definitions) {
      try {
        return definitions.get();
      } catch (UnreadableLogException e) {
        throw UserError.badInput(e, "In " + place + ", " + e.getMessage() + ".");
      }
    }

    /** The bundle; empty if the evidence is a log. */
    Optional<BundleEvidence> bundle() {
      return source instanceof BundleEvidence evidence ? Optional.of(evidence) : Optional.empty();
    }

    @Override
    public void close() throws Exception {
      source.close();
      owned.close();
    }
  }

  /**
   * Opens the evidence.
   *
   * @throws UserError if there is none
   */
  Open open() throws InterruptedException {
    if (bundle != null) {
      return openBundle(bundle.dir);
    }
    if (directory != null) {
      return openLog(LogOption.open(directory.dir), "the log in " + directory.dir);
    }
    return openLog(new OpenLog(cluster.open(), () -> {}), "the log at " + cluster.brokers());
  }

  private static Open openBundle(Path directory) {
    try {
      return new Open(BundleEvidence.open(directory), "the bundle " + directory, () -> {});
    } catch (BundleFormatException e) {
      throw UserError.badInput(e, "--bundle: " + e.getMessage());
    }
  }

  private static Open openLog(OpenLog log, String place) {
    return new Open(new KafkaEvidence(log.log()), place, log);
  }
}
