package io.coppice.host;

import io.coppice.audit.RunVerifier;
import io.coppice.audit.Verification;
import io.coppice.audit.bundle.BundleEvidence;
import io.coppice.audit.bundle.BundleManifest;
import io.coppice.audit.bundle.BundleWriter;
import io.coppice.common.CoppiceVersion;
import io.coppice.common.PrivateDirectory;
import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.planner.Continuation;
import io.coppice.protocol.ledger.PartitionShards;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.RecordSource;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.run.view.RunView;
import io.coppice.schemas.RunArchived;
import io.coppice.schemas.Topic;
import io.coppice.service.ClusterOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.DoubleConsumer;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.common.TopicPartition;

/**
 * Moves one finished run from the log into a verified bundle. Kafka deletes only the start of a
 * partition, and runs share partitions. So a record goes when its run and the runs of all records
 * before it are archived.
 */
public final class RunArchiver {

  /**
   * What archiving has done.
   *
   * @param exported ids of the runs whose bundles were verified now
   * @param inTheWay ids of the runs that must be archived before more can be deleted
   */
  public record Result(List<String> exported, long deletedBytes, List<String> inTheWay) {}

  private final ClusterOptions cluster;
  private final EventLog log;
  private final Path archive;
  private final DoubleConsumer progress;
  private final Set<String> inTheWay = new TreeSet<>();
  private long bytes;

  /**
   * @param archive gets a directory for each run
   * @param progress of each export, from 0 to 1
   */
  public RunArchiver(ClusterOptions cluster, EventLog log, Path archive, DoubleConsumer progress) {
    this.cluster = cluster;
    this.log = log;
    this.archive = archive;
    this.progress = progress;
  }

  /**
   * Archives a run with its statistics. After a crash, the same call completes the work.
   *
   * @param endsSeries whether it may be the last of its series, which nobody can continue then
   * @throws UserError if the run is unfinished or still needed, or its bundle does not verify
   */
  public Result archive(TrainingPlan run, boolean endsSeries)
      throws IOException, InterruptedException {
    String runId = run.id();
    TrainingPlans.requireLaterRuns(log.catalogue(), run);
    List<RunView> all = RunView.of(log, TrainingPlans.all(log));
    RunView view =
        all.stream().filter(other -> other.run().id().equals(runId)).findAny().orElseThrow();
    if (view.finished().isEmpty()) {
      throw UserError.failed("Run %s is not finished; 'coppice run finish %1$s' ends it.", runId);
    }
    if (inUse(all).contains(runId)) {
      throw UserError.failed(
          "Partners need run %s for '--from last'; archive it when the next run is finished.",
          runId);
    }
    if (!endsSeries && !view.isArchived() && Continuation.needed(all).contains(runId)) {
      throw UserError.failed(
          "Run %s is the last of its series; add --end-series if nobody will continue it.", runId);
    }
    List<String> exported = new ArrayList<>();
    for (RunView one : all) {
      // An earlier version or the operator may have left an open bundle here.
      PrivateDirectory.close(archive.resolve(one.run().id()));
      boolean isPart = one.run().precedes(runId) && one.finished().isPresent();
      if ((isPart || one.run().equals(run)) && !Files.exists(receipt(one))) {
        export(one);
        exported.add(one.run().id());
      }
    }
    Set<String> inUse =
        inUse(RunView.of(log, TrainingPlans.all(log))); // a run may have started meanwhile
    Set<String> archived =
        all.stream()
            .filter(other -> Files.exists(receipt(other)) && !inUse.contains(other.run().id()))
            .map(other -> other.run().id())
            .collect(Collectors.toCollection(HashSet::new));
    // A refused run gets no bundle, so a stray shard of it would block its partition forever.
    log.states(log.runs()).stream()
        .filter(
            state ->
                state.isOver()
                    && state.closedRounds() == 0
                    && TrainingPlans.fault(state.run()).isPresent())
        .forEach(state -> archived.add(state.run().id()));
    delete(run, archived);
    long end = view.finished().get().getFinishedAt().toEpochMilli();
    List<String> earlier =
        log.runs().stream()
            .filter(other -> inTheWay.contains(other.id()) && other.since() < end)
            .map(other -> archivedWith(other.id(), all))
            .distinct()
            .toList();
    return new Result(exported, bytes, earlier);
  }

  /** Statistics are archived with their training run, so that is the run to name. */
  private static String archivedWith(String id, List<RunView> all) {
    List<TrainingPlan> runs = all.stream().map(RunView::run).toList();
    return runs.stream()
        .filter(run -> run.id().equals(id))
        .flatMap(run -> runs.stream().map(TrainingPlan::id).filter(run::precedes))
        .findFirst()
        .orElse(id);
  }

  /** The newest run with a model, and those that unfinished runs continue. */
  private static Set<String> inUse(List<RunView> all) {
    Set<String> ids = new HashSet<>();
    Continuation.newest(all).ifPresent(view -> ids.add(view.run().id()));
    all.stream()
        .filter(view -> view.finished().isEmpty())
        .forEach(view -> view.run().continuesFrom().ifPresent(from -> ids.add(from.getRun())));
    return ids;
  }

  /**
   * Exists if a run's bundle was verified, wherever that is now. The log says so, too, but agents
   * could forge that record.
   */
  private Path receipt(RunView run) {
    return archive.resolve(".receipts").resolve(run.run().id() + "." + run.seal());
  }

  /** Verifies the copy, not the log: soon it is the only evidence. */
  private void export(RunView view) throws IOException, InterruptedException {
    String id = view.run().id();
    Path bundle = archive.resolve(id);
    try (KafkaEvidence evidence = new KafkaEvidence(log)) {
      if (!Files.exists(bundle.resolve(BundleManifest.FILE))) {
        new BundleWriter(evidence, "the log", CoppiceVersion.read())
            .write(view.run(), bundle, progress);
      }
    }
    try (BundleEvidence copy = BundleEvidence.open(bundle)) {
      if (copy.manifest().ledger().filter(head -> !head.digest().equals(view.seal())).isPresent()) {
        throw UserError.failed(
            "%s has another seal than run %s, as after a restore: rename it, and try again.",
            bundle, id);
      }
      Verification result =
          new RunVerifier(copy, view.run(), RunVerifier.Options.all(), _ -> {}).verify();
      if (!result.holds()
          || !result.head().equals(view.seal())
          || !copy.checkFiles(_ -> {}).isEmpty()) {
        throw UserError.failed(
            "%s does not prove run %s, so nothing is deleted; 'coppice audit verify"
                + " --bundle %1$s' says why.",
            bundle, id);
      }
    }
    WholeFile.flushAll(bundle); // the operator may have copied it here
    log.tell(id, new RunArchived(view.seal()));
    PrivateDirectory.create(receipt(view).getParent());
    WholeFile.flush(Files.createFile(receipt(view)));
  }

  private void delete(TrainingPlan run, Set<String> archived) throws InterruptedException {
    Map<TopicPartition, RecordsToDelete> cuts = new HashMap<>();
    try (LogReader reader = log.reader()) {
      for (Topic topic : Topic.ARCHIVED) {
        int partitions = reader.partitions(topic);
        for (int p = 0; p < partitions; p++) {
          boolean isUsed = PartitionShards.in(run.id(), p, partitions).first() < run.mostShards();
          cuts.put(
              new TopicPartition(log.cluster().name(topic), p),
              RecordsToDelete.beforeOffset(firstKept(reader, topic, p, archived, isUsed)));
          reader.unfollow(topic);
        }
      }
    }
    cluster.ask(admin -> admin.deleteRecords(cuts).all().get());
  }

  /**
   * @param isUsed whether the run to archive may have records in this partition
   */
  private long firstKept(
      LogReader reader, Topic topic, int partition, Set<String> archived, boolean isUsed) {
    reader.followSince(List.of(topic), partition, RecordSource.START);
    while (!reader.hasReachedEnd()) {
      for (LogReader.Entry entry : reader.poll(RunControl.POLL)) {
        String run = String.valueOf(entry.key()).split("/", 2)[0];
        if (!archived.contains(run)) {
          if (isUsed) {
            inTheWay.add(run);
          }
          return entry.offset();
        }
        bytes += entry.bytes();
      }
    }
    return reader.position(topic, partition).orElseThrow();
  }
}
