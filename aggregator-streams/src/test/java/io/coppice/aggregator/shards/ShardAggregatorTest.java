package io.coppice.aggregator.shards;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.coppice.aggregator.AggregatorDriver;
import io.coppice.aggregator.MemoryLog;
import io.coppice.aggregator.MockTask;
import io.coppice.aggregator.TestPacing;
import io.coppice.aggregator.TestUpdate;
import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.task.RawRecord;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.protocol.LogTensors;
import io.coppice.schemas.AggregateDigest;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.DroppedSum;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardDigest;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TensorEncoding;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.Unblinding;
import io.coppice.schemas.UpdateChecked;
import io.coppice.schemas.UpdateShard;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.KeyPair;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.streams.processor.TaskId;
import org.apache.kafka.streams.processor.api.Record;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The task of partition 1 of 3, which has shards 1, 4, 7, ... */
class ShardAggregatorTest {

  private static final String RUN = "run-a";
  private static final int PARTITION = 1;
  private static final int PARTITIONS = 3;
  private static final int PARAMETERS = 22; // shards 0 to 5, so 1 and 4 here
  private static final float[] NONE = {};

  @TempDir Path directory;
  private final KeyPair keys = Signatures.newKeyPair();
  private List<Unblinding> unblindings = List.of();
  private final LogSerdes serdes = new LogSerdes(new InMemoryRegistry());
  private final MemoryLog updates = new MemoryLog();
  private final TestPacing pacing = new TestPacing();
  private final Queue<Runnable> otherThread = new ArrayDeque<>();
  private MockTask task;
  private final SimpleMeterRegistry figures = new SimpleMeterRegistry();
  private final Telemetry telemetry = new Telemetry(figures);
  private ShardAggregator aggregator;
  private long offset;

  @BeforeEach
  void create() {
    task = new MockTask(ShardAggregator.STORE, new TaskId(0, PARTITION), directory);
    restart(ShardAggregator.DEFAULT_ROOM);
  }

  /** Restarts the task. The heap is lost; the store and the log are not. */
  private void restart(long room) {
    task.restart();
    aggregator =
        new ShardAggregator(
            new TaskSetup(
                "",
                serdes,
                new Sizing(PARTITIONS, 1, Optional.empty()),
                () -> updates,
                pacing,
                telemetry),
            room);
    aggregator.init(task.context);
  }

  @Test
  void reportsAnUpdateWhenAllItsShardsHaveArrived() {
    TestUpdate update = update("a", 0, 20, values(1));
    send(update.shards.get(1));
    assertThat(task.forwarded(UpdateChecked.class)).isEmpty();
    send(update.shards.get(4));
    assertThat(task.forwarded(UpdateChecked.class))
        .singleElement()
        .satisfies(
            c -> {
              assertThat(c.getPartition()).isEqualTo(PARTITION);
              assertThat(c.getFault()).isNull();
              assertThat(c.getSubmission()).isEqualTo(update.digest());
              assertThat(c.getShards())
                  .containsExactly(
                      update.submission.getShards().get(1), update.submission.getShards().get(4));
            });
  }

  @Test
  void rejectsShardsUnderTheWrongKey() {
    UpdateShard shard = update("a", 0, 20, values(1)).shards.get(PARTITION);
    send(shard, LogKeys.shard("another-run", shard.getKind(), shard.getShard()));
    assertThat(task.forwarded(UpdateChecked.class))
        .extracting(UpdateChecked::getFault)
        .containsExactly(RejectReason.MALFORMED);
  }

  @Test
  void waitsForDeltaAndImportance() {
    TestUpdate update =
        new TestUpdate(RUN, "a", keys, 0, 0, 20, values(1), Arrays.copyOf(values(2), 8));
    send(update.shards.get(7)); // importance 1
    send(update.shards.get(4));
    assertThat(task.forwarded(UpdateChecked.class)).isEmpty();
    send(update.shards.get(1));
    assertThat(task.forwarded(UpdateChecked.class).getFirst().getShards())
        .extracting(ShardDigest::getKind, ShardDigest::getShard)
        .containsExactly(
            tuple(ShardKind.DELTA, 1), tuple(ShardKind.DELTA, 4), tuple(ShardKind.IMPORTANCE, 1));
  }

  @Test
  void takesOtherShardsOfAnotherRun() {
    String run =
        IntStream.range(0, 100)
            .mapToObj(i -> "run-" + i)
            .filter(id -> LogKeys.shardPartition(id, 2, PARTITIONS) == PARTITION)
            .findFirst()
            .orElseThrow();
    TestUpdate update = new TestUpdate(run, "a", keys, 0, 0, 20, values(1), NONE);
    update.shards.stream()
        .filter(shard -> LogKeys.shardPartition(run, shard.getShard(), PARTITIONS) == PARTITION)
        .forEach(this::send);

    assertThat(task.forwarded(UpdateChecked.class).getFirst().getShards())
        .extracting(ShardDigest::getShard)
        .containsExactly(2, 5);
  }

  @Test
  void rejectsShardsInTheWrongPartition() {
    send(update("a", 0, 20, values(1)).shards.getFirst());
    assertThat(task.forwarded(RejectedRecord.class).getFirst().getReason())
        .isEqualTo(RejectReason.MALFORMED);
    assertThat(task.forwarded(UpdateChecked.class).getFirst().getFault())
        .isEqualTo(RejectReason.MALFORMED);
  }

  @Test
  void rejectsShardsWithContradictoryFields() {
    UpdateShard shard = update("a", 0, 20, values(1)).shards.get(1);
    for (UpdateShard bad :
        List.of(
            UpdateShard.newBuilder(shard).setShard(7).build(),
            UpdateShard.newBuilder(shard).setShard(-2).build(),
            UpdateShard.newBuilder(shard).setDeltaShards(0).build(),
            UpdateShard.newBuilder(shard).setDeltaShards(Integer.MAX_VALUE).build(),
            UpdateShard.newBuilder(shard).setImportanceShards(-1).build(),
            UpdateShard.newBuilder(shard).setValueCount(3).build(),
            UpdateShard.newBuilder(shard).setValueCount(0).build(),
            UpdateShard.newBuilder(shard).setValueCount(1 << 30).build(), // times 4 is 0 as int
            UpdateShard.newBuilder(shard).setEncoding(TensorEncoding.BFLOAT16).build(),
            UpdateShard.newBuilder(shard).setRound(-1).build(),
            UpdateShard.newBuilder(shard).setAgentId("Not A Name").build(),
            UpdateShard.newBuilder(shard).setSubmission(ByteBuffer.allocate(31)).build())) {
      task.context.resetForwards();
      send(bad);
      assertThat(task.forwarded(UpdateChecked.class).stream().filter(c -> c.getFault() == null))
          .as("%s", bad)
          .isEmpty();
      assertThat(task.context.forwarded()).as("%s", bad).isNotEmpty();
    }
    assertThat(task.content()).containsOnlyKeys("#origin", "#position");
  }

  @Test
  void rejectsDamagedEightBitFloats() {
    float[] importance = new float[PARAMETERS];
    importance[TestUpdate.SHARDS.from(1) + 1] = 3;
    TestUpdate update = new TestUpdate(RUN, "a", null, 0, 0, 20, values(1), importance);
    UpdateShard shard =
        update.shards.stream()
            .filter(s -> s.getKind() == ShardKind.IMPORTANCE && s.getShard() == 1)
            .findFirst()
            .orElseThrow();
    assertThat(shard.getValueCount()).isEqualTo(4);
    // The bytes are the unit and four codes. The second value is 3.
    assertThat(reason(shard, 4, 0x75, 0, 0xfc, 0, 0)).isNull();
    assertThat(reason(shard, 4, 0xf4, 0, 0xfc, 0, 0)).isEqualTo(RejectReason.MALFORMED);
    assertThat(reason(shard, 4, 0xff, 0, 0, 0, 0)).isEqualTo(RejectReason.NON_FINITE);
    assertThat(reason(shard, 4, 0x75)).isEqualTo(RejectReason.WRONG_SHAPE);
    assertThat(reason(shard, 0, 0x75)).isEqualTo(RejectReason.WRONG_SHAPE);
    assertThat(reason(shard, 4)).isEqualTo(RejectReason.WRONG_SHAPE);
    assertThat(reason(shard, Integer.MAX_VALUE, 0x75, 0x02, 0xfc))
        .isEqualTo(RejectReason.WRONG_SHAPE);
  }

  /** The reason to reject a shard with these bytes in UFLOAT8; null if it is valid. */
  private RejectReason reason(UpdateShard shard, int count, int... bytes) {
    restart(ShardAggregator.DEFAULT_ROOM);
    ByteBuffer values = ByteBuffer.allocate(bytes.length);
    for (int value : bytes) {
      values.put((byte) value);
    }
    send(
        UpdateShard.newBuilder(shard)
            .setAgentId("a" + offset)
            .setEncoding(TensorEncoding.UFLOAT8)
            .setValueCount(count)
            .setValues(values.flip())
            .build());
    List<RejectedRecord> rejected = task.forwarded(RejectedRecord.class);
    return rejected.isEmpty() ? null : rejected.getFirst().getReason();
  }

  @Test
  void restartDuringARoundDoesNotChangeTheSum() {
    List<TestUpdate> round = round(0);
    round.forEach(this::send);
    close(0, round);
    List<AggregateShard> undisturbed = task.forwarded(AggregateShard.class);
    assertThat(undisturbed).extracting(AggregateShard::getShard).containsExactly(1, 4);
    assertThat(AggregatorDriver.reread(figures)).isZero();

    List<TestUpdate> next = round(1);
    for (TestUpdate update : next) {
      send(update);
      restart(ShardAggregator.DEFAULT_ROOM);
    }
    int rebuilt = AggregatorDriver.reread(figures);
    assertThat(rebuilt).isEqualTo(2 + 4 + 6);
    assertThat(
            figures.get("coppice.shard.reread.records").tag("cause", "rebuild").counter().count())
        .isEqualTo(rebuilt);
    close(1, next);
    List<AggregateShard> disturbed = task.forwarded(AggregateShard.class);
    assertThat(AggregatorDriver.reread(figures))
        .as("the rebuilt sums are correct")
        .isEqualTo(rebuilt);
    assertThat(disturbed)
        .extracting(AggregateShard::getValues)
        .isEqualTo(undisturbed.stream().map(AggregateShard::getValues).toList());
  }

  @Test
  void reportsAnUpdateThatARestartInterrupted() {
    TestUpdate update = update("a", 0, 20, values(1));
    send(update.shards.get(1));
    restart(ShardAggregator.DEFAULT_ROOM);
    send(update.shards.get(4));
    assertThat(task.forwarded(UpdateChecked.class).getFirst().getShards()).hasSize(2);
  }

  @Test
  void reportsNumbersOfMixedWidthsWithoutAddingThem() {
    TestUpdate mixed = update("a", 0, 20, values(1));
    send(blinded(mixed.shards.get(1), TensorEncoding.INT16));
    send(blinded(update("b", 0, 20, values(2)).shards.get(1), TensorEncoding.INT32));
    restart(ShardAggregator.DEFAULT_ROOM);
    send(blinded(mixed.shards.get(4), TensorEncoding.INT32));
    assertThat(task.forwarded(UpdateChecked.class).getFirst().getEncodings())
        .containsExactly(TensorEncoding.INT16, TensorEncoding.INT32);
  }

  private static UpdateShard blinded(UpdateShard shard, TensorEncoding encoding) {
    int count = shard.getValueCount();
    return UpdateShard.newBuilder(shard)
        .setEncoding(encoding)
        .setValues(LogTensors.encoding(encoding).encode(new float[count], 0, count))
        .build();
  }

  @Test
  void sumsAtTheEndOfTheRoundIfTheHeapIsFull() {
    List<TestUpdate> round = round(0);
    round.forEach(this::send);
    close(0, round);
    List<ByteBuffer> withRoom =
        task.forwarded(AggregateShard.class).stream().map(AggregateShard::getValues).toList();

    restart(5); // a single shard of 4 values
    List<TestUpdate> next = round(1);
    next.forEach(this::send);
    close(1, next);
    assertThat(task.forwarded(AggregateShard.class))
        .extracting(AggregateShard::getValues)
        .isEqualTo(withRoom);
    assertThat(AggregatorDriver.reread(figures)).isEqualTo(3);
    assertThat(figures.get("coppice.shard.reread.records").tag("cause", "close").counter().count())
        .isEqualTo(3);
    assertThat(figures.get("coppice.shard.reread").tag("cause", "close").timer().count())
        .isEqualTo(1);
  }

  /** Closes round 0 without any trouble, and returns the values of its aggregates. */
  private List<ByteBuffer> undisturbed() {
    List<TestUpdate> round = round(0);
    round.forEach(this::send);
    close(0, round);
    List<ByteBuffer> values = aggregates();
    task.context.resetForwards();
    return values;
  }

  private List<ByteBuffer> aggregates() {
    return task.forwarded(AggregateShard.class).stream().map(AggregateShard::getValues).toList();
  }

  private void closeWithARejectedUpdate(int number) {
    send(update("stranger", number, 1, values(9)));
    List<TestUpdate> round = round(number);
    round.forEach(this::send);
    close(number, round);
  }

  /** Runs the timers, and delivers the wake-up that the task has sent. Returns false if none. */
  private boolean wakeUp() {
    task.context.scheduledPunctuators().stream()
        .filter(timer -> !timer.cancelled())
        .forEach(timer -> timer.getPunctuator().punctuate(0));
    var sent = task.context.forwarded(ShardAggregator.WAKE_UPS);
    task.context.resetForwards();
    for (var forward : sent) {
      byte[] value = serdes.closes.serialize("closes", (LedgerEntry) forward.record().value());
      process(updates.append(Topic.CLOSES, PARTITION, 0, forward.record().key(), value, List.of()));
    }
    return !sent.isEmpty();
  }

  private void allowOneAggregate() {
    AtomicBoolean hasRoom = new AtomicBoolean(true);
    pacing.hasRoom = () -> hasRoom.getAndSet(false);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anotherThreadRereadsAfterARejection(boolean restarts) {
    List<ByteBuffer> expected = undisturbed();
    pacing.rereader = otherThread::add;

    closeWithARejectedUpdate(1);
    assertThat(aggregates()).isEmpty();
    if (restarts) {
      restart(ShardAggregator.DEFAULT_ROOM);
      otherThread.remove();
    }
    assertThat(wakeUp()).isFalse();
    send(new TestUpdate(RUN, "late", keys, 1, 0, 20, values(1), NONE).shards.get(1));
    assertThat(faults()).as("the task still answers").containsExactly(RejectReason.LATE);
    assertThat(AggregatorDriver.reread(figures)).isZero();
    otherThread.remove().run();

    assertThat(wakeUp()).isTrue();
    assertThat(aggregates()).isEqualTo(expected);
    assertThat(task.forwarded(AggregateDigests.class)).hasSize(1);
    assertThat(wakeUp()).isFalse();
    assertThat(task.content())
        .containsOnlyKeys("#origin", "#position", "closed/" + RUN, "digests/" + RUN);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aLargeCloseTakesSeveralTransactions(boolean restarts) {
    List<ByteBuffer> expected = undisturbed();
    List<TestUpdate> round = round(1);
    round.forEach(this::send);

    allowOneAggregate();
    close(1, round);
    assertThat(aggregates()).containsExactly(expected.getFirst());
    assertThat(task.forwarded(AggregateDigests.class)).isEmpty();
    if (restarts) {
      restart(ShardAggregator.DEFAULT_ROOM);
    }
    allowOneAggregate();
    wakeUp();

    assertThat(aggregates()).containsExactly(expected.getLast());
    assertThat(task.forwarded(AggregateDigests.class).getFirst().getShards())
        .extracting(AggregateDigest::getShard)
        .containsExactly(1, 4);
    assertThat(AggregatorDriver.reread(figures)).isEqualTo(restarts ? 3 : 0);
  }

  @Test
  void anotherThreadRereadsAtAStartWhileTheInputIsHeld() {
    round(0).forEach(this::send);
    pacing.restorer = otherThread::add;

    restart(ShardAggregator.DEFAULT_ROOM);
    wakeUp();
    assertThat(AggregatorDriver.reread(figures)).isZero();
    assertThat(pacing.isHolding).isTrue();
    otherThread.remove().run();
    wakeUp();

    assertThat(AggregatorDriver.reread(figures)).isEqualTo(6);
    assertThat(pacing.isHolding).isFalse();
  }

  @Test
  void aCloseThatOvertakesItsUpdatesWaitsForThem() {
    List<ByteBuffer> expected = undisturbed();
    List<TestUpdate> round = round(1);
    List<RawRecord> unread =
        round.stream()
            .flatMap(update -> Stream.of(update.shards.get(1), update.shards.get(4)))
            .map(shard -> append(shard, LogKeys.shard(RUN, shard.getKind(), shard.getShard())))
            .toList();

    close(1, round);
    assertThat(task.forwarded(UpdateChecked.class)).isEmpty();
    unread.forEach(this::process);
    wakeUp();

    assertThat(aggregates()).isEqualTo(expected);
    assertThat(telemetry.faults()).isEmpty();
  }

  @Test
  void updatesThatVanishDuringACloseCauseARebuild() {
    pacing.rereader = otherThread::add;
    closeWithARejectedUpdate(0);
    updates.expire(Topic.UPDATES, PARTITION);
    otherThread.remove().run();

    wakeUp();

    assertThat(task.content()).doesNotContainKey("#origin");
    assertThatThrownBy(this::wakeUp).hasMessageContaining("is gone or has changed");
  }

  @Test
  void unknownContributorIsAnError() {
    List<TestUpdate> round = round(0);
    send(round.get(0));
    close(0, round);
    assertThat(task.forwarded(AggregateShard.class)).isEmpty();
    assertThat(task.forwarded(RejectedRecord.class))
        .singleElement()
        .satisfies(
            rejected -> {
              assertThat(rejected.getReason()).isEqualTo(RejectReason.INCOMPLETE);
              assertThat(rejected.getDetail()).contains("partition 1 never had its DELTA shard 1");
            });
    assertThat(telemetry.faults())
        .singleElement()
        .asString()
        .startsWith("Round 0 of run run-a closed with agent a, but partition 1");

    round.subList(1, round.size()).forEach(this::send);
    close(0, round);
    assertThat(telemetry.faults()).as("the round is closed after all").isEmpty();
  }

  @Test
  void changedLogIsReadAgain() {
    send(update("a", 0, 20, values(1)));
    TestUpdate other = update("a", 0, 20, values(2));
    updates.recreate(Topic.UPDATES, PARTITION);
    append(other.shards.get(1), LogKeys.shard(RUN, ShardKind.DELTA, 1));
    append(other.shards.get(4), LogKeys.shard(RUN, ShardKind.DELTA, 4));

    restart(ShardAggregator.DEFAULT_ROOM);
    close(0, List.of(other));

    assertThat(task.forwarded(UpdateChecked.class))
        .extracting(UpdateChecked::getSubmission)
        .containsExactly(other.digest());
  }

  @Test
  void acceptsUpdatesUpToOneRoundAhead() {
    send(update("a", 1, 20, values(1)));
    send(update("b", 2, 20, values(1)));
    assertThat(faults()).containsExactly(null, RejectReason.EARLY, RejectReason.EARLY);
    close(0, List.of(update("c", 0, 20, new float[] {1, 2})));
    send(update("b", 2, 20, values(1)));
    send(update("d", 3, 20, values(1)));
    assertThat(faults())
        .containsExactly(
            null,
            RejectReason.EARLY,
            RejectReason.EARLY,
            null,
            RejectReason.EARLY,
            RejectReason.EARLY);
  }

  private List<RejectReason> faults() {
    return task.forwarded(UpdateChecked.class).stream().map(UpdateChecked::getFault).toList();
  }

  @Test
  void commitsAfterAnAggregate() {
    List<TestUpdate> round = round(0);
    round.forEach(this::send);
    assertThat(task.context.committed()).as("any first report may be the last").isTrue();
    task.context.resetCommit();
    close(0, round);
    assertThat(task.context.committed()).isTrue();
  }

  @Test
  void commitsAfterTheLastReport() {
    List<TestUpdate> round = round(0);
    round.forEach(this::send);
    close(0, round);
    task.context.resetCommit();
    List<TestUpdate> next = round(1);
    TestUpdate last = next.getFirst();
    send(last.shards.get(1));
    next.subList(1, next.size()).forEach(this::send);
    assertThat(task.context.committed()).as("a shard is missing").isFalse();
    send(last.shards.get(4));
    assertThat(task.context.committed()).isTrue();
  }

  @Test
  void commitsOnceForAllKeepers() {
    List<TestUpdate> round = round(0);
    round.forEach(this::send);
    unblindings =
        round.stream()
            .skip(1)
            .map(update -> new Unblinding(update.submission.getAgentId(), update.digest()))
            .toList();
    close(0, round.subList(0, 1));
    List<Boolean> commits = new ArrayList<>();
    for (TestUpdate update : round(1)) {
      task.context.resetCommit();
      send(update);
      commits.add(task.context.committed());
    }
    assertThat(commits).as("the agent, then two keepers").containsExactly(true, false, true);
  }

  @ParameterizedTest
  @CsvSource({"2147483647, 4000000, MALFORMED", "50331648, 4194304, WRONG_SHAPE"})
  void rejectsADroppedRoundThatIsTooLargeForMemoryOrForARecord(
      int values, int shardValues, RejectReason reason) {
    DroppedSum dropped =
        DroppedSum.newBuilder()
            .setValues(values)
            .setShardValues(shardValues)
            .setSilentKeepers(List.of())
            .build();

    close(0, Math.ceilDiv(values, shardValues), 0, List.of(), dropped);

    assertThat(task.forwarded(AggregateShard.class)).isEmpty();
    assertThat(task.forwarded(RejectedRecord.class))
        .extracting(RejectedRecord::getReason)
        .containsExactly(reason);
  }

  @Test
  void repeatedCloseIsSummedOnce() {
    List<TestUpdate> round = round(0);
    round.forEach(this::send);
    close(0, round);
    close(0, round);
    assertThat(task.forwarded(AggregateShard.class)).hasSize(2);
    assertThat(task.forwarded(AggregateDigests.class)).hasSize(1);
  }

  @Test
  void keepsNoReferencesOfAClosedRound() {
    List<TestUpdate> round = round(0);
    round.forEach(this::send);
    close(0, round);
    assertThat(task.content())
        .containsOnlyKeys("#origin", "#position", "closed/" + RUN, "digests/" + RUN);
    restart(ShardAggregator.DEFAULT_ROOM);
    send(round.get(0).shards.get(1));
    assertThat(task.forwarded(UpdateChecked.class).getFirst().getFault())
        .isEqualTo(RejectReason.LATE);
  }

  @Test
  void partitionWithoutShardsOnlyNotesTheClose() {
    TestUpdate small = update("a", 0, 20, new float[] {1, 2});
    close(0, List.of(small));
    assertThat(task.context.forwarded()).isEmpty();
  }

  @Test
  void sendsTheDigestsToTheCoordinator() {
    TestUpdate update =
        new TestUpdate(RUN, "a", keys, 0, 0, 20, values(1), Arrays.copyOf(values(2), 8));
    send(update);
    close(0, 6, 2, List.of(update));
    assertThat(task.forwarded(AggregateDigests.class))
        .singleElement()
        .satisfies(
            told -> {
              assertThat(told.getRunId()).isEqualTo(RUN);
              assertThat(told.getRound()).isZero();
              assertThat(told.getPartition()).isEqualTo(PARTITION);
              assertThat(told.getShards())
                  .extracting(AggregateDigest::getKind, AggregateDigest::getShard)
                  .containsExactly(
                      tuple(ShardKind.DELTA, 1),
                      tuple(ShardKind.DELTA, 4),
                      tuple(ShardKind.IMPORTANCE, 1));
              assertThat(told.getShards())
                  .extracting(AggregateDigest::getDigest)
                  .isEqualTo(
                      task.forwarded(AggregateShard.class).stream()
                          .map(AggregateShard::getDigest)
                          .toList())
                  .isEqualTo(
                      task.forwarded(AggregateShard.class).stream()
                          .map(ContentDigest::of)
                          .toList());
            });
    assertThat(
            task.context.forwarded().stream()
                .filter(f -> f.childName().equals(Optional.of(ShardAggregator.DIGESTS))))
        .singleElement()
        .satisfies(f -> assertThat((byte[]) f.record().key()).isEqualTo(RUN.getBytes(UTF_8)));
  }

  // Helpers

  private List<TestUpdate> round(int round) {
    return List.of(
        update("c", round, 8, cancelling(0, 8)),
        update("a", round, 32, cancelling(1, 32)),
        update("b", round, 1, cancelling(2, 1)));
  }

  private TestUpdate update(String agent, int round, long weight, float[] delta) {
    return new TestUpdate(RUN, agent, keys, round, 0, weight, delta, NONE);
  }

  private void send(TestUpdate update) {
    update.shards.stream().filter(s -> s.getShard() % PARTITIONS == PARTITION).forEach(this::send);
  }

  private void send(UpdateShard shard) {
    send(shard, LogKeys.shard(shard.getRunId(), shard.getKind(), shard.getShard()));
  }

  private void send(UpdateShard shard, String key) {
    process(append(shard, key));
  }

  private RawRecord append(UpdateShard shard, String key) {
    offset++;
    byte[] value = serdes.updates.serialize("updates", shard);
    return updates.append(Topic.UPDATES, PARTITION, 0, key.getBytes(UTF_8), value, List.of());
  }

  private void process(RawRecord record) {
    task.context.setRecordMetadata(record.topic().suffix(), PARTITION, record.offset());
    aggregator.process(new Record<>(record.key(), record.value(), 0));
  }

  private void close(int round, List<TestUpdate> contributors) {
    close(round, contributors.getFirst().shards.size(), 0, contributors);
  }

  private void close(
      int round, int deltaShards, int importanceShards, List<TestUpdate> contributors) {
    close(round, deltaShards, importanceShards, contributors, null);
  }

  private void close(
      int round,
      int deltaShards,
      int importanceShards,
      List<TestUpdate> contributors,
      DroppedSum dropped) {
    RoundClosed closed =
        new RoundClosed(
            round,
            0,
            false,
            CloseReason.ALL_REPORTED,
            contributors.stream()
                .map(
                    u ->
                        new Contributor(
                            u.submission.getAgentId(), u.submission.getWeight(), u.digest()))
                .toList(),
            deltaShards,
            importanceShards,
            TensorEncoding.FLOAT32,
            Instant.EPOCH,
            ByteBuffer.allocate(0),
            ByteBuffer.allocate(32),
            ByteBuffer.allocate(0),
            ByteBuffer.allocate(0),
            ByteBuffer.allocate(0),
            List.of(),
            0.0,
            0,
            ByteBuffer.allocate(0),
            dropped,
            null,
            0);
    closed.setUnblindings(unblindings);
    closed.setDigest(ContentDigest.of(RUN, closed));
    byte[] value = serdes.closes.serialize("closes", new LedgerEntry(RUN, closed));
    process(updates.append(Topic.CLOSES, PARTITION, 0, new byte[0], value, List.of()));
  }

  /** Values that cancel once they are multiplied by a weight, which must be a power of two. */
  private static float[] cancelling(int update, int weight) {
    float[] values = AggregatorDriver.cancelling(update, PARAMETERS);
    for (int i = 0; i < values.length; i++) {
      values[i] /= weight;
    }
    return values;
  }

  private static float[] values(long seed) {
    return AggregatorDriver.values(seed, PARAMETERS);
  }
}
