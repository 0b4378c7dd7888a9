package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.encoding.Encoding;
import io.coppice.common.model.Mask;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.model.Weights;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.log.LogPosition;
import io.coppice.run.TrainingPlan;
import io.coppice.run.model.FoldedRound;
import io.coppice.run.model.InitialModel;
import io.coppice.run.policy.Decider;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.RoundOutcome;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LayerMask;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.LongSums;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorDefinition;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.system.RunLog.At;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.FloatBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Recomputes a finished run from the agents' records and compares every record bit for bit. It
 * shares only the arithmetic with the services.
 */
final class Proof {

  private final RunLog log;
  private final TrainingPlan run;
  private final Map<Integer, RoundClosed> closed = new TreeMap<>();
  private final Map<ByteBuffer, UpdateSubmitted> submissions = new HashMap<>();
  private final Map<LogPosition, UpdateShard> updates = new HashMap<>();

  private Proof(RunLog log) {
    this.log = log;
    this.run = log.run();
    for (UpdateSubmitted submission : log.submissions()) {
      submissions.put(ContentDigest.of(submission), submission);
    }
    for (At<?> update : log.records(Topic.UPDATES)) {
      updates.put(update.place(), (UpdateShard) update.value());
    }
  }

  static void holdsFor(RunLog log) {
    Proof proof = new Proof(log);
    proof.theLedgerIsAChainOfAllRounds();
    proof.everyContributorSubmittedOnce();
    assertThat(withoutVerdict(log)).isEmpty();
    proof.everyAggregateIsTheMeanOfItsContributions();
    proof.everyMaskAndCheckpointFollows();
  }

  private void theLedgerIsAChainOfAllRounds() {
    assertThat(log.closed())
        .extracting(RoundClosed::getRound)
        .containsExactlyElementsOf(IntStream.rangeClosed(0, run.lastRound()).boxed().toList());
    ByteBuffer previous = ByteBuffer.allocate(0);
    for (RoundClosed round : log.closed()) {
      assertThat(round.getPreviousDigest()).isEqualTo(previous);
      RoundClosed covered = RoundClosed.newBuilder(round).build();
      if (run.hasShortLedger()) {
        assertThat(round.getSummary().getListsDigest())
            .isEqualTo(ContentDigest.ofValues("RoundLists", round.getContributors()));
        covered.setContributors(List.of());
      }
      assertThat(round.getDigest()).isEqualTo(ContentDigest.of(run.id(), covered));
      previous = round.getDigest();
      closed.put(round.getRound(), round);
    }
  }

  private void everyContributorSubmittedOnce() {
    for (RoundClosed round : closed.values()) {
      assertThat(round.getContributors()).isNotEmpty();
      assertThat(round.getContributors())
          .extracting(Contributor::getAgentId)
          .doesNotHaveDuplicates();
      for (Contributor contributor : round.getContributors()) {
        UpdateSubmitted submission = submissions.get(contributor.getSubmissionDigest());
        assertThat(submission).isNotNull();
        assertThat(submission.getRound()).isEqualTo(round.getRound());
        assertThat(submission.getAgentId()).isEqualTo(contributor.getAgentId());
        assertThat(submission.getWeight()).isEqualTo(contributor.getWeight());
        assertThat(log.joins())
            .filteredOn(joined -> joined.getAgentId().equals(submission.getAgentId()))
            .anyMatch(joined -> Signatures.isSignedBy(submission, joined.getPublicKey()));
      }
    }
  }

  /** Submissions that the ledger neither counts nor rejects. At the end, there are none. */
  static List<UpdateSubmitted> withoutVerdict(RunLog log) {
    Set<ByteBuffer> known = new HashSet<>();
    log.closed().forEach(r -> r.getContributors().forEach(c -> known.add(c.getSubmissionDigest())));
    log.closed().forEach(r -> r.getUnblindings().forEach(u -> known.add(u.getSubmissionDigest())));
    log.events(UpdateRejected.class).forEach(r -> known.add(r.getSubmissionDigest()));
    return log.records(Topic.SUBMISSIONS).stream()
        .filter(at -> at.key().equals(log.run().id())) // others are in 'rejects'
        .map(at -> (UpdateSubmitted) at.value())
        .filter(submission -> !known.contains(ContentDigest.of(submission)))
        .toList();
  }

  private void everyAggregateIsTheMeanOfItsContributions() {
    List<At<?>> aggregates = new ArrayList<>(log.records(Topic.AGGREGATES));
    aggregates.addAll(log.records(Topic.IMPORTANCE));
    Map<Integer, List<At<?>>> byRound =
        aggregates.stream()
            .collect(Collectors.groupingBy(at -> ((AggregateShard) at.value()).getRound()));
    assertThat(byRound.keySet()).isEqualTo(closed.keySet());
    byRound.forEach(
        (number, shards) -> {
          RoundClosed round = closed.get(number);
          assertThat(shards)
              .extracting(at -> (AggregateShard) at.value())
              .extracting(shard -> List.of(shard.getKind(), shard.getShard()))
              .doesNotHaveDuplicates()
              .hasSize(round.getDeltaShards() + round.getImportanceShards());
          shards.forEach(
              at -> isTheMean((AggregateShard) at.value(), at.place().partition(), round));
        });
  }

  /** Computes the mean with plain arithmetic instead of the aggregator's sums. */
  private void isTheMean(AggregateShard aggregate, int partition, RoundClosed round) {
    boolean delta = aggregate.getKind() == ShardKind.DELTA;
    long totalWeight = round.getContributors().stream().mapToLong(Contributor::getWeight).sum();
    Map<String, Contributor> contributors =
        round.getContributors().stream()
            .collect(Collectors.toMap(Contributor::getAgentId, contributor -> contributor));
    round
        .getUnblindings()
        .forEach(
            u ->
                contributors.put(
                    u.getKeeper(), new Contributor(u.getKeeper(), 1L, u.getSubmissionDigest())));
    assertThat(log.contributions(aggregate))
        .isSortedAccordingTo(Comparator.comparingLong(Contribution::getOffset))
        .extracting(Contribution::getAgentId)
        .containsExactlyInAnyOrderElementsOf(contributors.keySet());

    double[] sum = new double[aggregate.getValueCount()];
    long[] numbers = new long[sum.length];
    for (Contribution contribution : log.contributions(aggregate)) {
      UpdateShard update =
          updates.get(new LogPosition(Topic.UPDATES, partition, contribution.getOffset()));
      Contributor contributor = contributors.get(contribution.getAgentId());
      assertThat(update.getAgentId()).isEqualTo(contribution.getAgentId());
      assertThat(update.getSubmission()).isEqualTo(contributor.getSubmissionDigest());
      assertThat(update.getRound()).isEqualTo(round.getRound());
      assertThat(update.getKind()).isEqualTo(aggregate.getKind());
      assertThat(update.getShard()).isEqualTo(aggregate.getShard());
      assertThat(submissions.get(update.getSubmission()).getShards())
          .anyMatch(
              shard ->
                  shard.getKind() == update.getKind()
                      && shard.getShard() == update.getShard()
                      && shard.getSha256().equals(ContentDigest.ofBytes(update.getValues())));
      if (run.isPrivate()) {
        add(update, numbers);
        continue;
      }
      float[] values = new float[update.getValueCount()];
      LogTensors.encoding(update.getEncoding())
          .decode(update.getValues(), values, 0, values.length);
      double weight = delta ? contributor.getWeight() : 1;
      for (int i = 0; i < sum.length; i++) {
        sum[i] += weight * values[i];
      }
    }
    float[] mean = run.isPrivate() ? unblinded(numbers, aggregate, round) : new float[sum.length];
    for (int i = 0; i < sum.length && !run.isPrivate(); i++) {
      mean[i] = (float) (sum[i] / (delta ? totalWeight : 1));
    }
    assertThat(aggregate.getValues())
        .isEqualTo(LogTensors.encoding(aggregate.getEncoding()).encode(mean, 0, mean.length));
    assertThat(aggregate.getTotalWeight()).isEqualTo(totalWeight);
    assertThat(aggregate.getDigest()).isEqualTo(ContentDigest.of(aggregate));
  }

  private void add(UpdateShard update, long[] sum) {
    assertThat(update.getEncoding()).isEqualTo(run.encoding(update.getKind(), update.getShard()));
    int bits = bits(update.getKind(), update.getShard());
    ByteBuffer values = update.getValues().duplicate().order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 0; i < sum.length; i++) {
      sum[i] += bits == 64 ? values.getLong() : bits == 16 ? values.getShort() : values.getInt();
    }
    assertThat(values.hasRemaining()).isFalse();
  }

  private int bits(ShardKind kind, int shard) {
    return Byte.SIZE * (int) LogTensors.encoding(run.encoding(kind, shard)).bytesPerValue();
  }

  /** Takes the sums modulo 2^16, 2^32 or 2^64. All are in range, unless a test spoils an update. */
  private float[] unblinded(long[] numbers, AggregateShard aggregate, RoundClosed round) {
    int bits = bits(aggregate.getKind(), aggregate.getShard());
    double unit = bits < 64 ? round.getUnit() : Math.pow(2, -32);
    int divisor = aggregate.getKind() == ShardKind.DELTA ? round.getContributors().size() : 1;
    float[] result = new float[numbers.length];
    long largest = 0;
    for (int i = 0; i < result.length; i++) {
      long number = bits == 64 ? numbers[i] : bits == 16 ? (short) numbers[i] : (int) numbers[i];
      largest = Math.max(largest, Math.abs(number));
      result[i] = (float) (number * unit / divisor);
    }
    assertThat(largest).isLessThanOrEqualTo(1L << (bits - 2));
    return result;
  }

  /** The weights in the log. Checks each tensor against its digest in the definition. */
  private Weights weightsOfTheDefinition() {
    List<CheckpointShard> shards =
        log.models().stream().sorted(Comparator.comparing(CheckpointShard::getShard)).toList();
    List<LayerMask> layers = shards.getLast().getLayers();
    Mask mask =
        layers.isEmpty() ? Mask.full(run.layout()) : LogTensors.fromLog(run.layout(), layers);
    ByteBuffer all =
        ByteBuffer.allocate(Float.BYTES * mask.activeParameters()).order(ByteOrder.LITTLE_ENDIAN);
    shards.forEach(shard -> all.put(shard.getValues().duplicate()));
    assertThat(all.remaining()).isZero();

    int from = 0;
    Iterator<LayerMask> next = layers.iterator();
    for (TensorDefinition tensor : run.definition().getModel().getTensors()) {
      LayerMask layer = tensor.getPrunable() && next.hasNext() ? next.next() : null;
      int size = tensor.getShape().stream().reduce(1, (a, b) -> a * b);
      int bytes = Float.BYTES * (size - tensor.getPruned());
      MessageDigest sha256 = ContentDigest.newSha256();
      if (tensor.getPruned() > 0) {
        sha256.update(layer.getBitmap().duplicate());
      }
      sha256.update(all.slice(from, bytes));
      assertThat(ByteBuffer.wrap(sha256.digest())).isEqualTo(tensor.getSha256());
      from += bytes;
    }
    assertThat(from).isEqualTo(all.capacity());
    Weights weights = Weights.zeros(mask);
    all.flip().asFloatBuffer().get(weights.values());
    return weights;
  }

  private void everyMaskAndCheckpointFollows() {
    Map<Integer, MaskPublished> maskByRound =
        log.masks().stream()
            .collect(Collectors.toMap(MaskPublished::getEffectiveRound, published -> published));
    assertThat(log.masks())
        .extracting(MaskPublished::getVersion)
        .containsExactlyElementsOf(IntStream.range(0, log.masks().size()).boxed().toList());
    Weights initial =
        run.definition().getModel() == null ? InitialModel.ofSeed(run) : weightsOfTheDefinition();
    MaskPolicy policy = MaskPolicy.named(run.definition().getPruning().getPolicy());
    Mask mask = policy.initialMask(run, initial);
    // Unlike the services, the proof works on all parameters.
    float[] parameters = initial.dense();
    forgetPruned(parameters, mask);
    Decider decider = policy.begin(run);
    assertThat(log.masks().getFirst().getLayers()).isEqualTo(LogTensors.toLog(mask));
    isTheCheckpoint(0, mask, joined(parameters, mask, new float[0][], new float[0]));
    float[][] moments = new float[run.momentsPerParameter()][parameters.length];
    float[] usual = new float[run.skipsLongSums() ? 1 : 0];
    for (RoundClosed round : closed.values()) {
      float[] before = parameters.clone();
      float[] active =
          inLayoutOrder(joined(round.getRound(), ShardKind.DELTA, mask.activeParameters()), mask);
      if (usual.length > 0 && isTooLong(round.getRound(), active, mask, before, usual)) {
        Arrays.fill(active, 0);
      }
      float[] step = step(round.getRound(), active, mask, moments);
      int[] places = activeIndexes(mask);
      for (int k = 0; k < places.length; k++) {
        parameters[places[k]] += step[k];
      }
      indexes(tensor -> tensor.role() == ParameterTensor.Role.RUNNING_VARIANCE).stream()
          .forEach(i -> parameters[i] = Math.max(parameters[i], 0x1p-126f));
      int next = round.getRound() + 1;
      if (run.newMaskAfter(round.getRound())) {
        MaskPublished published = maskByRound.remove(next);
        assertThat(published).isNotNull();
        assertThat(published.getDigest()).isEqualTo(ContentDigest.of(published));
        Mask decided =
            decider.decide(outcome(published, round, mask, before, active, parameters)).mask();
        assertThat(published.getLayers()).isEqualTo(LogTensors.toLog(decided));
        assertThat(published.getActiveParameters()).isEqualTo(decided.activeParameters());
        mask = decided;
        forgetPruned(parameters, mask);
        for (float[] moment : moments) {
          zeroPruned(moment, mask);
        }
      }
      isTheCheckpoint(next, mask, joined(parameters, mask, moments, usual));
    }
    assertThat(maskByRound.keySet()).containsExactly(0);
  }

  private float[] inLayoutOrder(float[] logged, Mask mask) {
    BitSet precise = indexes(run::isPrecise);
    int[] next = {0, precise.cardinality()};
    float[] all = new float[run.layout().size()];
    for (int i : activeIndexes(mask)) {
      all[i] = logged[next[precise.get(i) ? 0 : 1]++];
    }
    return gather(all, mask);
  }

  private BitSet indexes(Predicate<ParameterTensor> which) {
    BitSet found = new BitSet();
    run.layout().tensors().stream().filter(which).forEach(t -> found.set(t.offset(), t.end()));
    return found;
  }

  private double norm(float[] all, boolean isLearned) {
    return Math.sqrt(
        indexes(tensor -> tensor.role().learned() == isLearned).stream()
            .mapToDouble(i -> all[i])
            .reduce(0, (sum, v) -> sum + v * v));
  }

  /** The rule for long sums. Changes the usual length. */
  private boolean isTooLong(int round, float[] mean, Mask mask, float[] model, float[] usual) {
    LocalTraining training = run.definition().getTraining();
    boolean trustsFirst = training.getLongSums() == LongSums.SKIP_LATER;
    boolean own = run.allowsOwnLoops();
    float[] delta = new Weights(mask, mean).dense();
    double p = training.getLearningRate() * training.getLocalSteps();
    double length = norm(delta, true);
    double f = own ? norm(model, true) / 5 : 0.1 * p;
    double e = usual[0] > 0 ? Math.max(usual[0], own && round == 1 ? norm(model, true) : f) : p;
    boolean isTrusted = trustsFirst && usual[0] == 0;
    boolean skips =
        !isTrusted
            && (length > 5 * e || norm(delta, false) * f > 50 * (norm(model, false) + 1) * e);
    boolean isFirst = usual[0] == 0 && length > 0 && !own;
    double next = skips ? 2 * e : Math.max(length, 0.8 * (isFirst ? p : usual[0]));
    boolean forgets = trustsFirst && run.decisions().every() > 1;
    usual[0] = (float) (own || !run.newMaskAfter(round) ? next : forgets ? 0 : Math.max(next, p));
    return skips;
  }

  /** The server optimiser, one parameter after the other. Changes the moments. */
  private float[] step(int round, float[] mean, Mask mask, float[][] moments) {
    double rate = run.definition().getTraining().getServerLearningRate();
    float[] step = new float[mean.length];
    BitSet statistics = indexes(tensor -> !tensor.role().learned());
    int shardValues = run.definition().getShardValues();
    boolean isVoid = false;
    int next = 0;
    for (int i : activeIndexes(mask)) {
      if (next % shardValues == 0) {
        int end = Math.min(next + shardValues, mean.length);
        isVoid = IntStream.range(next, end).allMatch(v -> mean[v] == 0);
      }
      double delta = mean[next];
      if (moments.length == 0) {
        step[next] = (float) (rate * delta);
      } else if (!isVoid && statistics.get(i)) {
        step[next] = mean[next];
      } else if (!isVoid && moments.length == 1) {
        int rounds = run.definition().getRounds();
        double fading = Math.min(1, 2.0 * (rounds - 1 - round) / rounds);
        double beta = run.definition().getTraining().getServerMomentum();
        moments[0][i] = (float) (beta * moments[0][i] + delta);
        step[next] = (float) (rate * (delta + beta * fading * moments[0][i]));
      } else if (!isVoid) {
        moments[0][i] = (float) (0.9 * moments[0][i] + 0.1 * delta);
        moments[1][i] = (float) (0.99 * moments[1][i] + 0.01 * (delta * delta));
        step[next] = (float) (rate * moments[0][i] / (Math.sqrt(moments[1][i]) + 0.001));
      }
      next++;
    }
    return step;
  }

  private static int[] activeIndexes(Mask mask) {
    return mask.spans().stream()
        .flatMapToInt(span -> span.stream().map(i -> span.tensor().offset() + i))
        .toArray();
  }

  private static float[] gather(float[] all, Mask mask) {
    FloatBuffer active = FloatBuffer.allocate(mask.activeParameters());
    IntStream.of(activeIndexes(mask)).forEach(i -> active.put(all[i]));
    return active.array();
  }

  private static void zeroPruned(float[] all, Mask mask) {
    float[] before = all.clone();
    Arrays.fill(all, 0);
    IntStream.of(activeIndexes(mask)).forEach(i -> all[i] = before[i]);
  }

  private void forgetPruned(float[] parameters, Mask mask) {
    if (!run.keepsPrunedValues()) {
      zeroPruned(parameters, mask);
    }
  }

  /** The values of a checkpoint. */
  private float[] joined(float[] parameters, Mask mask, float[][] moments, float[] usual) {
    float[] head = run.keepsPrunedValues() ? parameters : gather(parameters, mask);
    FloatBuffer all =
        FloatBuffer.allocate(head.length + moments.length * mask.activeParameters() + usual.length);
    all.put(head);
    for (float[] moment : moments) {
      all.put(gather(moment, mask));
    }
    return all.put(usual).array();
  }

  private RoundOutcome outcome(
      MaskPublished published,
      RoundClosed round,
      Mask mask,
      float[] before,
      float[] active,
      float[] parameters) {

    float[] upload =
        round.getImportance()
            ? joined(round.getRound(), ShardKind.IMPORTANCE, run.layout().size())
            : null;
    return new FoldedRound(
            round,
            mask,
            new Weights(mask, gather(before, mask)),
            new Weights(mask, gather(parameters, mask)),
            new Weights(mask, active),
            upload,
            published.getCost(),
            null,
            null,
            null)
        .outcome(run);
  }

  private float[] joined(int round, ShardKind kind, int length) {
    float[] vector = new float[length];
    int next = 0;
    List<AggregateShard> blocks =
        log.aggregates().stream()
            .filter(a -> a.getRound() == round && a.getKind() == kind)
            .sorted(Comparator.comparingInt(AggregateShard::getShard))
            .toList();
    for (AggregateShard block : blocks) {
      LogTensors.encoding(block.getEncoding())
          .decode(block.getValues(), vector, next, block.getValueCount());
      next += block.getValueCount();
    }
    assertThat(next).isEqualTo(length);
    return vector;
  }

  /** Compares the checkpoint before a round with the model, if there is one. */
  private void isTheCheckpoint(int round, Mask mask, float[] values) {
    List<CheckpointShard> shards =
        log.checkpoints().stream().filter(c -> c.getRound() == round).toList();
    for (CheckpointShard shard : shards) {
      assertThat(shard.getDigest()).isEqualTo(ContentDigest.of(shard));
      assertThat(shard.getActiveParameters()).isEqualTo(mask.activeParameters());
      int from = run.shards().from(shard.getShard());
      assertThat(shard.getValues())
          .isEqualTo(Encoding.FLOAT32.encode(values, from, shard.getValueCount()));
    }
    if (!shards.isEmpty()) {
      assertThat(shards.stream().mapToInt(CheckpointShard::getShard).distinct().toArray())
          .hasSize(run.shards().count(values.length));
    }
  }
}
