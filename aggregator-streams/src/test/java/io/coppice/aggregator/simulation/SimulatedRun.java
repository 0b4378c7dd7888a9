package io.coppice.aggregator.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.AggregatorDriver;
import io.coppice.common.aggregation.IntegerSum;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterLayout;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.Agent;
import io.coppice.protocol.ledger.AgentDuty;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordCursor;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.protocol.privacy.FixedPoint;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.protocol.privacy.StartModel;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.LogData;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldDetail;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.InitialModel;
import io.coppice.run.model.ModelFold;
import io.coppice.run.policy.Decider;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.PruningDecision;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.Architecture;
import io.coppice.schemas.Basis;
import io.coppice.schemas.Blinding;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.spec.NamedParameterSpec;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Everybody around one run: its agents, its keepers and the pruning service. They follow the log
 * with the real rules and the real fold, but their updates are random numbers.
 */
/*
 * They help the aggregator no more than the real ones. An agent sends an update once, and again
 * only after a rejection. So a run never ends if the aggregator forgets something.
 *
 * In a large open run, only the short ledger tells them when to send an update or to join again.
 * Like an owner, they look at the whole ledger only to repair a rejected update.
 *
 * Keys and pads follow from the seed, so that a history can be replayed bit for bit.
 */
final class SimulatedRun {

  /** They suffice for every quorum. */
  static final List<String> HONEST = List.of("a", "b", "c", "d");

  /** An agent that the run trusts, although it should not. */
  static final String HOSTILE = "evil";

  static final List<String> PARTNERS = List.of("east", "north", "south", "west");

  private static final ByteBuffer NONE = ByteBuffer.allocate(0);
  private static final int ENCAPSULATION_BYTES = 1120;
  private static final Map<String, KeyPair> KEYS = new ConcurrentHashMap<>();

  final TrainingPlan run;
  final RunState state;

  private final SimulatedLog log;
  private final Random random;
  private final ModelFold fold;
  private final Decider decider;
  private final Map<Place, Long> positions = new HashMap<>();

  /** The senders whose join has no answer yet. */
  private final Set<String> joining = new HashSet<>();

  /** The update that each sender waits for a verdict on. */
  private final Map<String, ByteBuffer> sent = new HashMap<>();

  private final Set<String> rejected = new HashSet<>();

  /** What the agents of a large open run know. */
  private final RunState shown;

  private final Map<String, AgentDuty> duties = new HashMap<>();
  private final Set<String> mustJoin = new HashSet<>(HONEST);
  private FoldedRound folded;
  private boolean hasSentMask;

  /** Writes the definition. */
  SimulatedRun(SimulatedLog log, TrainingRun definition, Random random) {
    this.log = log;
    this.random = random;
    this.run = TrainingPlan.of(definition, log.now);
    this.state = new RunState(run);
    this.shown = RunState.ofRounds(run);
    HONEST.forEach(id -> duties.put(id, new AgentDuty(run, id)));
    this.fold = new ModelFold(run, FoldDetail.DECISIONS, round -> folded = round);
    this.decider = MaskPolicy.named(definition.getPruning().getPolicy()).begin(run);
    if (definition.getModel() != null) {
      int partitions = log.partitions(Topic.MODELS);
      for (CheckpointShard shard : InitialModel.toLog(run, ownWeights(), partitions)) {
        log.write(
            Topic.MODELS,
            run.partitionOf(shard.getShard(), partitions),
            LogKeys.checkpoint(run.id(), shard.getShard()).getBytes(UTF_8),
            SimulatedLog.encode(Topic.MODELS, shard));
      }
    }
    log.write(Topic.RUNS, run.id(), definition);
  }

  /**
   * An open or private run, small or large, with or without pruning, sampling and measured costs.
   */
  static TrainingRun definition(String id, Random random) {
    TrainingRun.Builder run = TrainingRun.newBuilder(AggregatorDriver.run(id));
    run.setRounds(2 + random.nextInt(3));
    if (random.nextBoolean()) {
      run.getPruning().setPolicy("prunefl");
    }
    if (random.nextInt(3) == 0) {
      return TrainingPlan.withUpdateRules(makePrivate(run, random));
    }
    if (random.nextInt(3) == 0) {
      run.getParticipation().setExpectedAgents(RunDefinition.LARGE_AGENTS);
    }
    switch (random.nextInt(6)) {
      case 0 -> run.getParticipation().setParticipants(2);
      case 1, 2 -> run.getPruning().setPolicy("prunefl");
      case 3 -> makeTable(run);
      case 4 -> {
        makeOwnNetwork(run);
        run.getEncoding().setDelta(TensorEncoding.BFLOAT16);
        run.getEncoding().setAggregate(TensorEncoding.BFLOAT16);
        run.getEncoding().setBits(8);
      }
      default -> {}
    }
    if (run.getPruning().getPolicy().equals("prunefl") && random.nextBoolean()) {
      run.getCost().setFleetQuantile(0.5);
    }
    return TrainingPlan.withUpdateRules(run.build());
  }

  /** Its uploads have validation sums in each round, and any importance in every second one. */
  private static void makeTable(TrainingRun.Builder run) {
    Feature column = new Feature.Number("x", 0, 1, OptionalDouble.empty());
    run.setAlgorithm(TrainingPlan.TABLE_ALGORITHM)
        .setArchitecture(new Architecture("tabular", List.of(1, 1, 1), 2, 4, null, null, false))
        .setData(
            LogData.write(DataSpec.ofTable(Optional.of("y"), List.of("a", "b"), List.of(column))))
        .setCost(new CostCoefficients("test", 1.0, 1.0, List.of(1.0, 1.0, 1.0), null))
        .setShardValues(20);
    run.getPruning().setReconfigureEvery(2);
  }

  /** Its variances fill two precise shards. */
  private static void makeOwnNetwork(TrainingRun.Builder run) {
    run.setModel(ImportedNetwork.toLog(ownWeights()));
  }

  private static Weights ownWeights() {
    ParameterLayout layout =
        ParameterLayout.builder()
            .weight("fc1", List.of(2, 4))
            .add("norm", ParameterTensor.Role.RUNNING_VARIANCE, List.of(5), false)
            .build();
    return Weights.full(layout, new float[] {1, -2, 3, -4, 5, -6, 7, -8, 1, 1, 0.001f, 0.001f, 0});
  }

  private static TrainingRun makePrivate(TrainingRun.Builder builder, Random random) {
    SortedMap<String, ByteBuffer> agents = new TreeMap<>();
    Stream.concat(HONEST.stream(), Stream.of(HOSTILE)).forEach(id -> agents.put(id, publicKey(id)));
    boolean isNoisy = random.nextBoolean();
    if (!isNoisy && random.nextBoolean()) {
      makeOwnNetwork(builder);
    } else if (!isNoisy && random.nextBoolean()) {
      makeTable(builder);
    }
    if (!isNoisy && builder.getPruning().getPolicy().equals("prunefl")) {
      builder.getPruning().setPolicy("magnitude");
      builder.getPruning().setTargetDensity(0.5);
      builder.getPruning().setDecisions(MaskPolicy.named("magnitude").schedule(builder.build()));
    }
    TrainingRun run =
        new Partners(SimulatedRun::key, PARTNERS).makePrivate(builder, agents).build();
    run.getParticipation().setExpectedAgents(HONEST.size());
    run.getEncoding().setBits(run.getModel() == null ? 0 : 8);
    if (isNoisy) {
      Partners.withNoise(run, 8).getPrivacy().setPatienceMillis(2 * AggregatorDriver.DEADLINE);
    }
    run.getParticipation().setQuorum(run.getPrivacy().getQuorum());
    return run;
  }

  /** A private run whose only fault is that it uploads importance, with or without a schedule. */
  static TrainingRun withImportance(String id, Random random) {
    TrainingRun run = makePrivate(TrainingRun.newBuilder(AggregatorDriver.run(id)), random);
    run.getPruning().setPolicy("prunefl");
    run.getPruning().setDecisions(random.nextBoolean() ? MaskPolicy.of(run).schedule(run) : null);
    return TrainingPlan.withUpdateRules(run);
  }

  static KeyPair key(String name) {
    return key(name, NamedParameterSpec.ED25519);
  }

  private static KeyPair key(String name, NamedParameterSpec algorithm) {
    return KEYS.computeIfAbsent(
        name + algorithm.getName(),
        seed -> {
          try {
            SecureRandom seeded = SecureRandom.getInstance("SHA1PRNG");
            seeded.setSeed(seed.getBytes(UTF_8));
            KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm.getName());
            generator.initialize(algorithm, seeded);
            return generator.generateKeyPair();
          } catch (GeneralSecurityException e) {
            throw new AssertionError(e);
          }
        });
  }

  static ByteBuffer publicKey(String name) {
    return Signatures.encode(key(name).getPublic());
  }

  // Reading

  /** Reads what is new in the log. */
  void follow() {
    read(run.ledger(), LedgerEntry.class, this::take);
    if (run.hasShortLedger()) {
      read(Topic.ROUNDS, LedgerEntry.class, this::takeShort);
      assertThat(shown.seal()).as("the seal of the short ledger").isEqualTo(state.seal());
    }
    read(Topic.SUBMISSIONS, UpdateSubmitted.class, fold::onSubmission);
    read(Topic.AGGREGATES, AggregateShard.class, fold::onAggregate);
    read(Topic.IMPORTANCE, AggregateShard.class, fold::onAggregate);
  }

  private <T> void read(Topic topic, Class<T> type, Consumer<T> action) {
    for (int p = 0; p < log.partitions(topic); p++) {
      Place place = new Place(topic, p);
      RecordCursor records = log.readFrom(run, topic, p, positions.getOrDefault(place, 0L));
      for (var next = records.next(); next.isPresent(); next = records.next()) {
        if (type.isInstance(next.get().value())) {
          action.accept(type.cast(next.get().value()));
        }
      }
      positions.put(place, log.records.offsets(topic, p).end());
    }
  }

  private void take(LedgerEntry entry) {
    state.apply(entry);
    switch (LedgerEvent.of(entry)) {
      case LedgerEvent.Joined(var e) -> joining.remove(e.getAgentId());
      case LedgerEvent.KeeperJoined(var e) -> joining.remove(e.getKeeper());
      case LedgerEvent.Rejected(var e)
          when e.getReason() != RejectReason.BAD_SIGNATURE
              && e.getReason() != RejectReason.DUPLICATE -> {
        boolean wasInVain = run.hasShortLedger() && e.getReason() == RejectReason.NOT_A_PARTICIPANT;
        if (sent.remove(e.getAgentId(), e.getSubmissionDigest()) && !wasInVain) {
          rejected.add(e.getAgentId());
        }
      }
      case LedgerEvent.Closed(var closed) -> {
        sent.clear();
        fold.onClosed(closed);
      }
      default -> {}
    }
  }

  private void takeShort(LedgerEntry entry) {
    shown.apply(entry);
    LedgerEvent event = LedgerEvent.of(entry);
    duties.forEach(
        (id, duty) -> {
          duty.take(event);
          if (event instanceof LedgerEvent.Closed(var closed) && duty.mayBeMissing(closed)) {
            mustJoin.add(id);
          }
        });
  }

  // Writing

  /** Publishes a mask, if one is due. */
  void prune() {
    if (!hasSentMask) {
      hasSentMask = true;
      fold.onMask(publish(mask(0, MaskOrigin.INITIAL, Mask.full(run.layout()))));
      fold.start(InitialModel.of(log, run));
    } else if (folded != null && fold.maskVersion() < run.maskVersionIn(fold.nextRound())) {
      fold.onMask(publish(nextMask()));
    }
  }

  private MaskPublished nextMask() {
    PruningDecision decision = decider.decide(folded.outcome(run));
    MaskPublished mask = mask(fold.nextRound(), MaskOrigin.RECONFIGURATION, decision.mask());
    mask.setDecision(decision.changesSince(fold.mask()));
    mask.setFigures(decision.toLog());
    return mask;
  }

  private MaskPublished mask(int round, MaskOrigin origin, Mask mask) {
    return MaskPublished.newBuilder()
        .setRunId(run.id())
        .setVersion(run.maskVersionIn(round))
        .setEffectiveRound(round)
        .setOrigin(origin)
        .setCost(folded == null ? null : folded.cost())
        .setLayers(LogTensors.toLog(mask))
        .setActiveParameters(mask.activeParameters())
        .setDensity(mask.density())
        .setDigest(NONE)
        .build();
  }

  private MaskPublished publish(MaskPublished mask) {
    mask.setDigest(ContentDigest.of(mask));
    log.write(Topic.MASKS, run.id(), mask);
    return mask;
  }

  void command(RunAction action, StopCause cause, String agentId) {
    log.write(
        Topic.COMMANDS,
        run.id(),
        new RunCommand(run.id(), action, "", "", Instant.EPOCH, agentId, cause));
  }

  /** Lets an honest agent or a keeper join or answer, if that is due. */
  void act(String id) {
    if (state.isOver()) {
      return;
    }
    if (run.hasShortLedger() && duties.containsKey(id)) {
      actOnShortLedger(id, duties.get(id));
      return;
    }
    Agent agent = state.agents().get(id);
    boolean isAbsent =
        PARTNERS.contains(id)
            ? run.isPrivate() && !state.presentKeepers().contains(id)
            : agent == null || agent.getMissing();
    // Joins are not signed, so a stranger may have lowered the weight that the agent declared.
    if (isAbsent ? !joining.contains(id) : rejected.remove(id) && agent != null) {
      joining.add(id);
      log.write(Topic.AGENTS, LogKeys.agent(run.id(), id), joined(id));
    } else if (state.participants().containsKey(id) && !sent.containsKey(id)) {
      update(id, _ -> {})
          .ifPresent(
              update -> {
                sent.put(id, ContentDigest.of(update.submission()));
                log.write(update);
              });
    }
  }

  private void actOnShortLedger(String id, AgentDuty duty) {
    if (rejected.remove(id)) {
      // Its owner restarts it.
      AgentDuty fresh = new AgentDuty(run, id);
      log.forEach(run, Topic.ROUNDS, LedgerEntry.class, (_, e) -> fresh.take(LedgerEvent.of(e)));
      duties.put(id, fresh);
      mustJoin.add(id);
    } else if (mustJoin.remove(id)) {
      log.write(Topic.AGENTS, LogKeys.agent(run.id(), id), joined(id));
    } else if (shown.phase() == Phase.ROUND_OPEN && duty.owes(shown.round())) {
      update(id, _ -> {})
          .ifPresent(
              update -> {
                duty.sent(shown.round());
                sent.put(id, ContentDigest.of(update.submission()));
                log.write(update);
              });
    }
  }

  AgentJoined joined(String id) {
    AgentJoined joined =
        new AgentJoined(
            run.id(), id, Instant.EPOCH, 100, (long) run.samplesPerRound(), publicKey(id), null);
    if (PARTNERS.contains(id)) {
      RunKeys keys =
          new RunKeys(key(id, NamedParameterSpec.X25519), key(id, NamedParameterSpec.ML_KEM_768));
      joined.setKeeperKeys(keys.publish(run, id, key(id).getPrivate()));
    }
    return joined;
  }

  /**
   * An update for the next round to close, whether it was asked for or not.
   *
   * @param change applied before the submission is signed
   * @return empty while the sender lacks the round's model
   */
  Optional<UpdateRecords> update(String id, Consumer<UpdateSubmitted> change) {
    int round = state.lastClosedRound() + 1;
    if (!fold.hasModel()
        || fold.nextRound() != round
        || fold.maskVersion() != run.maskVersionIn(round)) {
      return Optional.empty();
    }
    MaskPublished mask = fold.mask(fold.maskVersion());
    UpdateSubmitted statement =
        UpdateRecords.statement(run, round, id)
            .setMaskVersion(mask.getVersion())
            .setWeight(1)
            .setTrainLoss(random.nextDouble())
            .build();
    boolean isKeeper = run.keepers().contains(id);
    if (isKeeper) {
      state.named().ifPresent(named -> statement.setUnblinds(ContentDigest.of(run.id(), named)));
    } else {
      complete(statement, mask);
    }
    change.accept(statement);
    return Optional.of(
        UpdateRecords.of(
            run,
            run.shape(round, mask),
            statement,
            (kind, shard, _, count) ->
                isKeeper ? unblinding(id, kind, shard, count) : values(id, kind, shard, count),
            key(id).getPrivate()));
  }

  private void complete(UpdateSubmitted statement, MaskPublished mask) {
    statement.setWeight(run.isPrivate() ? run.samplesPerRound() : 1 + random.nextInt(20));
    ByteBuffer deltas = folded == null ? NONE : folded.deltas();
    statement.setBasis(
        new Basis(
            run.digestBytes(),
            state.progress().getLastDigest(),
            mask.getDigest(),
            deltas,
            0,
            NONE));
    if (run.isPrivate()) {
      statement.setBlinding(
          new Blinding(
              StartModel.digest(mask, fold.weights().values()),
              Collections.nCopies(PARTNERS.size(), ByteBuffer.allocate(ENCAPSULATION_BYTES))));
    }
    if (run.statesCostIn(statement.getRound())) {
      statement.setCostProfile(costProfile(random.nextDouble(1, 1e6)));
    }
  }

  CostProfile costProfile(double bytesPerSecond) {
    return new CostProfile(
        random.nextDouble(),
        Collections.nCopies(run.layout().prunable().size(), random.nextDouble()),
        bytesPerSecond);
  }

  private ByteBuffer values(String agentId, ShardKind kind, int shard, int count) {
    float[] values = new float[count];
    for (int i = 0; i < count; i++) {
      values[i] = 0.01f * (kind == ShardKind.DELTA ? random.nextFloat(-1, 1) : random.nextFloat());
    }
    if (!run.isPrivate()) {
      return LogTensors.encoding(run.encoding(kind, shard)).encode(values, 0, count);
    }
    FixedPoint numbers = FixedPoint.of(run, fold.nextRound(), kind, shard);
    IntegerSum sum = new IntegerSum(count, numbers.bytesPerValue());
    sum.add(numbers.encode(run, values, 0, count, random.nextLong()));
    state.roundKeepers().forEach(keeper -> sum.add(pad(agentId, keeper, kind, shard, count)));
    return sum.toBytes();
  }

  private ByteBuffer unblinding(String keeper, ShardKind kind, int shard, int count) {
    IntegerSum sum = new IntegerSum(count, bytesPerValue(kind, shard));
    state.named().map(ContributorsNamed::getContributors).orElse(List.of()).stream()
        .map(contributor -> pad(contributor.getAgentId(), keeper, kind, shard, count))
        .forEach(sum::subtract);
    return sum.toBytes();
  }

  private ByteBuffer pad(String agentId, String keeper, ShardKind kind, int shard, int count) {
    byte[] pad = new byte[count * bytesPerValue(kind, shard)];
    new Random(List.of(agentId, keeper, kind.name(), shard).hashCode()).nextBytes(pad);
    return ByteBuffer.wrap(pad);
  }

  private int bytesPerValue(ShardKind kind, int shard) {
    return FixedPoint.of(run, fold.nextRound(), kind, shard).bytesPerValue();
  }

  boolean isFinished() {
    return state.phase() == Phase.FINISHED;
  }
}
