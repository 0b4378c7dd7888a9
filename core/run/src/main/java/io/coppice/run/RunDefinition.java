package io.coppice.run;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.engine.model.Mask;
import io.coppice.engine.model.ParameterLayout;
import io.coppice.engine.model.Shards;
import io.coppice.engine.nn.Architecture;
import io.coppice.engine.nn.Loss;
import io.coppice.engine.nn.Shape;
import io.coppice.learning.training.Evaluator;
import io.coppice.learning.training.InitialPruner;
import io.coppice.learning.training.SoloTrainer;
import io.coppice.pruning.CostModel;
import io.coppice.pruning.DecisionRounds;
import io.coppice.pruning.ReconfigurationSchedule;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.CostCoefficients;
import io.coppice.schemas.CostProfile;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.Digests;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.ImportanceRounds;
import io.coppice.schemas.InitialPruning;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.ModelDefinition;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Privacy;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.TrustedKey;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A run's definition from the log, and what follows from it. Immutable.
 *
 * @param since the record's timestamp in milliseconds; all other records of the run are newer,
 *     except initial weights
 * @param network empty until somebody asks for the layers
 * @param knownDigest empty until somebody asks for the {@link #digestBytes}
 */
public record RunDefinition(
    TrainingRun definition,
    long since,
    AtomicReference<Architecture> network,
    AtomicReference<ByteBuffer> knownDigest,
    ParameterLayout layout) {

  public static final int INITIAL_PRUNING_ROUND = -1;

  /** A run that expects this many agents is {@linkplain #isLarge large}. */
  public static final int LARGE_AGENTS = 50;

  /** Agents plan to be done after this share of a deadline. The rest is for surprises. */
  public static final double WORKING_SHARE = 0.75;

  /** Brokers' clocks may differ by this much when a position is looked up by time. */
  public static final long CLOCK_SLACK_MILLIS = 60_000;

  /** The largest share of a weight that decays in a round. */
  public static final double MAX_DECAY = 0.1;

  private static final long MAX_WRITING_MILLIS = 3_600_000;

  /** A mask has one bit per weight and must fit into one record. */
  public static final long MAX_PARAMETERS = 8L * Topic.MAX_RECORD_BYTES;

  /** What a record has beside its mask or values, at most. */
  private static final long ENVELOPE_BYTES = 64 << 10;

  /**
   * The largest blinded sum in 16 bits, in learning rates: 32 agents with the usual range. So no
   * operator can make the unit so coarse that only the values of unusual people remain.
   */
  private static final double WIDEST_INT16_SUM = 512;

  /** The policy under which the mask never changes. */
  public static final String NO_PRUNING = "none";

  /** The algorithm for tables without noise. */
  public static final String TABLE_ALGORITHM = "fedavg-table";

  /**
   * Reads a definition.
   *
   * @throws IllegalArgumentException if the network is unknown, does not fit its input, or has
   *     other layers than the cost model
   */
  public static RunDefinition of(TrainingRun run, long since) {
    ParameterLayout layout = Algorithm.of(run).layout(run);
    checkArgument(
        layout.size() <= MAX_PARAMETERS,
        "The network has %d parameters; it must have at most %d, so that its masks fit a"
            + " record.",
        layout.size(),
        MAX_PARAMETERS);

    int costs = run.getCost().getComputationSecondsPerWeight().size();
    checkArgument(
        costs == layout.prunable().size(),
        "The costs are for %d layers, not %d.",
        costs,
        layout.prunable().size());
    return new RunDefinition(run, since, new AtomicReference<>(), new AtomicReference<>(), layout);
  }

  /** The {@link ContentDigest} of the definition, which every update names. */
  public ByteBuffer digestBytes() {
    return knownDigest
        .updateAndGet(known -> known == null ? ContentDigest.of(definition) : known)
        .duplicate();
  }

  /** Network and layout follow from the definition. */
  @Override
  public boolean equals(Object other) {
    return other instanceof RunDefinition run
        && since == run.since
        && definition.equals(run.definition);
  }

  @Override
  public int hashCode() {
    return definition.hashCode();
  }

  /**
   * The network of a definition.
   *
   * @throws IllegalArgumentException if it is unknown, or does not fit its input
   */
  public static Architecture architecture(TrainingRun run) {
    checkArgument(
        Algorithm.of(run).trainsNetwork(),
        "Run %s has no network: it computes %s.",
        run.getRunId(),
        run.getAlgorithm());
    if (!ImportedNetwork.isBuiltIn(run)) {
      return ImportedNetwork.architecture(run);
    }
    List<Integer> input = run.getArchitecture().getInputShape();
    Architecture network =
        new Architecture(
            run.getArchitecture().getNetwork(),
            input.get(0),
            input.get(1),
            input.get(2),
            run.getArchitecture().getClasses());
    Integer width = run.getArchitecture().getWidth();
    return width == null ? network : network.withHiddenWidth(width);
  }

  /**
   * The network. For an imported network, the first call reads the graph; only training and
   * evaluation need it.
   *
   * @throws IllegalArgumentException if the definition has no layers that Coppice can compute
   */
  public Architecture architecture() {
    if (network.get() == null) {
      network.set(architecture(definition));
    }
    return network.get();
  }

  /** Whether Coppice has layers for the network; otherwise only some agents know it. */
  public boolean hasLayers() {
    return ImportedNetwork.hasLayers(definition);
  }

  /** What the run computes. */
  public Algorithm algorithm() {
    return Algorithm.of(definition);
  }

  /**
   * How many values an update of a round has.
   *
   * @param mask the round's mask; its bitmaps are not read
   */
  public UpdateShape shape(int round, MaskPublished mask) {
    return algorithm().shape(this, round, mask);
  }

  /** The most values that a vector of an update has. */
  public int mostValues() {
    return algorithm().mostValues(this);
  }

  /** The length of a round's upload: any importance, followed by any validation sums. */
  public int uploadValues(int round) {
    return (uploadsImportanceIn(round) ? layout.size() : 0) + algorithm().validationValues();
  }

  /** How large the updates of a round may be. */
  public UpdateLimits limits(int round) {
    return algorithm().limits(this, round);
  }

  /** The digest that people compare, in hexadecimal digits. */
  public String digest() {
    return Digests.hex(digestBytes());
  }

  /** Whether its sums are {@link Disclosure#RAW_COUNTS}. */
  public boolean countsRawValues() {
    return algorithm().disclosure() == Disclosure.RAW_COUNTS;
  }

  /** Whether this run has noisy histograms, but the training after it has no noise. */
  public boolean preparesNoiselessTraining() {
    return countsRawValues()
        && hasDifferentialPrivacy()
        && definition.getPrivacy().getNoiselessTraining();
  }

  /** Whether it finds the preprocessing for the training run with an id. */
  public boolean precedes(String training) {
    return algorithm().precedes(this, training);
  }

  /** Whether aggregates are exact sums ({@link Values.Sum}) instead of means. */
  public boolean hasExactSums() {
    return hasExactSums(definition);
  }

  /** Like {@link #hasExactSums()}, for a definition that may be incomplete. */
  public static boolean hasExactSums(TrainingRun run) {
    return run.getEncoding().getAggregate() == TensorEncoding.INT64;
  }

  /**
   * Whether a round asks one agent alone, which also proposes the next mask. Each opening of such a
   * round forgets the earlier attempts.
   */
  public static boolean isInitialPruning(int round) {
    return round == INITIAL_PRUNING_ROUND;
  }

  /** Milliseconds from the opening of a round to its deadline. */
  public static long deadlineMillis(TrainingRun run, int round) {
    return isInitialPruning(round) && run.getInitialPruning() != null
        ? run.getInitialPruning().getDeadlineMillis()
        : run.getParticipation().getDeadlineMillis();
  }

  public String id() {
    return definition.getRunId();
  }

  /** The earliest timestamp that a record of the run can have, even if brokers' clocks differ. */
  public long searchedSince() {
    // Initial weights are written before the definition, which may take a while.
    long writing =
        definition.getModel() == null ? 0 : since - definition.getCreatedAt().toEpochMilli();
    return since - Math.clamp(writing, 0, MAX_WRITING_MILLIS) - CLOCK_SLACK_MILLIS;
  }

  /** The key that the definition names for an agent, if it does. */
  public Optional<ByteBuffer> trustedKey(String agentId) {
    return trusted(agentId).map(TrustedKey::getPublicKey);
  }

  /** What the definition says about an agent. Its list is sorted, and may have thousands. */
  public Optional<TrustedKey> trusted(String agentId) {
    List<TrustedKey> keys = Objects.requireNonNullElse(definition.getTrustedKeys(), List.of());
    for (int low = 0, high = keys.size(); low < high; ) {
      int middle = (low + high) >>> 1;
      int order = keys.get(middle).getAgentId().compareTo(agentId);
      if (order == 0) {
        return Optional.of(keys.get(middle));
      } else if (order < 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return Optional.empty();
  }

  /** Whether agents blind their updates, so that nobody can read a single one. */
  public boolean isPrivate() {
    return definition.getPrivacy() != null;
  }

  /** Whether this is a private run in which no round closes without any one of its partners. */
  public boolean needsAllPartners() {
    return isPrivate() && definition.getPrivacy().getQuorum() >= partners().size();
  }

  /** Whether noise protects single records: differential privacy. */
  public boolean hasDifferentialPrivacy() {
    return hasDifferentialPrivacy(definition);
  }

  /** Whether a definition has {@code privacy.epsilon}. */
  public static boolean hasDifferentialPrivacy(TrainingRun run) {
    return run.getPrivacy() != null && run.getPrivacy().getEpsilon() != null;
  }

  /** Whether agents sum the model's error on held-out rows in every round. */
  public boolean validatesEachRound() {
    return validatesEachRound(definition);
  }

  /** Like {@link #validatesEachRound()}, for a definition that may be incomplete. */
  public static boolean validatesEachRound(TrainingRun run) {
    return TABLE_ALGORITHM.equals(run.getAlgorithm());
  }

  /** Whether agents set rows aside to validate the model, with or without noise. */
  public boolean holdsOut() {
    return validatesEachRound()
        || (isPrivate() && definition.getPrivacy().getValidationRounds() > 0);
  }

  /** The round of another run that this one continues from, if any. */
  public Optional<EarlierRound> continuesFrom() {
    return Optional.ofNullable(definition.getModel()).map(ModelDefinition::getFrom);
  }

  /**
   * The ids of this run and of those that it follows from, newest first, as far as {@code all} tell
   * them.
   */
  public List<String> lineage(List<RunDefinition> all) {
    Map<String, String> earlier = new HashMap<>();
    all.forEach(run -> run.continuesFrom().ifPresent(from -> earlier.put(run.id(), from.getRun())));
    return Stream.iterate(id(), Objects::nonNull, earlier::remove).toList();
  }

  /** The partners that unblind a private run, in ascending order; none in an open run. */
  public List<String> keepers() {
    return isPrivate() ? definition.getPrivacy().getKeepers() : List.of();
  }

  /** The keepers that unblind a round, in ascending order. */
  public List<String> keepers(RoundOpened round) {
    return keepers().stream().filter(one -> !round.getAbsentKeepers().contains(one)).toList();
  }

  /** How long a quorum waits for the other partners; empty if it waits forever. */
  public Optional<Duration> patience() {
    return Optional.ofNullable(definition.getPrivacy())
        .map(Privacy::getPatienceMillis)
        .map(Duration::ofMillis);
  }

  /**
   * The fewest keepers in a round. A partner without a keeper relies on all the others, so keepers
   * may be absent only if every partner has one.
   */
  public int leastKeepers() {
    return patience().isPresent() && keepers().size() == partners().size()
        ? definition.getPrivacy().getQuorum()
        : keepers().size();
  }

  /** Whether rounds may do without some of the keepers. */
  public boolean mayLackKeepers() {
    return leastKeepers() < keepers().size();
  }

  /** The partners of a private run; none in an open run. */
  public Set<Partner> partners() {
    return isPrivate() ? Set.copyOf(definition.getPrivacy().getPartners()) : Set.of();
  }

  /** The key of a partner of a private run. */
  public Optional<ByteBuffer> partnerKey(String partner) {
    return definition.getPrivacy().getPartners().stream()
        .filter(known -> known.getName().equals(partner))
        .map(Partner::getPublicKey)
        .findFirst();
  }

  /** The partners that these agents of a private run belong to. */
  public Set<String> partnersOf(Collection<String> agentIds) {
    return agentIds.stream()
        .flatMap(id -> trusted(id).stream())
        .map(TrustedKey::getPartner)
        .collect(Collectors.toSet());
  }

  /** The partners that have none of these agents, in ascending order. */
  public List<String> partnersWithout(Collection<String> agentIds) {
    Set<String> present = partnersOf(agentIds);
    return partners().stream()
        .map(Partner::getName)
        .filter(name -> !present.contains(name))
        .sorted()
        .toList();
  }

  /** Whether each sample is one row of a table, and neither a window nor an image. */
  public boolean readsRows() {
    return !dataSpec().columns().isEmpty()
        && definition.getArchitecture().getInputShape().getLast() == 1;
  }

  /** How all agents prepare their data. */
  public DataSpec dataSpec() {
    return LogData.read(definition);
  }

  /**
   * How much a sample of each class counts in training. Rare classes count more, so that the model
   * does not ignore them. The mean over all samples is 1, which keeps the step size. Empty if the
   * run has no class weights.
   */
  public List<Double> classWeights() {
    if (!definition.getTraining().getClassWeights()) {
      return List.of();
    }
    List<Double> shares = definition.getData().getShares();
    double sum = shares.stream().mapToDouble(share -> share).sum();
    double roots = shares.stream().mapToDouble(Math::sqrt).sum();
    return shares.stream().map(share -> sum / roots / Math.sqrt(share)).toList();
  }

  /**
   * What to subtract from each class's logit before it is a probability; empty without class
   * weights. Also empty where clipping has already undone most of the weights.
   */
  public List<Double> logitOffsets() {
    return definition.getTraining().getClassWeights()
            && algorithm().followsClassWeights()
            && definition.getData().getShares().size() == definition.getArchitecture().getClasses()
        ? loss().offsets(classWeights(), definition.getData().getShares())
        : List.of();
  }

  /**
   * Converts data to the inputs and classes of the run's network, with the weights of the classes.
   *
   * @throws DataFormatException if the data does not fit; the message says what the run expects
   */
  public Dataset preprocess(Dataset data) {
    return preprocess(data::preprocess);
  }

  /**
   * Preprocesses an agent's training data, which a private run must not be able to question.
   *
   * @throws DataFormatException if the data does not fit
   */
  public Dataset preprocessToTrain(Dataset data) {
    return preprocess(
        hasDifferentialPrivacy()
            ? data::preprocessByRecord
            : isPrivate() ? data::preprocessPrivately : data::preprocess);
  }

  private Dataset preprocess(BiFunction<DataSpec, Shape, Dataset> fitting) {
    List<Integer> input = definition.getArchitecture().getInputShape();
    Shape taken = new Shape(input.get(0), input.get(1), input.get(2));
    Dataset fitted = fitting.apply(dataSpec(), taken);
    Shape found = new Shape(fitted.channels(), fitted.height(), fitted.width());
    if (!found.isLike(taken)) {
      throw new DataFormatException(
          "The samples are %s (channels, rows, columns), but run %s takes %s.", found, id(), taken);
    }
    return definition.getTraining().getClassWeights() ? fitted.weighted(classWeights()) : fitted;
  }

  /** The encoding of updates. */
  public TensorEncoding encoding(ShardKind kind) {
    if (kind != ShardKind.DELTA) {
      return definition.getEncoding().getImportance();
    }
    if (definition.getEncoding().getBits() == 0) {
      return definition.getEncoding().getDelta();
    }
    if (!isPrivate()) {
      return aggregateEncoding(kind);
    }
    double rates = definition.getPrivacy().getRange() / definition.getTraining().getLearningRate();
    return rates * definition.getTrustedKeys().size() <= WIDEST_INT16_SUM
        ? TensorEncoding.INT16
        : TensorEncoding.INT32;
  }

  /** The encoding of aggregates. */
  public TensorEncoding aggregateEncoding(ShardKind kind) {
    TensorEncoding ofRounds =
        definition.getEncoding().getBits() == 8
            ? TensorEncoding.INT8
            : definition.getEncoding().getAggregate();
    return LogTensors.aggregateEncoding(ofRounds, kind);
  }

  public Shards shards() {
    return new Shards(definition.getShardValues());
  }

  /** Whether the run expects so many agents that the costs per agent matter most. */
  public boolean isLarge() {
    Participation agents = definition.getParticipation();
    int asked = Objects.requireNonNullElse(agents.getParticipants(), 0);
    return Math.max(asked, agents.getExpectedAgents()) >= LARGE_AGENTS;
  }

  /**
   * Whether agents read a ledger and aggregates without lists of agents. Private runs never do,
   * because their agents check the keepers and the contributors.
   */
  public boolean hasShortLedger() {
    return isLarge() && !isPrivate();
  }

  /** The topic that has the run's whole ledger. Agents always read {@link Topic#ROUNDS}. */
  public Topic ledger() {
    return hasShortLedger() ? Topic.ROSTERS : Topic.ROUNDS;
  }

  /** Where a shard is in a topic by shard with so many partitions. */
  public int partitionOf(int shard, int partitions) {
    return LogKeys.shardPartition(id(), shard, partitions);
  }

  /** Bytes of the run's largest record, at most: a mask, a shard, or the definition's network. */
  public long largestRecord() {
    long mask = layout.prunable().stream().mapToLong(layer -> Math.ceilDiv(layer.size(), 8L)).sum();
    long shard =
        (long) definition.getShardValues()
            * (isPrivate() || hasExactSums() ? Long.BYTES : Float.BYTES);
    boolean hasGraph = definition.getModel() != null && definition.getModel().getOnnx() != null;
    long graph = hasGraph ? definition.getModel().getOnnx().remaining() : 0;
    return Math.max(mask, Math.max(shard, graph)) + ENVELOPE_BYTES;
  }

  /** Values that the server's optimiser remembers of each parameter. */
  public int momentsPerParameter() {
    return switch (definition.getTraining().getServerOptimiser()) {
      case PLAIN -> 0;
      case ADAM -> 2;
    };
  }

  /**
   * Values in a checkpoint: the parameters, then the moments of the server's optimiser. It takes
   * its first step in round 0.
   *
   * @param round starts from the checkpoint
   */
  public int checkpointValues(int round) {
    int remembered = layout.size() * momentsPerParameter() + (skipsLongSums() ? 1 : 0);
    return layout.size() + (round > 0 ? remembered : 0);
  }

  /**
   * Whether a far too long aggregate changes nothing. Checkpoints then end with the usual length.
   */
  public boolean skipsLongSums() {
    return definition.getTraining().getLongSums() != LongSums.TAKE && !hasExactSums();
  }

  /** {@link #INITIAL_PRUNING_ROUND} or 0. */
  public int firstRound() {
    return definition.getInitialPruning() == null ? 0 : INITIAL_PRUNING_ROUND;
  }

  /** The rounds that train. With noise, the remaining ones measure the model's error and bias. */
  public int trainingRounds() {
    Privacy privacy = definition.getPrivacy();
    return definition.getRounds()
        - (privacy == null
            ? 0
            : Math.max(privacy.getValidationRounds(), privacy.getCalibrationRounds()));
  }

  public int lastRound() {
    return definition.getRounds() - 1;
  }

  /** Whether the model is evaluated after a round; before round 0 if it came with weights. */
  public boolean isEvaluated(int round) {
    if (!algorithm().predictsAfter(this, round)) {
      return false;
    }
    if (round < 0) {
      return round == INITIAL_PRUNING_ROUND && definition.getModel() != null;
    }
    return round % definition.getEvaluation().getEvery() == 0 || round == lastRound();
  }

  /** The rounds after which the policy decides the mask. */
  public DecisionRounds decisions() {
    DecisionSchedule schedule = definition.getPruning().getDecisions();
    if (schedule != null) {
      return new DecisionRounds(schedule.getFirst(), schedule.getEvery(), schedule.getLast());
    }
    return prunesNothing()
        ? DecisionRounds.NONE
        : ReconfigurationSchedule.adaptive(
            definition.getEvaluation().getEvery(),
            definition.getPruning().getReconfigureEvery(),
            lastRound());
  }

  /** What agents upload in the rounds after which the mask is decided. */
  public DecisionUpload upload() {
    DecisionSchedule schedule = definition.getPruning().getDecisions();
    if (schedule != null) {
      return schedule.getUpload();
    }
    return prunesNothing() ? DecisionUpload.NOTHING : DecisionUpload.IMPORTANCE;
  }

  /** Whether a mask is published after a round, by the policy or by initial pruning. */
  public boolean newMaskAfter(int round) {
    return round == INITIAL_PRUNING_ROUND || decisions().contains(round);
  }

  /** The version of the mask in a round, or after the last one. */
  public int maskVersionIn(int round) {
    int initial = definition.getInitialPruning() != null && round > INITIAL_PRUNING_ROUND ? 1 : 0;
    DecisionRounds decisions = decisions();
    int until = Math.min(round - 1, decisions.last());
    return until < decisions.first()
        ? initial
        : initial + (until - decisions.first()) / decisions.every() + 1;
  }

  /** Whether the updates of a round have an upload beside their delta. */
  public boolean uploadsIn(int round) {
    return uploadValues(round) > 0;
  }

  /** Whether agents upload importance for a mask decision after this round. */
  public boolean uploadsImportanceIn(int round) {
    return upload() != DecisionUpload.NOTHING && decisions().contains(round);
  }

  /** Whether the policy is {@link #NO_PRUNING}. */
  public boolean prunesNothing() {
    return definition.getPruning().getPolicy().equals(NO_PRUNING);
  }

  /** Whether an upload covers all rounds since the last upload, not just its own. */
  public boolean accumulatesImportance() {
    return upload() == DecisionUpload.IMPORTANCE
        && definition.getPruning().getImportance() == ImportanceRounds.EVERY_ROUND;
  }

  /**
   * The initial model by the run's seed: all parameters in layout order. Imported networks have
   * their own weights ({@code InitialModel}).
   */
  public float[] initialParameters() {
    return algorithm().initialState(this);
  }

  /** Trains the run's network without pruning, and without the others. */
  public SoloTrainer soloTrainer(float[] initial, Runnable pause) {
    return new SoloTrainer(architecture(), loss(), Mask.full(layout()), initial, pause);
  }

  /**
   * The largest learning rate for a {@link SoloTrainer}, whose batches are small and whose steps
   * are not clipped.
   */
  public double soloLearningRate() {
    return validatesEachRound()
        ? Math.min(learningRate(0), architecture().predictsNumber() ? 0.05 : 0.1)
        : learningRate(0);
  }

  /** Scores the run's network as it predicts, without class weights. The caller closes it. */
  public Evaluator evaluator() {
    return new Evaluator(architecture(), loss()).calibrated(logitOffsets());
  }

  /** The definition's own cost model. */
  public CostModel cost() {
    return cost(definition.getCost());
  }

  /** The cost model that a mask was decided with. */
  public CostModel cost(MaskPublished mask) {
    return mask.getCost() == null ? cost() : cost(mask.getCost());
  }

  /**
   * The cost model of an agent that has measured its device. It adds the time to send each weight
   * in an update and to receive it in the aggregate.
   */
  public CostModel cost(String name, CostProfile profile) {
    double bytes =
        LogTensors.encoding(encoding(ShardKind.DELTA)).bytesPerValue()
            + LogTensors.encoding(aggregateEncoding(ShardKind.DELTA)).bytesPerValue();
    return new CostModel(
        name,
        profile.getFixedSeconds(),
        bytes / profile.getBytesPerSecond(),
        values(profile.getComputationSecondsPerWeight()));
  }

  /**
   * Masks are decided with this quantile of the agents' measured costs, in (0, 1]. Empty if the
   * definition's own cost model is used.
   */
  public OptionalDouble fleetQuantile() {
    Double quantile = definition.getCost().getFleetQuantile();
    return quantile == null ? OptionalDouble.empty() : OptionalDouble.of(quantile);
  }

  /**
   * Whether an agent gets through all local rounds of initial pruning before its deadline.
   *
   * @param roundSeconds what the local steps of a usual round take on its device
   */
  public boolean prunesInTime(double roundSeconds) {
    InitialPruning stage = definition.getInitialPruning();
    double steps = (double) stage.getMaxRounds() * InitialPruner.STEPS;
    double seconds = roundSeconds * steps / definition.getTraining().getLocalSteps();
    return seconds <= WORKING_SHARE * stage.getDeadlineMillis() / 1e3;
  }

  /** Reads a cost model from a record. */
  public static CostModel cost(CostCoefficients c) {
    return new CostModel(
        c.getName(),
        c.getFixedSeconds(),
        c.getCommunicationSecondsPerWeight(),
        values(c.getComputationSecondsPerWeight()));
  }

  private static double[] values(List<Double> list) {
    return list.stream().mapToDouble(Double::doubleValue).toArray();
  }

  /**
   * The scheduled step size. With {@link #TABLE_ALGORITHM}, it falls linearly to 0 in the second
   * half.
   */
  public double learningRate(int round) {
    double schedule =
        validatesEachRound() ? Math.min(1, 2 - 2.0 * round / definition.getRounds()) : 1;
    return schedule
        * definition.getTraining().getLearningRate()
        * StrictMath.pow(definition.getTraining().getLearningRateDecay(), Math.max(round, 0));
  }

  /** The share of each weight that decays in a round. It is at most a tenth. */
  public double weightDecay(int round) {
    double perRate =
        definition.getTraining().getWeightDecay() * definition.getTraining().getLocalSteps();
    return Math.min(MAX_DECAY, perRate * learningRate(round));
  }

  /** Samples that an agent processes per round. */
  public int samplesPerRound() {
    return definition.getTraining().getLocalSteps() * definition.getTraining().getBatchSize();
  }

  public Loss loss() {
    return switch (definition.getLoss()) {
      case BCE_WITH_LOGITS -> Loss.BCE_WITH_LOGITS;
      case SOFTMAX_CROSS_ENTROPY -> Loss.SOFTMAX_CROSS_ENTROPY;
      case SQUARED_ERROR -> Loss.SQUARED_ERROR;
    };
  }
}
