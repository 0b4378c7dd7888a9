package io.coppice.aggregator;

import static io.coppice.aggregator.AggregatorDriver.PARAMETERS;
import static io.coppice.aggregator.AggregatorDriver.RUN;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.ledger.RunProgress;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.Basis;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RecordMutator;
import io.coppice.schemas.RecordMutator.Kind;
import io.coppice.schemas.RecordMutator.Mutant;
import io.coppice.schemas.RecordMutator.Raw;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Tick;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateShard;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Fuzzing;
import io.coppice.testing.Submissions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.Supplier;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.errors.SerializationException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Gives the aggregator mutated copies of everything that it reads, including internal topics. It
 * never fails, every mutant is rejected, reported or has no effect, and the run ends as without
 * them.
 *
 * <p>A mutant comes after its original, as from anybody who copies records of the log. Some mutants
 * are valid statements and not damage, so they are left out:
 *
 * <ul>
 *   <li>an agent joins, for the first time or again;
 *   <li>an agent signs another submission in a round in which it has not submitted yet;
 *   <li>shards name a submission that waits for its checks. It must be rejected if two different
 *       shards claim to be the same part;
 *   <li>the coordinator closes the open round, or finishes the run. Nobody else may write to that
 *       topic.
 * </ul>
 */
@Tag("slow")
@Tag("random")
class MutantsTest {

  private static final int MUTANTS = 1_000 * Fuzzing.SCALE;
  private static final List<String> AGENTS = List.of("a", "b", "c");
  private static final int ROUNDS = 3;

  /** The effect of a mutant. */
  private enum Outcome {
    IDENTICAL,
    LEFT_OUT,
    REJECTED,
    REPORTED,
    WITHOUT_EFFECT
  }

  private final List<Raw> seen = new ArrayList<>();
  private final Map<Outcome, Integer> outcomes = new EnumMap<>(Outcome.class);
  private final Map<String, Integer> ofNoEffect = new HashMap<>();
  private final Random random = new Random(Fuzzing.SEED);
  private RecordMutator mutator;
  private int openRound;
  private final Set<String> submitted = new HashSet<>();
  private final List<ByteBuffer> genuine = new ArrayList<>();
  private final List<Object> events = new ArrayList<>();

  @Test
  void mutantsDoNotChangeTheRun() {
    try (AggregatorDriver quiet = new AggregatorDriver();
        AggregatorDriver driver = new AggregatorDriver()) {
      quiet.serdes.registerAll("coppice."); // in the same order as the other, so the ids are equal
      List<Supplier<List<Raw>>> steps = steps(quiet);
      AGENTS.forEach(agent -> driver.adopt(agent, quiet.keys(agent)));
      driver.serdes.registerAll("coppice.");
      mutator =
          new RecordMutator(
              driver.serdes,
              1,
              List.of("a", "b", "c", "other", "Not_a_name"),
              Map.of("a", quiet.keys("a"), "b", quiet.keys("b"), "c", quiet.keys("c")),
              Fuzzing.SEED);
      List<AggregateShard> expected = play(quiet, steps, 0);
      List<RoundClosed> rounds = closed();
      assertThat(rounds).hasSize(ROUNDS);

      seen.clear();
      genuine.clear();
      events.clear();
      submitted.clear();
      openRound = 0;
      List<AggregateShard> actual = play(driver, steps, Math.ceilDiv(MUTANTS, steps.size() - 1));

      assertThat(events).hasAtLeastOneElementOfType(RunFinished.class);
      assertThat(closed())
          .usingElementComparator(MutantsTest::differ)
          .containsExactlyElementsOf(rounds);
      assertThat(closed())
          .flatExtracting(RoundClosed::getContributors)
          .extracting(Contributor::getSubmissionDigest)
          .containsExactlyInAnyOrderElementsOf(genuine);
      assertThat(actual).hasSameSizeAs(expected);
      for (int i = 0; i < actual.size(); i++) {
        isTheSame(actual.get(i), expected.get(i));
      }
      assertThat(outcomes.values().stream().mapToInt(n -> n).sum()).isGreaterThanOrEqualTo(MUTANTS);
      assertThat(outcomes.get(Outcome.REJECTED) + outcomes.get(Outcome.REPORTED))
          .as("%s; of no effect: %s", outcomes, ofNoEffect)
          .isGreaterThan(MUTANTS / 2);
      assertThat(outcomes.get(Outcome.LEFT_OUT)).as("%s", outcomes).isLessThan(MUTANTS / 5);
    }
  }

  /** The input of a run, step by step. */
  private List<Supplier<List<Raw>>> steps(AggregatorDriver driver) {
    List<Supplier<List<Raw>>> steps = new ArrayList<>();
    steps.add(() -> List.of(raw(driver, Topic.RUNS, RUN, AggregatorDriver.run(RUN))));
    steps.add(() -> List.of(raw(driver, Topic.MASKS, RUN, AggregatorDriver.mask(RUN, 0, 0, 8))));
    for (String agent : AGENTS) {
      steps.add(
          () ->
              List.of(
                  raw(driver, Topic.AGENTS, LogKeys.agent(RUN, agent), driver.joined(RUN, agent))));
    }
    steps.add(() -> List.of(raw(driver, Topic.TICKS, RUN, new Tick(RUN, 0))));
    for (int round = 0; round < ROUNDS; round++) {
      for (String agent : List.of("b", "c", "a")) {
        steps.add(() -> update(driver, agent));
      }
    }
    return steps;
  }

  /** Made when it is due, because it signs the ledger, which mutants change. */
  private List<Raw> update(AggregatorDriver driver, String agent) {
    float[] delta = new float[PARAMETERS];
    for (int i = 0; i < PARAMETERS; i++) {
      delta[i] = (agent.charAt(0) - 'a' + 1) * 0.1f + i / 7f - openRound;
    }
    TestUpdate update = driver.update(RUN, agent, openRound, 10 + agent.charAt(0) % 7, delta);
    Basis basis =
        Submissions.basis(
            AggregatorDriver.run(RUN), openRound, AggregatorDriver.mask(RUN, 0, 0, 8), closed());
    genuine.add(update.changeSubmission(submission -> submission.setBasis(basis)).digest());
    List<Raw> step = new ArrayList<>();
    for (UpdateShard shard : update.shards) {
      step.add(
          raw(driver, Topic.UPDATES, LogKeys.shard(RUN, shard.getKind(), shard.getShard()), shard));
    }
    step.add(raw(driver, Topic.SUBMISSIONS, RUN, update.submission));
    return step;
  }

  @SuppressWarnings("unchecked")
  private static Raw raw(AggregatorDriver driver, Topic topic, String key, SpecificRecord record) {
    byte[] value =
        ((RecordSerde<SpecificRecord>) driver.serdes.of(topic))
            .serialize(AggregatorDriver.name(topic), record);
    return new Raw(topic, 0, key.getBytes(StandardCharsets.UTF_8), value);
  }

  private List<AggregateShard> play(
      AggregatorDriver driver, List<Supplier<List<Raw>>> steps, int mutantsAStep) {
    List<AggregateShard> aggregates = new ArrayList<>();
    for (int s = 0; s < steps.size(); s++) {
      if (s > 0) {
        for (int i = 0; i < mutantsAStep; i++) {
          injectOne(driver);
        }
      }
      for (Raw record : steps.get(s).get()) {
        driver.sendRaw(record.topic(), record.key(), record.value());
        seen.add(record);
        if (record.topic() == Topic.SUBMISSIONS) {
          submitted.add(driver.serdes.submissions.deserialize("", record.value()).getAgentId());
        }
      }
      assertThat(driver.rejects()).isEmpty();
      ledger(driver).forEach(this::take);
      seen.addAll(driver.written(Topic.CHECKS));
      seen.addAll(driver.written(Topic.CLOSES));
      seen.addAll(driver.written(Topic.DIGESTS));
      aggregates.addAll(driver.aggregates());
    }
    return aggregates;
  }

  /** New entries in the run's ledger. Mutants may define other runs, which have their own. */
  private static List<Object> ledger(AggregatorDriver driver) {
    return driver.ledger().stream()
        .filter(entry -> entry.getRunId().equals(RUN))
        .map(LedgerEntry::getEvent)
        .toList();
  }

  private void take(Object event) {
    events.add(event);
    if (event instanceof RoundClosed closed) {
      openRound = closed.getRound() + 1;
      submitted.clear();
    }
  }

  private void injectOne(AggregatorDriver driver) {
    Raw original = seen.get(random.nextInt(seen.size()));
    Mutant mutant = mutator.mutate(original);
    Outcome outcome =
        mutant.raw().isIdenticalTo(original)
            ? Outcome.IDENTICAL
            : isStatement(driver, mutant) ? Outcome.LEFT_OUT : inject(driver, mutant);
    outcomes.merge(outcome, 1, Integer::sum);
    if (outcome == Outcome.WITHOUT_EFFECT) {
      ofNoEffect.merge(mutant.raw().topic() + " " + mutant.kind(), 1, Integer::sum);
    }
  }

  private Outcome inject(AggregatorDriver driver, Mutant mutant) {
    Raw raw = mutant.raw();
    String what = raw.topic() + " " + mutant.kind() + " " + mutant.change();
    SortedMap<String, String> before = standing(driver);
    driver.sendRaw(raw.topic(), raw.key(), raw.value());
    SortedMap<String, String> after = standing(driver);
    List<Object> ledger = ledger(driver);
    ledger.forEach(this::take);
    if (!ledger.isEmpty()) { // it is in the ledger, so the chain has changed, too
      before.computeIfPresent("progress/" + RUN, (key, value) -> withoutChain(value));
      after.computeIfPresent("progress/" + RUN, (key, value) -> withoutChain(value));
    }
    assertThat(after).as(what).isEqualTo(before);
    assertThat(ledger).as(what).allMatch(UpdateRejected.class::isInstance);
    assertThat(driver.aggregates()).as(what).isEmpty();
    boolean reported = !ledger.isEmpty();
    for (Raw check : driver.written(Topic.CHECKS)) {
      UpdateChecked checked = driver.serdes.checks.deserialize("", check.value());
      reported |= checked.getFault() != null;
    }
    List<RejectedRecord> rejects =
        driver.rejects().stream()
            .filter(rejected -> rejected.getTopic().equals(AggregatorDriver.name(raw.topic())))
            .toList();
    if (rejects.isEmpty()) {
      return reported ? Outcome.REPORTED : Outcome.WITHOUT_EFFECT;
    }
    assertThat(rejects).as(what).hasSize(1);
    assertThat(rejects.getFirst().getDetail()).as(what).isNotEmpty();
    assertThat(rejects.getFirst().getPayload())
        .as(what)
        .isEqualTo(ByteBuffer.wrap(raw.value() == null ? new byte[0] : raw.value()));
    return Outcome.REJECTED;
  }

  private static String withoutChain(String progress) {
    try {
      RunProgress copy =
          RunProgress.fromByteBuffer(ByteBuffer.wrap(HexFormat.of().parseHex(progress)));
      copy.setEventsDigest(ByteBuffer.allocate(0));
      return copy.toString();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  /** The coordinator's state of the run, without checks that nobody waits for. */
  private static SortedMap<String, String> standing(AggregatorDriver driver) {
    SortedMap<String, String> state = driver.state();
    state
        .keySet()
        .removeIf(key -> key.startsWith("check/") || !Arrays.asList(key.split("/")).contains(RUN));
    return state;
  }

  private boolean isStatement(AggregatorDriver driver, Mutant mutant) {
    if (mutant.raw().value() == null) {
      return false;
    }
    try {
      SpecificRecord record =
          driver.serdes.of(mutant.raw().topic()).deserialize("", mutant.raw().value());
      return switch (record) {
        case AgentJoined joined ->
            joined.getRunId().equals(RUN) && LogKeys.isName(joined.getAgentId());
        case UpdateSubmitted submission ->
            mutant.kind() == Kind.SEALED_FIELD
                && submission.getRound() == openRound
                && !submitted.contains(submission.getAgentId());
        case LedgerEntry entry when mutant.raw().topic() == Topic.CLOSES ->
            mutant.kind() == Kind.SEALED_FIELD
                && (entry.getEvent() instanceof RunFinished
                    || (entry.getEvent() instanceof RoundClosed closed
                        && closed.getRound() == openRound));
        default -> false;
      };
    } catch (SerializationException e) {
      return false;
    }
  }

  private List<RoundClosed> closed() {
    return events.stream()
        .filter(RoundClosed.class::isInstance)
        .map(RoundClosed.class::cast)
        .toList();
  }

  /** The digests also cover rejections, of which there are more with mutants. */
  private static int differ(RoundClosed one, RoundClosed other) {
    return one.getRound() == other.getRound()
            && one.getReason() == other.getReason()
            && contributors(one).equals(contributors(other))
            && one.getDeltaShards() == other.getDeltaShards()
        ? 0
        : 1;
  }

  private static List<?> contributors(RoundClosed closed) {
    return closed.getContributors().stream()
        .map(contributor -> List.of(contributor.getAgentId(), contributor.getWeight()))
        .toList();
  }

  /** The summands have other offsets, because mutants are between them. */
  private static void isTheSame(AggregateShard actual, AggregateShard expected) {
    assertThat(actual.getValues()).isEqualTo(expected.getValues());
    assertThat(
            List.of(
                actual.getRound(),
                actual.getKind(),
                actual.getShard(),
                actual.getTotalWeight(),
                agents(actual)))
        .isEqualTo(
            List.of(
                expected.getRound(),
                expected.getKind(),
                expected.getShard(),
                expected.getTotalWeight(),
                agents(expected)));
  }

  private static List<String> agents(AggregateShard aggregate) {
    return aggregate.getContributions().stream().map(Contribution::getAgentId).toList();
  }
}
