package io.coppice.page;

import io.coppice.common.model.Mask;
import io.coppice.protocol.LogTensors;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.TransactionalWriter;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.ClassAnswers;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import io.coppice.testing.Submissions;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.BitSet;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * A run whose ledger, masks and metrics a test writes itself. So the test decides what happens and
 * when.
 */
final class WrittenRun implements AutoCloseable {

  private static final ByteBuffer NONE = ByteBuffer.allocate(0);

  private final EventLog log;
  private final TrainingPlan run;
  private final RunState state;
  private final Map<String, Long> weights = new HashMap<>();
  private final TransactionalWriter writer;
  private final Random random = new Random(1);
  private MaskPublished mask;

  /** The density during the last closed round. A model is tested before it is pruned. */
  private double trainedDensity = 1;

  /** Defines a run and writes everything up to its first round. */
  WrittenRun(EventLog log, TrainingRun definition) throws InterruptedException {
    this(log, definition, 1);
  }

  /**
   * @param density about that of the first mask
   */
  WrittenRun(EventLog log, TrainingRun definition, double density) throws InterruptedException {
    this.log = log;
    this.run = TrainingPlans.define(log, definition);
    this.state = new RunState(run);
    this.writer = log.writer("test-" + run.id(), run.id());
    write(
        () -> {
          ledger(new RunAccepted(ContentDigest.of(run.definition()), now()));
          publish(density);
        });
  }

  TrainingPlan run() {
    return run;
  }

  /** The newest mask. */
  Mask mask() {
    return LogTensors.fromLog(run.layout(), mask.getLayers());
  }

  /** The open round, or else the last closed one. */
  int round() {
    return state.round();
  }

  /** Writes records that become visible together. */
  void write(Runnable records) {
    writer.begin();
    records.run();
    writer.commit();
  }

  private void ledger(Object event) {
    LedgerEntry entry = new LedgerEntry(run.id(), event);
    state.apply(entry);
    writer.sendByRun(run.ledger(), log.serdes().rounds, run.id(), entry);
  }

  void metric(Object event) {
    writer.sendByRun(
        Topic.METRICS, log.serdes().metrics, run.id(), new MetricEntry(run.id(), event));
  }

  private static Instant now() {
    return Instant.ofEpochMilli(System.currentTimeMillis());
  }

  void join(String agent) {
    ledger(new AgentAccepted(agent, Definitions.anyKey(), 100, 100L, now()));
  }

  /** Lets an agent train fewer steps from now on. */
  void weigh(String agent, long weight) {
    weights.put(agent, weight);
  }

  void open() {
    ledger(state.opening(now()).orElseThrow());
  }

  /** Reports that an agent has sent its update. */
  void report(String agent) {
    submit(agent);
    metric(new AgentRound(round(), agent, 0.2 + 0.1 * random.nextDouble(), 1_000L, 500L));
  }

  void reject(String agent, RejectReason reason, String detail) {
    ledger(new UpdateRejected(round(), agent, ContentDigest.of(submit(agent)), reason, detail));
  }

  private UpdateSubmitted submit(String agent) {
    UpdateSubmitted submission = Submissions.of(run.id(), round(), agent);
    writer.sendByRun(Topic.SUBMISSIONS, log.serdes().submissions, run.id(), submission);
    return submission;
  }

  /** Closes the round. All other agents are missing. */
  void close(Collection<String> contributors) {
    boolean all = contributors.containsAll(state.participants().keySet());
    ledger(
        state.closing(
            all ? CloseReason.ALL_REPORTED : CloseReason.DEADLINE,
            contributors.stream()
                .sorted()
                .map(
                    id ->
                        new Contributor(
                            id, weights.getOrDefault(id, 100L), ByteBuffer.allocate(32)))
                .toList(),
            run.shape(state.round(), mask),
            all ? now() : Instant.ofEpochMilli(state.progress().getDeadlineAt()),
            mask.getDigest(),
            NONE,
            NONE,
            0));
    trainedDensity = mask.getDensity();
    if (run.newMaskAfter(round())) {
      publish(0.9 * mask.getDensity());
    }
  }

  void finish() {
    ledger(state.finishing(now(), ByteBuffer.allocate(32)));
  }

  void evaluate(double accuracy) {
    evaluate(accuracy, null);
  }

  private void evaluate(double accuracy, ClassAnswers answers) {
    metric(
        new RoundEvaluated(
            round(), "evaluator", 100, accuracy, 1 - accuracy, trainedDensity, 0.1, answers));
  }

  /** Plays a whole round with all agents. */
  void playRound(double accuracy) {
    playRound(() -> evaluate(accuracy));
  }

  /** Plays a round whose model gets so many of each class's test samples right. */
  void playRound(List<Integer> correct, List<Integer> samples) {
    ClassAnswers answers = new ClassAnswers(samples, samples, correct, null);
    playRound(() -> evaluate(0.5, answers));
  }

  private void playRound(Runnable evaluation) {
    write(
        () -> {
          open();
          List<String> asked = List.copyOf(state.participants().keySet());
          asked.forEach(this::report);
          close(asked);
          evaluation.run();
        });
  }

  private void publish(double density) {
    List<BitSet> layers =
        run.layout().prunable().stream()
            .map(
                layer -> {
                  BitSet bits = new BitSet(layer.size());
                  random.ints((long) (density * layer.size()), 0, layer.size()).forEach(bits::set);
                  if (density == 1) {
                    bits.set(0, layer.size());
                  }
                  return bits;
                })
            .toList();
    Mask kept = Mask.of(run.layout(), layers);
    boolean first = mask == null;
    mask =
        new MaskPublished(
            run.id(),
            first ? 0 : mask.getVersion() + 1,
            first ? 0 : round() + 1,
            first ? MaskOrigin.INITIAL : MaskOrigin.RECONFIGURATION,
            LogTensors.toLog(kept),
            kept.activeParameters(),
            kept.density(),
            null,
            List.of(),
            null,
            NONE);
    mask.setDigest(ContentDigest.of(mask));
    writer.sendByRun(Topic.MASKS, log.serdes().masks, run.id(), mask);
  }

  @Override
  public void close() {
    writer.close();
  }
}
