package io.coppice.benchmarks;

import io.coppice.aggregator.AggregatorConfig;
import io.coppice.aggregator.AggregatorService;
import io.coppice.common.encoding.Encoding;
import io.coppice.common.model.Mask;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.UpdateShape;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.protocol.privacy.Blinder;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.protocol.privacy.Unblinder;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.MaskRecords;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.Basis;
import io.coppice.schemas.Blinding;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.KeeperAccepted;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/** Plays all agents and keepers of a run. Their updates are signed, but nobody has trained them. */
final class GeneratedRun implements AutoCloseable {

  private final KeyPair key;
  private final Map<String, RunKeys> keepers = new HashMap<>();
  private final Map<String, KeeperKeys> published = new HashMap<>();
  private final Map<String, Blinding> blindings = new HashMap<>();
  private final LogSerdes serdes;
  private final TrainingPlan run;
  private final TransactionalWriter writer;
  private final Basis basis;
  private final List<String> agents;
  private final Set<String> real;

  /** Of a real agent. Only it knows the model, so the others copy its digests for the keepers. */
  private Optional<UpdateSubmitted> example = Optional.empty();

  private int missingAggregates;
  private int round = -1;

  /** Defines the run, and lets everybody join. */
  GeneratedRun(EventLog log, String id, Overrides given) throws InterruptedException {
    this(log, id, given, Signatures.newKeyPair(), Set.of());
  }

  /**
   * @param key of all agents and keepers
   * @param real those that the caller starts, and that are not played here
   */
  GeneratedRun(EventLog log, String id, Overrides given, KeyPair key, Set<String> real)
      throws InterruptedException {
    this.key = key;
    this.real = real;
    serdes = log.serdes();
    run = define(log, id, given.isPrivate() ? LocalPartners.join(given, _ -> key) : given);
    basis = basis(run);
    int count = run.definition().getParticipation().getExpectedAgents();
    agents =
        IntStream.range(0, count)
            .mapToObj(a -> LocalPartners.agentId(a, count))
            .filter(agent -> !real.contains(agent))
            .toList();
    writer = log.writer(id, id, Duration.ofMinutes(10));
    writer.begin();
    ByteBuffer publicKey = Signatures.encode(key.getPublic());
    agents.forEach(agent -> writer.sendJoin(serdes, agent, publicKey, _ -> {}));
    for (String keeper : run.keepers().stream().filter(name -> !real.contains(name)).toList()) {
      keepers.put(keeper, RunKeys.create());
      published.put(keeper, keepers.get(keeper).publish(run, keeper, key.getPrivate()));
      writer.sendJoin(
          serdes, keeper, publicKey, joined -> joined.setKeeperKeys(published.get(keeper)));
    }
    writer.commit();
  }

  /** Whether the last round has all its aggregates, and the next one is open. */
  boolean awaitsUpdates() {
    return missingAggregates == 0 && basis.getFirstRound() > round;
  }

  /** Writes all updates of the open round. They stay invisible until {@link #commit}. */
  void write() {
    round++;
    missingAggregates = run.shards(ShardKind.DELTA).count(run.layout().size());
    float[] delta = run.initialParameters();
    Map<Integer, ByteBuffer> shards = new HashMap<>();
    Encoding encoding = LogTensors.encoding(run.encoding(ShardKind.DELTA));
    writer.begin();
    for (String agent : agents) {
      UpdateSubmitted submission = submission(run, round, agent);
      submission.setBasis(example.map(UpdateSubmitted::getBasis).orElse(basis));
      if (run.isPrivate()) {
        Blinder blinder = new Blinder(run, published, round, agent);
        ByteBuffer start =
            example
                .map(join -> join.getBlinding().getStart())
                .orElse(ByteBuffer.allocate(ContentDigest.BYTES));
        submission.setBlinding(new Blinding(start, blinder.encapsulations()));
        blindings.put(agent, submission.getBlinding());
        send(
            submission,
            (kind, shard, from, count) -> blinder.blind(kind, shard, delta, from, count));
      } else {
        send(
            submission,
            (_, shard, from, count) ->
                shards.computeIfAbsent(shard, _ -> encoding.encode(delta, from, count)));
      }
    }
    writer.flush();
  }

  void commit() {
    writer.commit();
  }

  /** Takes a record of a ledger, {@code aggregates} or {@code submissions}, of any run. */
  void read(LogReader.Entry entry) {
    if (!LogKeys.isOfRun(entry.key(), run.id())) {
      return;
    }
    follow(entry);
    if (entry.topic() == Topic.AGGREGATES) {
      missingAggregates--;
    } else if (entry.topic() == Topic.SUBMISSIONS) {
      UpdateSubmitted update = serdes.submissions.deserialize("", entry.value());
      if (real.contains(update.getAgentId()) && update.getBlinding() != null) {
        example = Optional.of(update);
        blindings.put(update.getAgentId(), update.getBlinding());
      }
    } else {
      switch (serdes.rounds.deserialize("", entry.value()).getEvent()) {
        case ContributorsNamed named -> unblind(ContentDigest.of(run.id(), named));
        case KeeperAccepted joined -> published.put(joined.getKeeper(), joined.getKeys());
        default -> {}
      }
    }
  }

  private void unblind(ByteBuffer list) {
    writer.begin();
    for (String keeper : keepers.keySet()) {
      var unblinder =
          new Unblinder(run, round, keeper, keepers.get(keeper), published.get(keeper), list);
      int own = run.keepers().indexOf(keeper);
      blindings.forEach(
          (agent, blinding) -> unblinder.add(agent, blinding.getEncapsulations().get(own)));
      UpdateSubmitted submission = submission(run, round, keeper);
      submission.setUnblinds(list);
      send(submission, (kind, shard, _, count) -> unblinder.part(kind, shard, count));
    }
    writer.commit();
  }

  private void send(UpdateSubmitted submission, UpdateRecords.Encoder encoder) {
    UpdateShape shape = new UpdateShape(run.shards(ShardKind.DELTA), run.layout().size(), 0);
    UpdateRecords.of(run, shape, submission, encoder, key.getPrivate()).send(writer, serdes);
  }

  @Override
  public void close() {
    writer.close();
  }

  static AggregatorService startAggregator(EventLog log, Sizing sizing, Path directory) {
    AggregatorConfig config =
        AggregatorConfig.of(log.cluster(), directory.resolve("streams"), Optional.empty());
    var aggregator = new AggregatorService(config, sizing, log.serdes(), new SimpleMeterRegistry());
    aggregator.start();
    return aggregator;
  }

  /** The settings of a dense, open run whose rounds wait for all agents. */
  static Overrides settings(int agents, String... more) {
    Overrides given =
        new Overrides().set("agents.deadline=1h").set("pruning.policy=none").set("privacy=false");
    given.set("agents.expected=" + agents).set("agents.quorum=" + agents);
    List.of(more).forEach(given::set);
    return given;
  }

  /** Defines a run as an operator would, and publishes its mask. */
  private static TrainingPlan define(EventLog log, String id, Overrides given)
      throws InterruptedException {
    TrainingPlan run =
        TrainingPlans.define(log, RunPlanner.plan(given, Facts.of(Purpose.OPERATOR)).named(id));
    try (TransactionalWriter writer = log.writer("mask", run.id())) {
      writer.begin();
      writer.sendByRun(Topic.MASKS, log.serdes().masks, run.id(), fullMask(run));
      writer.commit();
    }
    return run;
  }

  private static MaskPublished fullMask(TrainingPlan run) {
    MaskPublished mask = MaskRecords.of(run, 0, 0, MaskOrigin.INITIAL, Mask.full(run.layout()));
    mask.setDigest(ContentDigest.of(mask));
    return mask;
  }

  private static UpdateSubmitted submission(TrainingPlan run, int round, String agent) {
    long weight = run.isPrivate() && !run.keepers().contains(agent) ? run.samplesPerRound() : 1;
    return UpdateRecords.statement(run, round, agent).setMaskVersion(0).setWeight(weight).build();
  }

  /** The basis of updates before any round is open. */
  private static Basis basis(TrainingPlan run) {
    ByteBuffer none = ByteBuffer.allocate(0);
    return new Basis(
        ContentDigest.of(run.definition()), none, fullMask(run).getDigest(), none, -1, none);
  }

  /** Moves the basis to the round that is open after an entry. A rejection ends the benchmark. */
  private void follow(LogReader.Entry entry) {
    if (entry.topic() == Topic.ROUNDS || entry.topic() == Topic.ROSTERS) {
      switch (serdes.rounds.deserialize("", entry.value()).getEvent()) {
        case UpdateRejected rejected -> throw new IllegalStateException(rejected.getDetail());
        case Object _ when entry.topic() == Topic.ROSTERS -> {} // rounds has a copy
        case RoundClosed closed -> basis.setClosed(closed.getDigest());
        case RoundOpened opened -> basis.setFirstRound(opened.getRound());
        default -> {}
      }
    }
  }
}
