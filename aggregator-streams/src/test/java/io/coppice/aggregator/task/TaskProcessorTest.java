package io.coppice.aggregator.task;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.aggregator.MemoryLog;
import io.coppice.aggregator.MockTask;
import io.coppice.aggregator.TestPacing;
import io.coppice.aggregator.observe.Telemetry;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RejectedRecord;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.Tick;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.streams.errors.ProcessorStateException;
import org.apache.kafka.streams.processor.TaskId;
import org.apache.kafka.streams.processor.api.Record;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the simulation cannot cause: errors in Coppice, and failures of the machine. */
class TaskProcessorTest {

  private final MemoryLog log = new MemoryLog();
  private final TestPacing pacing = new TestPacing();
  private final TaskSetup setup =
      new TaskSetup(
          "",
          new LogSerdes(new InMemoryRegistry()),
          Sizing.DEFAULT,
          () -> log,
          pacing,
          new Telemetry(new SimpleMeterRegistry()));
  private MockTask task;
  private Counter counter;
  private RuntimeException failure;

  /** Counts records, on the heap and in the store, and writes each count. Then it may fail. */
  private final class Counter extends TaskProcessor {
    int count;
    int rebuilds;

    Counter() {
      super(
          TaskProcessorTest.this.setup,
          "store",
          "rejects",
          "wake-ups",
          List.of(Topic.AGENTS),
          List.of(Topic.ROUNDS));
    }

    @Override
    protected void open() {}

    @Override
    protected void load() {
      count = store.get("count") == null ? 0 : store.get("count")[0];
    }

    @Override
    protected int rebuild() {
      replay(Topic.AGENTS, 0).forEach(this::handle);
      return ++rebuilds;
    }

    @Override
    protected void handle(RawRecord record) {
      attempt(
          record,
          () -> {
            store.put("count", new byte[] {(byte) ++count});
            sendEvidence("rounds", new Record<>(null, new Tick("run", count), 0));
            if (failure != null) {
              throw failure;
            }
          });
    }
  }

  @BeforeEach
  void start(@TempDir Path directory) {
    task = new MockTask("store", new TaskId(0, 0), directory);
    counter = new Counter();
    counter.init(task.context);
  }

  private void process(long offset, long timestamp) {
    task.context.setRecordMetadata(Topic.AGENTS.suffix(), 0, offset);
    counter.process(new Record<>(new byte[0], new byte[0], timestamp));
  }

  private List<Integer> counts() {
    return task.forwarded(Tick.class).stream().map(Tick::getRound).toList();
  }

  @Test
  void unexpectedErrorRejectsTheRecordAndChangesNothing() {
    process(0, 0);
    failure = new ArrayIndexOutOfBoundsException();
    process(1, 0);
    failure = null;
    process(2, 0);

    assertThat(counts()).containsExactly(1, 2);
    assertThat(task.forwarded(RejectedRecord.class))
        .singleElement()
        .matches(rejected -> rejected.getOffset() == 1)
        .matches(rejected -> rejected.getDetail().contains("ArrayIndexOutOfBoundsException"));
  }

  @Test
  void failingDiskBrokerOrRegistryIsNotBlamedOnTheRecord() {
    List<RuntimeException> outages =
        List.of(
            new ProcessorStateException("The disk is full."),
            new UncheckedIOException(new IOException()),
            new SaslAuthenticationException("Wrong password."),
            new SchemaRegistry.UnreachableException("No registry.", null));
    for (RuntimeException outage : outages) {
      failure = outage;
      assertThatThrownBy(() -> process(0, 0)).isSameAs(outage);
      counter.init(task.context);
    }
    failure = null;
    process(0, 0);

    assertThat(counts()).containsExactly(1);
    assertThat(task.forwarded(RejectedRecord.class)).isEmpty();
  }

  @Test
  void newRecordAtAnOldOffsetIsNotSkipped() {
    process(0, 100);
    process(1, 200);
    process(0, 100);
    process(1, 300);

    assertThat(counts()).containsExactly(1, 2, 3);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRebuiltStoreIsPublishedInPiecesAndCountsOnlyAfterTheLast(boolean crashes) {
    List.of("old-1", "old-2", "old-3").forEach(key -> task.store.put(key, new byte[1]));
    processWithRoomFor(2);
    assertThat(task.content()).containsOnlyKeys("#origin", "old-2", "old-3", "count");

    if (crashes) {
      counter.init(task.context);
    }
    processWithRoomFor(3);
    assertThat(task.content()).containsOnlyKeys("#origin", "#position", "count");
    counter.init(task.context);

    assertThat(counter.count).isEqualTo(2);
    assertThat(counter.rebuilds).isEqualTo(crashes ? 2 : 1);
  }

  private void processWithRoomFor(int entries) {
    AtomicInteger room = new AtomicInteger(entries);
    pacing.hasRoom = () -> room.getAndDecrement() > 0;
    process(log.append(Topic.AGENTS, 0, 0, null, null, List.of()).offset(), 0);
  }

  @Test
  void storeOfAnotherVersionOrOfTwoChangelogsIsRebuilt() {
    process(log.append(Topic.AGENTS, 0, 0, null, null, List.of()).offset(), 0);
    String origin = new String(task.store.get("#origin"), UTF_8);
    counter.init(task.context);
    assertThat(counter.rebuilds).as("only at the first start").isOne();

    for (String other : List.of("x" + origin, origin + "x")) {
      task.store.put("#origin", other.getBytes(UTF_8));
      counter.init(task.context);
    }

    assertThat(counter.rebuilds).isEqualTo(3);
  }
}
