package io.coppice.aggregator.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.aggregator.simulation.SimulatedProcess.Point;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSink;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.Transport;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.ToIntFunction;
import java.util.function.UnaryOperator;

/**
 * Connects one process to the simulated log. The process pauses before each read, and before and
 * after each commit.
 *
 * @param batch how many offsets the next fetch gets from a partition that has news
 * @param view what the process is shown instead of a record
 */
record SimulatedTransport(
    SimulatedLog log,
    SimulatedProcess process,
    Random random,
    ToIntFunction<Place> batch,
    UnaryOperator<Entry> view)
    implements Transport {

  EventLog events() {
    return new EventLog(new ClusterConfig("simulated", "simulated"), this, SimulatedLog.SERDES);
  }

  @Override
  public RecordSource source() {
    return new Source();
  }

  @Override
  public RecordSink sink(String id, Optional<Duration> longest) {
    process.pause(Point.START);
    return new Sink(id);
  }

  @Override
  public SchemaRegistry registry() {
    throw new UnsupportedOperationException("Workers use the serdes of their log.");
  }

  private final class Source implements RecordSource {

    @Override
    public int partitions(Topic topic) {
      return log.partitions(topic);
    }

    private long end(Place place) {
      return log.records.offsets(place.topic(), place.partition()).end();
    }

    @Override
    public Map<Place, Long> offsets(Collection<Place> places, long since) {
      process.pause(Point.READ);
      Map<Place, Long> offsets = new HashMap<>();
      for (Place at : places) {
        offsets.put(at, Math.min(end(at), log.records.offsetAt(at.topic(), at.partition(), since)));
      }
      return offsets;
    }

    @Override
    public Fetched fetch(Map<Place, Long> from, Duration atMost) {
      process.pause(Point.READ);
      List<Place> behind = new ArrayList<>(from.keySet());
      behind.removeIf(place -> from.get(place) >= end(place));
      behind.sort(Comparator.comparing(Place::toString)); // hash codes of enums differ between JVMs
      Collections.shuffle(behind, random);
      List<Entry> entries = new ArrayList<>();
      Map<Place, Long> next = new HashMap<>(from);
      for (Place at : behind) {
        next.put(at, Math.min(end(at), from.get(at) + batch.applyAsInt(at)));
        log.records
            .read(at.topic(), at.partition(), from.get(at), next.get(at))
            .forEach(record -> entries.add(view.apply(SimulatedLog.entry(record))));
      }
      return new Fetched(
          entries, next, behind.stream().mapToLong(at -> end(at) - next.get(at)).sum());
    }

    @Override
    public void close() {}
  }

  private final class Sink implements RecordSink {

    private record Output(Place at, byte[] key, byte[] value) {}

    private final String id;
    private final int epoch;
    private final List<Output> transaction = new ArrayList<>();

    Sink(String id) {
      this.id = id;
      this.epoch = log.epochs.merge(id, 1, Integer::sum);
    }

    @Override
    public int partitions(Topic topic) {
      return log.partitions(topic);
    }

    @Override
    public void begin() {
      transaction.clear();
    }

    @Override
    public void send(Place place, String key, byte[] value) {
      transaction.add(new Output(place, key.getBytes(UTF_8), value));
    }

    @Override
    public void flush() {}

    @Override
    public long commit() {
      process.pause(Point.BEFORE_COMMIT);
      if (epoch != log.epochs.get(id)) {
        throw new SimulatedProcess.Death();
      }
      long now = log.now;
      for (Output out : transaction) {
        log.records.append(out.at.topic(), out.at.partition(), now, out.key, out.value, List.of());
      }
      transaction.stream()
          .map(Output::at)
          .distinct()
          .forEach(at -> log.records.skipOffset(at.topic(), at.partition()));
      process.pause(Point.AFTER_COMMIT);
      return now;
    }

    @Override
    public void close() {}
  }
}
