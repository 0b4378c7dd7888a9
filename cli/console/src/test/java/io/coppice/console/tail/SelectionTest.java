package io.coppice.console.tail;

import static io.coppice.console.tail.SampleRecords.RUN;
import static io.coppice.console.tail.SampleRecords.TIME;
import static io.coppice.console.tail.SampleRecords.aggregate;
import static io.coppice.console.tail.SampleRecords.closed;
import static io.coppice.console.tail.SampleRecords.contributor;
import static io.coppice.console.tail.SampleRecords.digest;
import static io.coppice.console.tail.SampleRecords.entry;
import static io.coppice.console.tail.SampleRecords.floats;
import static io.coppice.console.tail.SampleRecords.found;
import static io.coppice.console.tail.SampleRecords.ledger;
import static io.coppice.console.tail.SampleRecords.mask;
import static io.coppice.console.tail.SampleRecords.opened;
import static io.coppice.console.tail.SampleRecords.submission;
import static io.coppice.console.tail.SampleRecords.tombstone;
import static io.coppice.console.tail.SampleRecords.unreadable;
import static io.coppice.console.tail.SampleRecords.update;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AgentRound;
import io.coppice.schemas.CheckpointShard;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.MetricEntry;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RoundEvaluated;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Tick;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateRejected;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.avro.specific.SpecificRecord;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

class SelectionTest {

  private static final LogSerdes SERDES = new LogSerdes(new InMemoryRegistry());

  private static final AgentJoined JOINED =
      AgentJoined.newBuilder()
          .setRunId(RUN)
          .setAgentId("agent-1")
          .setJoinedAt(TIME)
          .setSampleCount(3)
          .setMaxWeight(4)
          .setPublicKey(digest(1))
          .build();

  private static Selection rounds(int first, int last) {
    return new Selection(
        Optional.empty(), Optional.of(new RoundRange(first, last)), Optional.empty());
  }

  private static Selection agent(String agent) {
    return new Selection(Optional.empty(), Optional.empty(), Optional.of(agent));
  }

  private static MetricEntry metric(Object event) {
    return MetricEntry.newBuilder().setRunId(RUN).setEvent(event).build();
  }

  private static RejectedRecord rejected(byte[] payload) {
    return new RejectedRecord(
        "coppice.updates", 0, 7L, RejectReason.LATE, "", ByteBuffer.wrap(payload));
  }

  private static RejectedRecord lateUpdate(int round, String agent) {
    return rejected(SERDES.updates.serialize("coppice.updates", update(round, agent)));
  }

  static Stream<Arguments> recordsOfRounds() {
    return Stream.of(
        Arguments.of(5, ledger(opened(5, "agent-1"))),
        Arguments.of(5, ledger(closed(5, contributor("agent-1", 1)))),
        Arguments.of(5, update(5, "agent-1")),
        Arguments.of(5, submission(5, "agent-1").build()),
        Arguments.of(5, aggregate(5, "agent-1")),
        Arguments.of(5, lateUpdate(5, "agent-1")),
        Arguments.of(5, mask(5).build()),
        Arguments.of(
            5,
            new CheckpointShard(
                RUN, 5, 2, 1, 0, 1, 1, floats(1), List.of(), List.of(0L), digest(1))),
        Arguments.of(5, metric(new RoundEvaluated(5, "evaluator", 1, 0.5, 1.0, 1.0, 0.1, null))),
        Arguments.of(-1, metric(new RoundEvaluated(-1, "evaluator", 1, 0.5, 1.0, 1.0, 0.1, null))),
        Arguments.of(5, new Tick(RUN, 5)));
  }

  @ParameterizedTest
  @MethodSource("recordsOfRounds")
  void selectsRecordsByTheRoundTheyName(int round, SpecificRecord value) {
    LogRecord found = found(Topic.ROUNDS, RUN, value);
    assertThat(rounds(round, round).contains(found, SERDES)).isTrue();
    assertThat(rounds(round - 1, round + 1).contains(found, SERDES)).isTrue();
    assertThat(rounds(round + 1, round + 2).contains(found, SERDES)).isFalse();
    assertThat(rounds(round - 2, round - 1).contains(found, SERDES)).isFalse();
  }

  static Stream<SpecificRecord> recordsOfTheRunAsAWhole() {
    return Stream.of(
        JOINED, ledger(RunFinished.newBuilder().setRounds(10).setFinishedAt(TIME).build()));
  }

  @ParameterizedTest
  @MethodSource("recordsOfTheRunAsAWhole")
  void recordsWithoutARoundMatchNoRound(SpecificRecord value) {
    assertThat(rounds(-1, 10).contains(found(Topic.ROUNDS, RUN, value), SERDES)).isFalse();
  }

  static Stream<SpecificRecord> recordsThatNameAgentOne() {
    return Stream.of(
        JOINED,
        ledger(opened(5, "agent-0", "agent-1")),
        ledger(closed(5, contributor("agent-0", 1), contributor("agent-1", 1))),
        ledger(
            UpdateRejected.newBuilder()
                .setRound(5)
                .setAgentId("agent-1")
                .setSubmissionDigest(digest(1))
                .setReason(RejectReason.LATE)
                .setDetail("")
                .build()),
        update(5, "agent-1"),
        lateUpdate(5, "agent-1"),
        submission(5, "agent-1").build(),
        aggregate(5, "agent-0", "agent-1"),
        metric(new RoundEvaluated(5, "agent-1", 1, 0.5, 1.0, 1.0, 0.1, null)),
        metric(new AgentRound(5, "agent-1", 1.0, 2L, 3L)));
  }

  @ParameterizedTest
  @MethodSource("recordsThatNameAgentOne")
  void findsAgentsInEveryField(SpecificRecord value) {
    LogRecord found = found(Topic.ROUNDS, RUN, value);
    assertThat(agent("agent-1").contains(found, SERDES)).isTrue();
    assertThat(agent("agent-2").contains(found, SERDES)).isFalse();
    assertThat(agent("agent").contains(found, SERDES)).isFalse();
  }

  @Test
  void alwaysShowsUnreadableRecords() {
    LogRecord withoutCopy = found(Topic.REJECTS, RUN, rejected(new byte[0]));
    assertThat(rounds(5, 5).contains(withoutCopy, SERDES)).isTrue();
    assertThat(rounds(5, 5).contains(unreadable(), SERDES)).isTrue();
    assertThat(agent("agent-1").contains(unreadable(), SERDES)).isTrue();
  }

  @Test
  void tombstonesBelongToTheAgentInTheirKey() {
    assertThat(agent("agent-1").contains(tombstone(), SERDES)).isTrue();
    assertThat(agent("agent-2").contains(tombstone(), SERDES)).isFalse();
    assertThat(rounds(5, 5).contains(tombstone(), SERDES)).isFalse();
  }

  @ParameterizedTest
  @CsvSource(
      nullValues = "null",
      value = {
        "demo, true",
        "demo/agent-1, true",
        "demo/delta/3, true",
        "demo-2, false",
        "other/demo, false",
        "'', false",
        "null, false"
      })
  void runIsTheFirstPartOfTheKey(String key, boolean isOfRun) {
    Selection demo = new Selection(Optional.of(RUN), Optional.empty(), Optional.empty());
    Selection all = new Selection(Optional.empty(), Optional.empty(), Optional.empty());
    assertThat(demo.isOfRun(entry(Topic.UPDATES, 0, 0, key, null))).isEqualTo(isOfRun);
    assertThat(all.isOfRun(entry(Topic.UPDATES, 0, 0, key, null))).isTrue();
  }
}
