package io.coppice.audit;

import io.coppice.common.model.ParameterTensor;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.Checkpoints;
import io.coppice.run.model.InitialModel;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.Topic;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Reads the initial parameters of a run and checks them against its definition. */
final class InitialVerifier {

  private InitialVerifier() {}

  /**
   * All parameters, in layout order.
   *
   * @throws Violation if the definition names weights that are missing or changed
   */
  static float[] read(EvidenceSource source, TrainingPlan run) {
    if (run.definition().getModel() == null) {
      return InitialModel.ofSeed(run);
    }
    int partitions = source.partitions(Topic.MODELS);
    Checkpoints.Collector found = new Checkpoints.Collector();
    Map<Integer, LogRecord> records = new HashMap<>();
    source.forEach(
        run,
        Topic.MODELS,
        CheckpointShard.class,
        (record, shard) -> {
          CheckpointVerifier.check(record, shard, run, partitions);
          found.add(shard);
          records.putIfAbsent(shard.getShard(), record);
        });
    Optional<Checkpoints.Checkpoint> latest = found.latest();
    if (latest.isEmpty()) {
      throw Violation.missing(
          Topic.MODELS, 0, "The initial weights of run %s are missing or incomplete.", run.id());
    }
    float[] parameters = latest.get().values();
    Optional<ParameterTensor> changed = ImportedNetwork.changed(run, parameters);
    if (changed.isPresent()) {
      int shard = changed.get().offset() / run.definition().getShardValues();
      throw Violation.at(
          records.get(shard),
          "values",
          "The initial values of %s differ from those in the definition.",
          changed.get().name());
    }
    return parameters;
  }
}
