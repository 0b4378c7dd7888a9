package io.coppice.aggregator.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.aggregator.AggregatorDriver;
import io.coppice.aggregator.AggregatorTopology;
import io.coppice.aggregator.MockTask;
import io.coppice.aggregator.TestPacing;
import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.task.RawRecord;
import io.coppice.aggregator.task.TaskSetup;
import io.coppice.protocol.log.Place;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import org.apache.avro.specific.SpecificRecord;
import org.apache.kafka.common.header.Headers;
import org.apache.kafka.common.serialization.Deserializer;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.processor.StreamPartitioner;
import org.apache.kafka.streams.processor.TaskId;
import org.apache.kafka.streams.processor.api.MockProcessorContext.CapturedPunctuator;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorSupplier;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.StoreBuilder;

/**
 * Runs a topology in the place of Kafka Streams. Unlike the TopologyTestDriver, it has several
 * partitions and transactions, and the caller decides which task reads which input next.
 */
@SuppressWarnings("unchecked") // all keys and inputs are bytes, and all outputs are Avro records
final class SimulatedStreams extends Topology {

  private record Sink(
      Topic topic,
      Serializer<SpecificRecord> values,
      StreamPartitioner<byte[], SpecificRecord> partitioner) {}

  private record Output(Place place, byte[] key, byte[] value, Headers headers) {}

  private final List<Task> tasks = new ArrayList<>();
  private final SimulatedLog log;
  private final Map<String, Sink> sinks = new HashMap<>();
  private List<Topic> sources;
  private ProcessorSupplier<byte[], byte[], byte[], SpecificRecord> processors;

  private final TestPacing pacing = new TestPacing();
  private final Random luck;

  private SimulatedStreams(SimulatedLog log, Random luck) {
    this.log = log;
    this.luck = luck;
  }

  /**
   * The tasks of the real aggregator on a log.
   *
   * @param luck decides when other threads finish, and how many aggregates fit a transaction
   */
  static List<Task> aggregator(SimulatedLog log, Telemetry telemetry, Random luck) {
    SimulatedStreams streams = new SimulatedStreams(log, luck);
    AggregatorTopology.build(
        streams,
        new TaskSetup(
            AggregatorDriver.PREFIX,
            SimulatedLog.SERDES,
            log.sizing,
            () -> log.records,
            streams.pacing,
            telemetry),
        /* isOnDisk= */ true);
    return streams.tasks;
  }

  private static Topic topic(String name) {
    return Topic.bySuffix(name.substring(AggregatorDriver.PREFIX.length())).orElseThrow();
  }

  @Override
  public synchronized <K, V> Topology addSource(
      String name, Deserializer<K> keys, Deserializer<V> values, String... topics) {
    sources = Arrays.stream(topics).map(SimulatedStreams::topic).toList();
    return this;
  }

  @Override
  public synchronized <K, V, L, W> Topology addProcessor(
      String name, ProcessorSupplier<K, V, L, W> supplier, String... parents) {
    processors = (ProcessorSupplier<byte[], byte[], byte[], SpecificRecord>) supplier;
    return this;
  }

  @Override
  public synchronized <S extends org.apache.kafka.streams.processor.StateStore>
      Topology addStateStore(StoreBuilder<S> store, String... processorNames) {
    int subtopology = tasks.isEmpty() ? 0 : 1;
    for (int p = 0; p < log.partitions(sources.getFirst()); p++) {
      tasks.add(new Task(new TaskId(subtopology, p), store.name(), sources, processors));
    }
    return this;
  }

  @Override
  public synchronized <K, V> Topology addSink(
      String name,
      String topic,
      Serializer<K> keys,
      Serializer<V> values,
      StreamPartitioner<? super K, ? super V> partitioner,
      String... parents) {
    sinks.put(
        name,
        new Sink(
            topic(topic),
            (Serializer<SpecificRecord>) values,
            (StreamPartitioner<byte[], SpecificRecord>) partitioner));
    return this;
  }

  /** One processor with one partition of each input. It starts when it is first needed. */
  final class Task {

    final TaskId id;
    final List<Topic> inputs;

    /** The store at each commit, oldest first. A start restores the last one. */
    final List<Map<String, byte[]>> changelog = new ArrayList<>(List.of(Map.of()));

    private final ProcessorSupplier<byte[], byte[], byte[], SpecificRecord> supplier;
    private final MockTask surroundings;
    private final Map<Topic, Long> positions = new EnumMap<>(Topic.class);
    private final Map<CapturedPunctuator, Long> dueAt = new IdentityHashMap<>();
    private final List<Output> transaction = new ArrayList<>();

    private final Queue<Runnable> rereads = new ArrayDeque<>();

    /** Null while the task is down. */
    private Processor<byte[], byte[], byte[], SpecificRecord> processor;

    private boolean needsCommit;
    private boolean hasRead;

    private Task(
        TaskId id,
        String store,
        List<Topic> inputs,
        ProcessorSupplier<byte[], byte[], byte[], SpecificRecord> supplier) {
      this.id = id;
      this.inputs = inputs;
      this.supplier = supplier;
      this.surroundings = new MockTask(store, id, Path.of("target"));
    }

    private void start() {
      if (processor == null) {
        surroundings.restore(changelog.getLast());
        inputs.forEach(t -> positions.put(t, log.records.offsets(t, id.partition()).committed()));
        processor = supplier.get();
        pacing.rereader = Runnable::run; // a rebuild may wait for it
        processor.init(surroundings.context);
        collect();
      }
      pacing.rereader = rereads::add;
      pacing.hasRoom = () -> luck.nextInt(3) > 0;
    }

    /** Processes the next record of a random input. Returns false if all inputs are read. */
    boolean process(Random random) {
      start();
      List<RawRecord> heads =
          inputs.stream()
              .flatMap(t -> log.records.from(t, id.partition(), positions.get(t)).stream().limit(1))
              .toList();
      if (heads.isEmpty()) {
        return false;
      }
      RawRecord next = heads.get(random.nextInt(heads.size()));
      positions.put(next.topic(), next.offset() + 1);
      Record<byte[], byte[]> record = new Record<>(next.key(), next.value(), next.timestamp());
      next.headers().forEach(record.headers()::add);
      surroundings.context.setRecordMetadata(
          AggregatorDriver.name(next.topic()), id.partition(), next.offset());
      processor.process(record);
      hasRead = true;
      needsCommit = true;
      collect();
      return true;
    }

    /** Runs the timers that are due. A reread may end before. */
    void punctuate() {
      start();
      if (!rereads.isEmpty() && luck.nextBoolean()) {
        rereads.remove().run();
      }
      for (CapturedPunctuator timer : surroundings.context.scheduledPunctuators()) {
        if (!timer.cancelled() && dueAt.get(timer) <= log.now) {
          dueAt.put(timer, after(timer));
          timer.getPunctuator().punctuate(log.now);
          needsCommit = true;
        }
      }
      collect();
    }

    boolean isRereading() {
      return !rereads.isEmpty();
    }

    private long after(CapturedPunctuator timer) {
      return log.now + Math.min(timer.getInterval().toMillis(), Long.MAX_VALUE - log.now);
    }

    private void collect() {
      surroundings
          .context
          .scheduledPunctuators()
          .forEach(t -> dueAt.computeIfAbsent(t, this::after));
      for (var forward : surroundings.context.forwarded()) {
        Sink sink = sinks.get(forward.childName().orElseThrow());
        byte[] key = forward.record().key();
        SpecificRecord value = forward.record().value();
        byte[] bytes = sink.values.serialize(AggregatorDriver.name(sink.topic), value);
        checkSize(sink.topic.suffix(), length(bytes) + length(key));
        for (int partition : partitions(sink, key, value)) {
          Place place = new Place(sink.topic, partition);
          transaction.add(new Output(place, key, bytes, forward.record().headers()));
        }
      }
      surroundings.context.resetForwards();
    }

    private static int length(byte[] bytes) {
      return bytes == null ? 0 : bytes.length;
    }

    private List<Integer> partitions(Sink sink, byte[] key, SpecificRecord value) {
      int count = log.partitions(sink.topic);
      return sink.partitioner == null
          ? List.of(LogKeys.runPartition(key == null ? "" : new String(key, UTF_8), count))
          : sink.partitioner.partitions("", key, value, count).orElseThrow().stream()
              .sorted()
              .toList();
    }

    /** A larger record would stop Kafka Streams, again after every restart. */
    private void checkSize(String place, int bytes) {
      if (bytes > log.sizing.recordBytes()) {
        assertThat(bytes).as("a record for " + place).isLessThan(log.sizing.recordBytes());
      }
    }

    void commit() {
      if (!needsCommit) {
        return;
      }
      if (!hasRead) {
        // Kafka cannot fence a transaction without offsets, so a former owner could commit it, too.
        assertThat(transaction).allMatch(out -> out.place.topic().isInternal());
        assertThat(surroundings.content()).isEqualTo(changelog.getLast());
      }
      Set<Place> places = new LinkedHashSet<>();
      for (Output out : transaction) {
        log.records.append(
            out.place.topic(), out.place.partition(), log.now, out.key, out.value, out.headers);
        places.add(out.place);
      }
      places.forEach(place -> log.records.skipOffset(place.topic(), place.partition()));
      positions.forEach((topic, offset) -> log.records.commit(topic, id.partition(), offset));
      changelog.add(surroundings.content());
      changelog.getLast().forEach((key, value) -> checkSize(key, key.length() + value.length));
      transaction.clear();
      needsCommit = false;
      hasRead = false;
    }

    /** Ends the task, and aborts its open transaction. */
    void crash() {
      if (processor != null) {
        processor.close();
        processor = null;
      }
      transaction.forEach(out -> log.records.skipOffset(out.place.topic(), out.place.partition()));
      transaction.clear();
      rereads.clear();
      surroundings.context.scheduledPunctuators().forEach(CapturedPunctuator::cancel);
      needsCommit = false;
      hasRead = false;
    }
  }
}
