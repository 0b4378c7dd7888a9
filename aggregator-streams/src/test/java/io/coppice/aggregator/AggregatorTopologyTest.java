package io.coppice.aggregator;

import static io.coppice.aggregator.AggregatorDriver.DEADLINE;
import static io.coppice.aggregator.AggregatorDriver.PARAMETERS;
import static io.coppice.aggregator.AggregatorDriver.RUN;
import static io.coppice.aggregator.AggregatorDriver.mask;
import static io.coppice.aggregator.AggregatorDriver.values;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.coppice.common.encoding.Encoding;
import io.coppice.schemas.AgentAccepted;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.Basis;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contribution;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.DecisionUpload;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import java.math.BigDecimal;
import java.math.MathContext;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class AggregatorTopologyTest {

  private static final float[] NONE = {};

  @RegisterExtension private final AggregatorDriver driver = new AggregatorDriver();

  // A run from beginning to end

  @Test
  void runsAllRoundsAndFinishes() {
    start();
    assertThat(driver.events(RoundOpened.class))
        .singleElement()
        .satisfies(
            o -> {
              assertThat(o.getRound()).isZero();
              assertThat(o.getParticipants()).containsExactly("a", "b", "c");
              assertThat(o.getDeadlineAt().toEpochMilli() - o.getOpenedAt().toEpochMilli())
                  .isEqualTo(DEADLINE);
            });
    for (int round = 0; round < 3; round++) {
      // b's update comes first, so it is the first summand although it is not the first
      // contributor.
      for (String agent : List.of("b", "c", "a")) {
        driver.submit(driver.update(RUN, agent, round, 20, values(agent.hashCode(), PARAMETERS)));
      }
    }
    List<Object> events = driver.ledger().stream().map(LedgerEntry::getEvent).toList();
    assertThat(events)
        .extracting(e -> (Object) e.getClass())
        .containsExactly(
            RoundClosed.class,
            RoundOpened.class,
            RoundClosed.class,
            RoundOpened.class,
            RoundClosed.class,
            RunFinished.class);
    RoundClosed first = (RoundClosed) events.get(0);
    assertThat(first.getContributors())
        .extracting(Contributor::getAgentId)
        .containsExactly("a", "b", "c");
    assertThat(first.getReason()).isEqualTo(CloseReason.ALL_REPORTED);
    assertThat(first.getDeltaShards()).isEqualTo(3);
    assertThat(((RunFinished) events.get(5)).getRounds()).isEqualTo(3);
    assertThat(driver.aggregates()).hasSize(9);
    assertThat(driver.rejects()).isEmpty();
    assertThat(AggregatorDriver.reread(driver.figures)).isZero();
  }

  @Test
  void aggregateIsTheWeightedMean() {
    start();
    List<TestUpdate> updates =
        List.of(
            driver.update(RUN, "c", 0, 40, values(1, PARAMETERS)),
            driver.update(RUN, "a", 0, 7, values(2, PARAMETERS)),
            driver.update(RUN, "b", 0, 13, values(3, PARAMETERS)));
    updates.forEach(driver::submit);

    List<AggregateShard> aggregates = driver.aggregates();
    assertThat(aggregates)
        .extracting(
            AggregateShard::getKind, AggregateShard::getShard, AggregateShard::getValueCount)
        .containsExactly(
            tuple(ShardKind.DELTA, 0, 4),
            tuple(ShardKind.DELTA, 1, 4),
            tuple(ShardKind.DELTA, 2, 2));
    for (AggregateShard aggregate : aggregates) {
      assertThat(aggregate.getTotalWeight()).isEqualTo(60);
      assertThat(aggregate.getDigest()).isEqualTo(ContentDigest.of(aggregate));
      assertThat(aggregate.getContributions())
          .extracting(Contribution::getAgentId)
          .containsExactly("c", "a", "b");
      assertThat(aggregate.getContributions())
          .extracting(Contribution::getOffset)
          .containsExactly(
              (long) aggregate.getShard(), 3L + aggregate.getShard(), 6L + aggregate.getShard());
    }
    float[] mean = joined(aggregates, ShardKind.DELTA, PARAMETERS);
    for (int i = 0; i < PARAMETERS; i++) {
      double sum = 0;
      BigDecimal exact = BigDecimal.ZERO;
      for (TestUpdate update : updates) {
        float value = decoded(update, i);
        long weight = update.submission.getWeight();
        sum += (double) weight * value;
        exact = exact.add(new BigDecimal(value).multiply(BigDecimal.valueOf(weight)));
      }
      assertThat(mean[i]).isEqualTo((float) (sum / 60));
      float nearest = exact.divide(BigDecimal.valueOf(60), MathContext.DECIMAL128).floatValue();
      assertThat(Math.abs(mean[i] - nearest)).isLessThanOrEqualTo(Math.ulp(nearest));
    }
  }

  @Test
  void addsInTheOrderOfOffsets() {
    start();
    driver.submit(driver.update(RUN, "c", 0, 20, AggregatorDriver.cancelling(0, PARAMETERS)));
    driver.submit(driver.update(RUN, "a", 0, 20, AggregatorDriver.cancelling(1, PARAMETERS)));
    driver.submit(driver.update(RUN, "b", 0, 20, AggregatorDriver.cancelling(2, PARAMETERS)));

    float third = 1f / 3;
    assertThat(joined(driver.aggregates(), ShardKind.DELTA, PARAMETERS))
        .containsExactly(third, 0, 0, third, 0, 0, third, 0, 0, third);
  }

  @Test
  void aggregatesUseTheRunsEncoding() {
    TrainingRun run = AggregatorDriver.run(RUN);
    run.getEncoding().setAggregate(TensorEncoding.BFLOAT16);
    driver.start(run);
    submitAll(0);
    assertThat(driver.events(RoundClosed.class).getFirst().getEncoding())
        .isEqualTo(TensorEncoding.BFLOAT16);
    assertThat(driver.aggregates())
        .hasSize(3)
        .allSatisfy(a -> assertThat(a.getValues().remaining()).isEqualTo(2 * a.getValueCount()));
  }

  @Test
  void sameRecordsGiveTheSameBits() {
    List<Object> once = wholeRun(driver);
    try (AggregatorDriver again = new AggregatorDriver()) {
      for (String agent : List.of("a", "b", "c")) {
        again.adopt(agent, driver.keys(agent));
      }
      assertThat(wholeRun(again)).isEqualTo(once).hasSize(9 + 3);
    }
  }

  private static List<Object> wholeRun(AggregatorDriver driver) {
    driver.start(AggregatorDriver.run(RUN));
    for (int round = 0; round < 3; round++) {
      driver.submit(driver.update(RUN, "b", round, 9, values(round, PARAMETERS)));
      driver.submit(driver.update(RUN, "a", round, 40, values(round + 10, PARAMETERS)));
      driver.submit(driver.update(RUN, "c", round, 1, values(round + 20, PARAMETERS)));
    }
    List<Object> out = new ArrayList<>(driver.aggregates());
    out.addAll(driver.events(RoundClosed.class));
    return out;
  }

  // Starting

  @Test
  void noRoundOpensWithoutItsMask() {
    driver.define(AggregatorDriver.run(RUN));
    driver.join(RUN, "a", "b", "c");
    assertThat(driver.events(RoundOpened.class)).isEmpty();
    driver.publish(mask(RUN, 0, 0, 8));
    assertThat(driver.events(RoundOpened.class)).hasSize(1);
  }

  @Test
  void definitionAgentsAndMaskMayArriveInAnyOrder() {
    driver.defineUnread(AggregatorDriver.run(RUN));
    driver.join(RUN, "b");
    driver.publish(mask(RUN, 0, 0, 8));
    driver.join(RUN, "a", "c");
    driver.define(AggregatorDriver.run(RUN));
    assertThat(driver.events(RoundOpened.class).getFirst().getParticipants())
        .containsExactly("a", "b", "c");
  }

  @Test
  void agentThatJoinsTwiceCountsOnce() {
    driver.define(AggregatorDriver.run(RUN));
    driver.publish(mask(RUN, 0, 0, 8));
    driver.join(RUN, "a", "b", "b");
    List<LedgerEntry> entries = driver.ledger();
    assertThat(entries).noneMatch(e -> e.getEvent() instanceof RoundOpened);
    assertThat(entries)
        .as("the ledger has all three joins")
        .extracting(LedgerEntry::getEvent)
        .filteredOn(AgentAccepted.class::isInstance)
        .hasSize(3);
  }

  // Deadlines

  @Test
  void stragglerIsAskedAgainAfterItRejoins() {
    start();
    driver.submit(driver.update(RUN, "a", 0, 20, values(1, PARAMETERS)));
    driver.submit(driver.update(RUN, "b", 0, 20, values(2, PARAMETERS)));
    driver.pass(DEADLINE - 1000);
    assertThat(driver.events(RoundClosed.class)).isEmpty();
    driver.pass(2000);
    List<LedgerEntry> events = driver.ledger();
    RoundClosed closed = (RoundClosed) events.get(0).getEvent();
    assertThat(closed.getReason()).isEqualTo(CloseReason.DEADLINE);
    assertThat(closed.getContributors()).hasSize(2);
    assertThat(((RoundOpened) events.get(1).getEvent()).getParticipants())
        .containsExactly("a", "b");
    assertThat(driver.aggregates()).hasSize(3);

    driver.join(RUN, "c");
    driver.submit(1, "a", "b");
    assertThat(driver.events(RoundOpened.class).getFirst().getParticipants())
        .containsExactly("a", "b", "c");
  }

  @Test
  void lateUpdatesDoNotCount() {
    start();
    driver.submit(0, "a", "b");
    TestUpdate late = driver.update(RUN, "c", 0, 20, values(3, PARAMETERS));
    driver.sendShards(late);
    driver.ledger();
    driver.passSilently(DEADLINE);
    driver.sendSubmission(late);
    List<LedgerEntry> events = driver.ledger();
    assertThat(((RoundClosed) events.get(0).getEvent()).getContributors()).hasSize(2);
    assertThat(((UpdateRejected) events.getLast().getEvent()).getReason())
        .isEqualTo(RejectReason.LATE);
  }

  @Test
  void ticksOnlyAtDeadlines() {
    start();
    driver.pass(DEADLINE - 1);
    assertThat(driver.ticks()).isEmpty();
    driver.pass(1);
    assertThat(driver.ticks()).hasSize(1);
    driver.pass(3 * DEADLINE);
    assertThat(driver.ticks()).as("only updates can close the round now").isEmpty();
  }

  @Test
  void updateWithoutAllShardsAtTheDeadlineIsIncomplete() {
    start();
    driver.submit(0, "a", "b");
    TestUpdate update = driver.update(RUN, "c", 0, 20, values(3, PARAMETERS));
    driver.sendShard(update.shards.getFirst());
    driver.sendSubmission(update);
    driver.ledger();
    driver.pass(DEADLINE + 1000);
    assertThat(driver.events(UpdateRejected.class))
        .singleElement()
        .satisfies(
            r -> {
              assertThat(r.getReason()).isEqualTo(RejectReason.INCOMPLETE);
              assertThat(r.getAgentId()).isEqualTo("c");
              assertThat(r.getSubmissionDigest()).isEqualTo(update.digest());
            });
    // Its one shard was already in the sum.
    assertThat(AggregatorDriver.reread(driver.figures)).isEqualTo(2);
    assertMean(1, 2);
  }

  @Test
  void lateJoinerIsAskedFromTheNextRoundOn() {
    start();
    driver.ledger();
    driver.join(RUN, "d");
    driver.submit(0, "d");
    assertThat(driver.rejections()).containsExactly(RejectReason.NOT_A_PARTICIPANT);
    submitAll(0);
    assertThat(driver.events(RoundOpened.class).getFirst().getParticipants())
        .containsExactly("a", "b", "c", "d");
    assertMean(1, 2, 3);
  }

  // Rejections

  @Test
  void secondSubmissionIsADuplicate() {
    start();
    driver.submit(0, "a");
    TestUpdate second = driver.update(RUN, "a", 0, 20, values(99, PARAMETERS));
    assertRejected(second, RejectReason.DUPLICATE);
    driver.submit(0, "b", "c");
    assertMean(1, 2, 3);
  }

  @Test
  void nextUpdateReplacesAnIncompleteOne() {
    start();
    TestUpdate lacking = driver.update(RUN, "a", 0, 20, values(9, PARAMETERS));
    driver.sendShard(lacking.shards.getFirst());
    driver.sendSubmission(lacking);
    driver.sendSubmission(lacking);
    TestUpdate whole = driver.update(RUN, "a", 0, 20, values(5, PARAMETERS));
    driver.submit(whole);
    assertThat(driver.events(UpdateRejected.class))
        .extracting(UpdateRejected::getReason, UpdateRejected::getSubmissionDigest)
        .containsExactly(
            tuple(RejectReason.DUPLICATE, lacking.digest()),
            tuple(RejectReason.INCOMPLETE, lacking.digest()));
    driver.submit(0, "b", "c");
    assertMean(5, 2, 3);
  }

  @Test
  void repeatedShardCountsOnce() {
    start();
    TestUpdate update = driver.update(RUN, "a", 0, 20, values(1, PARAMETERS));
    driver.submit(update);
    driver.sendShards(update);
    assertThat(driver.rejects())
        .hasSize(3)
        .extracting(RejectedRecord::getReason)
        .containsOnly(RejectReason.DUPLICATE);
    driver.submit(0, "b", "c");
    assertMean(1, 2, 3);
  }

  @Test
  void rejectsUpdatesForRoundsThatAreNotOpen() {
    start();
    submitAll(0);
    assertRejected(driver.update(RUN, "a", 0, 20, values(1, PARAMETERS)), RejectReason.LATE);
    assertRejected(driver.update(RUN, "a", 2, 20, values(1, PARAMETERS)), RejectReason.EARLY);
    assertRejected(driver.update(RUN, "a", 9, 20, values(1, PARAMETERS)), RejectReason.EARLY);
    assertThat(driver.rejects()).as("the shards are already in the log").isEmpty();
  }

  @Test
  void rejectsValuesThatAreNotFinite() {
    start();
    for (float bad : new float[] {Float.NaN, Float.NEGATIVE_INFINITY}) {
      float[] delta = values(1, PARAMETERS);
      delta[9] = bad;
      assertRejected(driver.update(RUN, "a", 0, 20, delta), RejectReason.NON_FINITE);
      assertThat(driver.rejects())
          .singleElement()
          .satisfies(
              r -> {
                assertThat(r.getReason()).isEqualTo(RejectReason.NON_FINITE);
                assertThat(r.getDetail()).contains("Value 1 of DELTA shard 2");
                assertThat(r.getPayload().remaining()).isPositive();
              });
    }
    driver.submit(0, "b", "c");
    assertMean(2, 3);
  }

  @Test
  void rejectsUpdatesOfTheWrongShape() {
    start();
    assertRejected(driver.update(RUN, "a", 0, 20, values(1, 9)), RejectReason.WRONG_SHAPE);
    assertRejected(driver.update(RUN, "a", 0, 20, values(1, 4)), RejectReason.WRONG_SHAPE);
    assertRejected(
        driver.update(RUN, "a", 0, 0, 20, values(1, PARAMETERS), values(2, PARAMETERS)),
        RejectReason.WRONG_SHAPE);
    submitAll(0);
    assertMean(1, 2, 3);
  }

  @Test
  void rejectsUpdatesUnderAnotherMask() {
    start();
    assertRejected(
        driver.update(RUN, "a", 0, 1, 20, values(1, PARAMETERS), NONE), RejectReason.WRONG_MASK);
    assertRejected(
        driver
            .update(RUN, "b", 0, 20, values(1, PARAMETERS))
            .changeShards(s -> s.setMaskVersion(1)),
        RejectReason.WRONG_MASK);
  }

  @Test
  void rejectsUpdatesThatWereTrainedFromAnotherPast() {
    start();
    ByteBuffer own = ContentDigest.of(AggregatorDriver.run(RUN));
    ByteBuffer none = ByteBuffer.allocate(0);
    ByteBuffer mask = ContentDigest.of(mask(RUN, 0, 0, 8));
    for (Basis other :
        List.of(
            new Basis(mask, none, mask, none, 0, none),
            new Basis(own, mask, mask, none, 0, none),
            new Basis(own, none, own, none, 0, none))) {
      assertRejected(
          driver
              .update(RUN, "a", 0, 20, values(1, PARAMETERS))
              .changeSubmission(s -> s.setBasis(other)),
          RejectReason.OTHER_START);
    }
    assertRejected(
        driver
            .update(RUN, "a", 0, 20, values(1, PARAMETERS))
            .changeSubmission(s -> s.setBasis(null)),
        RejectReason.MALFORMED);
    TestUpdate right = driver.update(RUN, "a", 0, 20, values(1, PARAMETERS));
    driver.submit(
        right.changeSubmission(s -> s.setBasis(new Basis(own, none, mask, none, 0, none))));
    assertThat(driver.events(UpdateRejected.class)).isEmpty();
  }

  @Test
  void rejectsAnUpdateThatIsFarLargerThanTheOthers() {
    start();
    float[] huge = new float[PARAMETERS];
    Arrays.fill(huge, 100);
    driver.submit(driver.update(RUN, "a", 0, 20, values(1, PARAMETERS)));
    driver.submit(driver.update(RUN, "b", 0, 20, huge));
    driver.submit(driver.update(RUN, "c", 0, 20, values(3, PARAMETERS)));
    List<LedgerEntry> events = driver.ledger();
    assertThat(events)
        .extracting(LedgerEntry::getEvent)
        .filteredOn(UpdateRejected.class::isInstance)
        .extracting(event -> ((UpdateRejected) event).getReason())
        .containsExactly(RejectReason.TOO_LARGE);
    assertThat(events)
        .extracting(LedgerEntry::getEvent)
        .filteredOn(RoundClosed.class::isInstance)
        .flatExtracting(event -> ((RoundClosed) event).getContributors())
        .extracting(Contributor::getAgentId)
        .containsExactly("a", "c");
  }

  @Test
  void roundAndAgentLimitTheWeight() {
    start();
    for (long weight : new long[] {0, -1, 41, Long.MAX_VALUE}) {
      assertRejected(
          driver.update(RUN, "a", 0, weight, values(1, PARAMETERS)), RejectReason.BAD_WEIGHT);
    }
    driver.submit(driver.update(RUN, "a", 0, 40, values(1, PARAMETERS)));
    assertRejected(
        driver.update(RUN, "b", 0, 20, values(1, PARAMETERS)).changeShards(s -> s.setWeight(21L)),
        RejectReason.BAD_WEIGHT);
    TrainingRun generous = AggregatorDriver.run("run-b");
    generous.getTraining().setLocalSteps(1000);
    driver.start(generous);
    assertRejected(
        driver.update("run-b", "a", 0, 51, values(1, PARAMETERS)), RejectReason.BAD_WEIGHT);
  }

  @Test
  void forgedSubmissionDoesNotCountAsAReport() {
    start();
    driver.submit(0, "a", "b");
    driver.ledger();
    TestUpdate forged =
        new TestUpdate(
            RUN,
            "c",
            io.coppice.schemas.Signatures.newKeyPair(),
            0,
            0,
            20,
            values(9, PARAMETERS),
            NONE);
    driver.submit(forged);
    assertThat(driver.ledger())
        .singleElement()
        .satisfies(
            e ->
                assertThat(((UpdateRejected) e.getEvent()).getReason())
                    .isEqualTo(RejectReason.BAD_SIGNATURE));
    driver.submit(0, "c");
    assertThat(driver.events(RoundClosed.class).getFirst().getContributors()).hasSize(3);
    assertMean(1, 2, 3);
  }

  @Test
  void rejectsShardsThatDifferFromTheSubmission() {
    start();
    TestUpdate update = driver.update(RUN, "a", 0, 20, values(1, PARAMETERS));
    update.shards.get(1).setValues(Encoding.FLOAT32.encode(values(7, PARAMETERS), 0, 4));
    assertRejected(update, RejectReason.DIGEST_MISMATCH);
  }

  @Test
  void rejectsShardsThatContradictEachOther() {
    start();
    TestUpdate update = driver.update(RUN, "a", 0, 20, values(1, PARAMETERS));
    update.shards.get(1).setWeight(19L);
    assertRejected(update, RejectReason.MALFORMED);
  }

  @Test
  void rejectedAgentMayRetryWhileTheRoundIsOpen() {
    start();
    TestUpdate first = driver.update(RUN, "a", 0, 41, values(9, PARAMETERS));
    assertRejected(first, RejectReason.BAD_WEIGHT);
    submitAll(0);
    RoundClosed closed = driver.events(RoundClosed.class).getFirst();
    assertThat(closed.getContributors()).hasSize(3);
    assertThat(closed.getReason()).isEqualTo(CloseReason.ALL_REPORTED);
    // The sums hold a's first update, so they are computed again with the second.
    assertThat(AggregatorDriver.reread(driver.figures)).isEqualTo(9);
    assertMean(1, 2, 3);
  }

  @Test
  void roundWithTooManyRejectionsWaitsForRetries() {
    start();
    TestUpdate a = driver.update(RUN, "a", 0, 20, values(1, PARAMETERS)).again();
    for (String agent : List.of("a", "b")) {
      assertRejected(
          driver.update(RUN, agent, 0, 41, values(9, PARAMETERS)), RejectReason.BAD_WEIGHT);
    }
    driver.submit(0, "c");
    assertThat(driver.ledger()).isEmpty();
    driver.submit(a);
    assertThat(driver.events(RoundClosed.class).getFirst().getContributors())
        .extracting(Contributor::getAgentId)
        .containsExactly("a", "c");
  }

  // Masks

  @Test
  void decisionRoundCarriesImportanceAndDelaysTheNext() {
    TrainingRun run = AggregatorDriver.run(RUN);
    run.getPruning().setPolicy("prunefl");
    driver.start(run);
    assertThat(driver.events(RoundOpened.class).getFirst().getImportance()).isFalse();
    submitAll(0);
    assertThat(driver.events(RoundOpened.class).getFirst().getImportance()).isTrue();
    driver.aggregates();

    float[] importance = {1, 2, 3, 4, 5, 6, 7, 8, 9, 1e30f};
    assertRejected(driver.update(RUN, "a", 1, 20, values(1, PARAMETERS)), RejectReason.WRONG_SHAPE);
    for (String agent : List.of("a", "b", "c")) {
      driver.submit(
          driver.update(
              RUN, agent, 1, 0, agent.equals("a") ? 1 : 40, values(4, PARAMETERS), importance));
    }
    assertThat(driver.events(RoundClosed.class).getFirst().getImportanceShards()).isEqualTo(3);
    assertThat(driver.aggregates()).hasSize(3);
    List<AggregateShard> shards = driver.importance();
    assertThat(shards).hasSize(3);
    float[] sum = joined(shards, ShardKind.IMPORTANCE, PARAMETERS);
    for (int i = 0; i < PARAMETERS; i++) {
      assertThat(sum[i]).as("unweighted").isEqualTo((float) (3.0 * importance[i]));
    }
    assertThat(driver.ledger()).as("the round waits for the mask").isEmpty();

    driver.publish(mask(RUN, 1, 2, 5));
    assertThat(driver.events(RoundOpened.class))
        .singleElement()
        .satisfies(o -> assertThat(o.getMaskVersion()).isEqualTo(1));
    // 7 active parameters, and importance of all 10.
    for (String agent : List.of("a", "b", "c")) {
      driver.submit(driver.update(RUN, agent, 2, 1, 20, values(4, 7), importance));
    }
    assertThat(driver.aggregates()).hasSize(2);
    assertThat(driver.importance()).hasSize(3);
    assertThat(driver.ledger().getLast().getEvent()).isInstanceOf(RunFinished.class);
  }

  @Test
  void nextRoundWaitsForItsMaskWithoutUploads() {
    TrainingRun run = AggregatorDriver.run(RUN);
    run.getPruning().setPolicy("any");
    run.getPruning().setDecisions(new DecisionSchedule(0, 2, 2, DecisionUpload.NOTHING));
    driver.start(run);
    submitAll(0);
    assertThat(driver.events(RoundOpened.class))
        .singleElement()
        .satisfies(opened -> assertThat(opened.getImportance()).isFalse());
    driver.publish(mask(RUN, 1, 1, 5));
    assertThat(driver.events(RoundOpened.class))
        .singleElement()
        .satisfies(opened -> assertThat(opened.getMaskVersion()).isEqualTo(1));
  }

  @Test
  void everyRoundDrawsItsParticipants() {
    TrainingRun run = AggregatorDriver.run(RUN);
    run.setRounds(40);
    run.getParticipation().setParticipants(2);
    driver.start(run);
    Map<String, Integer> asked = new TreeMap<>();
    for (int round = 0; round < 40; round++) {
      RoundOpened opened = driver.events(RoundOpened.class).getLast();
      assertThat(opened.getRound()).isEqualTo(round);
      assertThat(opened.getParticipants()).hasSize(2).isSorted();
      opened.getParticipants().forEach(agent -> asked.merge(agent, 1, Integer::sum));
      driver.submit(round, opened.getParticipants().toArray(String[]::new));
    }
    assertThat(asked).containsOnlyKeys("a", "b", "c");
    assertThat(asked.values()).allMatch(times -> times > 15 && times < 38);
  }

  @Test
  void roundAsksMoreAgentsIfParticipantsStaySilent() {
    TrainingRun run = AggregatorDriver.run(RUN);
    run.getParticipation().setParticipants(2);
    driver.start(run);
    List<String> drawn = driver.events(RoundOpened.class).getFirst().getParticipants();
    String other = otherThan(drawn);
    driver.submit(0, drawn.getFirst());
    driver.pass(DEADLINE + 1000);
    assertThat(driver.events(RoundOpened.class))
        .singleElement()
        .satisfies(
            again -> {
              assertThat(again.getRound()).isZero();
              assertThat(again.getParticipants()).containsExactly("a", "b", "c");
              assertThat(again.getDeadlineAt()).isAfter(again.getOpenedAt());
            });
    driver.pass(DEADLINE + 1000);
    assertThat(driver.ledger()).as("nobody is left to be asked").isEmpty();
    driver.submit(0, other);
    RoundClosed closed = (RoundClosed) driver.ledger().getFirst().getEvent();
    assertThat(closed.getContributors())
        .extracting(Contributor::getAgentId)
        .containsExactlyInAnyOrder(drawn.getFirst(), other);
  }

  @Test
  void newAgentJoinsAnOverdueRound() {
    start();
    driver.submit(0, "a", "b");
    driver.pass(DEADLINE + 1000); // c is missing
    driver.ledger();
    driver.submit(1, "a");
    driver.pass(DEADLINE + 1000);
    assertThat(driver.ledger()).isEmpty();
    driver.join(RUN, "c");
    assertThat(driver.events(RoundOpened.class).getFirst().getParticipants())
        .containsExactly("a", "b", "c");
    driver.submit(1, "c");
    driver.pass(DEADLINE + 1000);
    assertThat(driver.events(RoundClosed.class).getFirst().getContributors()).hasSize(2);
  }

  private static String otherThan(List<String> agents) {
    return Stream.of("a", "b", "c").filter(agent -> !agents.contains(agent)).findFirst().get();
  }

  @Test
  void rejectsUpdatesFromAgentsThatWereNotAsked() {
    TrainingRun run = AggregatorDriver.run(RUN);
    run.getParticipation().setParticipants(2);
    driver.start(run);
    List<String> asked = driver.events(RoundOpened.class).getFirst().getParticipants();
    assertRejected(
        driver.update(RUN, otherThan(asked), 0, 40, values(1, PARAMETERS)),
        RejectReason.NOT_A_PARTICIPANT);
  }

  @Test
  void rejectsUnexpectedMasks() {
    start();
    driver.publish(mask(RUN, 0, 0, 8));
    driver.publish(mask(RUN, 1, 1, 5));
    driver.publish(mask(RUN, 2, 1, 5));
    assertThat(driver.refusals())
        .containsExactly(RejectReason.DUPLICATE, RejectReason.WRONG_MASK, RejectReason.WRONG_MASK);
  }

  @Test
  void rejectsRecordsForARoundBeforeTheFirst() {
    start();
    driver.publish(mask(RUN, 0, -1, 8));
    assertThat(driver.refusals()).containsExactly(RejectReason.WRONG_MASK);

    driver.ledger();
    driver.submit(driver.update(RUN, "a", -1, 20, values(1, PARAMETERS)));
    assertThat(driver.rejections()).containsExactly(RejectReason.LATE);
  }

  // Others

  @Test
  void runsAreIndependent() {
    start();
    driver.start(AggregatorDriver.run("run-b"));
    driver.ledger();
    for (String agent : List.of("a", "b", "c")) {
      driver.submit(driver.update(RUN, agent, 0, 20, values(1, PARAMETERS)));
      driver.submit(driver.update("run-b", agent, 0, 20, values(2, PARAMETERS)));
    }
    assertThat(driver.ledger())
        .filteredOn(e -> e.getEvent() instanceof RoundClosed)
        .extracting(LedgerEntry::getRunId)
        .containsExactly(RUN, "run-b");
    List<AggregateShard> aggregates = driver.aggregates();
    assertThat(
            joined(
                aggregates.stream().filter(a -> a.getRunId().equals(RUN)).toList(),
                ShardKind.DELTA,
                PARAMETERS))
        .isEqualTo(values(1, PARAMETERS));
    assertThat(
            joined(
                aggregates.stream().filter(a -> a.getRunId().equals("run-b")).toList(),
                ShardKind.DELTA,
                PARAMETERS))
        .isEqualTo(values(2, PARAMETERS));
  }

  @ParameterizedTest
  @EnumSource(
      names = {
        "UPDATES",
        "CLOSES",
        "RUNS",
        "COMMANDS",
        "AGENTS",
        "SUBMISSIONS",
        "MASKS",
        "CHECKS",
        "DIGESTS",
        "TICKS"
      })
  void runSurvivesGarbage(Topic topic) {
    start();
    byte[][] garbage = {
      null,
      {},
      {0},
      {1, 2, 3, 4, 5, 6, 7, 8},
      {0, 0x7f, 0, 0, 0, 1, 2, 3}, // a schema that does not exist
      {0, 0, 0, 0, 1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1}, // garbage
      new LogSerdes(new InMemoryRegistry())
          .ticks.serialize("x", new io.coppice.schemas.Tick("Not A Run", 1)),
    };
    for (byte[] value : garbage) {
      driver.sendRaw(topic, new byte[] {-1, 0, 7}, value);
    }
    assertThat(driver.rejects())
        .hasSize(garbage.length)
        .allSatisfy(r -> assertThat(r.getTopic()).isEqualTo(AggregatorDriver.name(topic)))
        .extracting(RejectedRecord::getReason)
        .contains(RejectReason.UNDECODABLE);
    submitAll(0);
    assertThat(driver.events(RoundClosed.class).getFirst().getContributors()).hasSize(3);
    assertThat(driver.aggregates()).hasSize(3);
  }

  @Test
  void rejectsInvalidDefinitions() {
    List<Consumer<TrainingRun>> bends =
        List.of(
            r -> r.setRunId("Not A Name"),
            r -> r.getParticipation().setQuorum(0),
            r -> r.getParticipation().setParticipants(1),
            r -> r.setUpdates(null),
            r -> r.getUpdates().setLastLengths(List.of(-1)),
            r -> r.getUpdates().setSensitivity(Double.NaN),
            r ->
                r.getPruning().setDecisions(new DecisionSchedule(-1, 1, 5, DecisionUpload.NOTHING)),
            r ->
                r.getPruning().setDecisions(new DecisionSchedule(0, 0, 5, DecisionUpload.NOTHING)));
    for (Consumer<TrainingRun> bend : bends) {
      TrainingRun run = AggregatorDriver.run(RUN);
      bend.accept(run);
      driver.defineAsStated(run);
      assertThat(driver.refusals()).containsExactly(RejectReason.MALFORMED);
    }
    driver.define(AggregatorDriver.run(RUN));
    driver.define(AggregatorDriver.run(RUN));
    assertThat(driver.refusals()).containsExactly(RejectReason.DUPLICATE);
  }

  @Test
  void rejectsUpdatesForUnknownRuns() {
    driver.submit(driver.update("no-run", "a", 0, 20, values(1, PARAMETERS)));
    assertThat(driver.refusals()).containsExactly(RejectReason.UNKNOWN_RUN);
  }

  // Helpers

  private void start() {
    driver.start(AggregatorDriver.run(RUN));
  }

  private void submitAll(int round) {
    driver.submit(round, "a", "b", "c");
  }

  private void assertRejected(TestUpdate update, RejectReason reason) {
    driver.ledger();
    driver.submit(update);
    assertThat(driver.events(UpdateRejected.class))
        .singleElement()
        .satisfies(
            r -> {
              assertThat(r.getReason()).as(r.getDetail()).isEqualTo(reason);
              assertThat(r.getAgentId()).isEqualTo(update.submission.getAgentId());
              assertThat(r.getDetail()).isNotBlank();
            });
  }

  /**
   * Checks that the first aggregate is the mean of the {@link AggregatorDriver#values} of these
   * seeds.
   */
  private void assertMean(int... seeds) {
    float[] mean = joined(driver.aggregates(), ShardKind.DELTA, PARAMETERS);
    for (int i = 0; i < PARAMETERS; i++) {
      double sum = 0;
      for (int seed : seeds) {
        sum += 20.0 * values(seed, PARAMETERS)[i];
      }
      assertThat(mean[i]).isEqualTo((float) (sum / (20.0 * seeds.length)));
    }
  }

  private static float[] joined(List<AggregateShard> aggregates, ShardKind kind, int values) {
    float[] joined = new float[values];
    for (AggregateShard a : aggregates) {
      if (a.getKind() == kind) {
        Encoding.valueOf(a.getEncoding().name())
            .decode(a.getValues(), joined, TestUpdate.SHARDS.from(a.getShard()), a.getValueCount());
      }
    }
    return joined;
  }

  private static float decoded(TestUpdate update, int index) {
    float[] shard = new float[4];
    var s = update.shards.get(index / 4);
    Encoding.FLOAT32.decode(s.getValues(), shard, 0, s.getValueCount());
    return shard[index % 4];
  }
}
