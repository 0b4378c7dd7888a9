package io.coppice.protocol.log;

import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Queue;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.TimeoutException;

/** Reads the records for an audit from a cluster's log, directly or through a relay. */
public final class KafkaEvidence implements EvidenceSource {

  private static final Duration POLL = Duration.ofMillis(100);
  private static final Duration PICK = Duration.ofSeconds(1);

  /**
   * How long a cursor waits for a silent broker or relay. Kafka's client alone would wait forever.
   */
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  private final EventLog log;
  private final RunCatalogue catalogue;
  private final Map<Topic, Integer> partitions = new EnumMap<>(Topic.class);

  private final boolean isShared;
  private Consumer<String> progress;

  /**
   * Looks up partition counts. In {@link #live} evidence, all cursors also read through this
   * connection.
   */
  private final Connection common;

  /**
   * Opens the evidence of all runs. Every cursor has its own connection, so threads may use
   * different cursors.
   */
  public KafkaEvidence(EventLog log) {
    this(log, log.catalogue(), false);
  }

  private KafkaEvidence(EventLog log, RunCatalogue catalogue, boolean isShared) {
    this.log = log;
    this.catalogue = catalogue;
    this.isShared = isShared;
    this.progress = log.transport()::tellProgress;
    this.common = new Connection(isShared ? reader(runs().getFirst()) : log.direct().reader());
  }

  private LogReader reader(RunDefinition run) {
    return log.direct().reader(run.id());
  }

  /**
   * Opens the evidence of one run that is still in progress. A cursor at its end finds newer
   * records after a {@link #refresh}. All cursors share one connection, so only one thread may use
   * them at a time.
   */
  public static KafkaEvidence live(EventLog log, RunDefinition run) {
    return new KafkaEvidence(log, new RunCatalogue(List.of(run), List.of()), true);
  }

  /** Lets the cursors of {@link #live} evidence read up to the present end of the log. */
  public void refresh() {
    common.reader.refreshEnds();
  }

  /** Sends the progress of slow checks to {@code say}, instead of the transport. */
  public void onProgress(Consumer<String> say) {
    progress = say;
  }

  @Override
  public void tellProgress(String line) {
    progress.accept(line);
  }

  @Override
  public List<RunDefinition> runs() {
    return catalogue.runs();
  }

  @Override
  public RunCatalogue catalogue() {
    return catalogue;
  }

  @Override
  public synchronized int partitions(Topic topic) {
    return partitions.computeIfAbsent(topic, common.reader::partitions);
  }

  @Override
  public boolean mayGrow() {
    return true;
  }

  @Override
  public RecordCursor read(RunDefinition run, Topic topic, int partition) {
    return cursor(
        run,
        new Place(topic, partition),
        reader -> reader.followSince(List.of(topic), partition, run.searchedSince()));
  }

  @Override
  public RecordCursor readFrom(RunDefinition run, Topic topic, int partition, long offset) {
    return cursor(
        run, new Place(topic, partition), reader -> reader.followFrom(topic, partition, offset));
  }

  @Override
  public RecordCursor readAt(
      RunDefinition run, Topic topic, int partition, SortedSet<Long> offsets) {
    if (!isShared) {
      return readFrom(run, topic, partition, offsets.first());
    }
    NavigableSet<Long> left = new TreeSet<>(offsets);
    Queue<Entry> entries = new ArrayDeque<>();
    return () -> {
      while (entries.isEmpty() && !left.isEmpty()) {
        Place place = new Place(topic, partition);
        common.advance(
            place,
            () -> left.isEmpty() ? Long.MAX_VALUE : left.first(),
            () -> entries.addAll(common.reader.pick(place, left, PICK)));
        entries.removeIf(entry -> !LogKeys.isOfRun(entry.key(), run.id()));
      }
      return Optional.ofNullable(entries.poll()).map(entry -> LogRecord.of(entry, log.serdes()));
    };
  }

  @Override
  public boolean awaitMore(Topic topic, int partition) {
    if (isShared) {
      common.reader.resume(topic, partition);
      common.poll();
    }
    return isShared;
  }

  private RecordCursor cursor(RunDefinition run, Place place, Consumer<LogReader> follow) {
    Connection connection = isShared ? common : new Connection(reader(run));
    follow.accept(connection.reader);
    connection.read.put(place, new ArrayDeque<>());
    return new RecordCursor() {
      @Override
      public Optional<LogRecord> next() {
        return connection.next(run, place);
      }

      @Override
      public void close() {
        if (!isShared) {
          connection.reader.close();
        }
      }
    };
  }

  private LogRecord decode(RunDefinition run, Entry entry) {
    return LogRecord.of(
        entry,
        log.serdes(),
        newer -> {
          if (entry.topic() != Topic.RUNS) { // a second definition never counts
            throw UserError.failed("%s", newer.sentence(run.id()));
          }
        });
  }

  @Override
  public void close() {
    common.reader.close();
  }

  /** Reads the partitions of one or more cursors. */
  private final class Connection {
    private final LogReader reader;
    private final Map<Place, Queue<Entry>> read = new HashMap<>();

    Connection(LogReader reader) {
      this.reader = reader;
    }

    Optional<LogRecord> next(RunDefinition run, Place place) {
      Queue<Entry> entries = read.get(place);
      while (true) {
        for (Entry entry = entries.poll(); entry != null; entry = entries.poll()) {
          if (LogKeys.isOfRun(entry.key(), run.id())) {
            return Optional.of(decode(run, entry));
          }
        }
        if (reader.hasReachedEnd(place.topic(), place.partition())) {
          return Optional.empty();
        }
        reader.resume(place.topic(), place.partition());
        advance(place, () -> position(place), this::poll);
      }
    }

    /**
     * Repeats a read until the offset moves. A Kafka error is reported as a damaged log, unless it
     * is an interrupt, a timeout or a missing permission.
     */
    private void advance(Place place, LongSupplier offset, Runnable attempt) {
      long position = offset.getAsLong();
      long giveUp = System.nanoTime() + PATIENCE.toNanos();
      try {
        while (offset.getAsLong() == position) {
          if (reader.isReceiving()) {
            giveUp = System.nanoTime() + PATIENCE.toNanos();
          } else if (System.nanoTime() > giveUp) {
            throw new TimeoutException(
                String.format(
                    "The %s not answered for %d s when asked for %s.",
                    log.cluster().isRelayed() ? "relay has" : "brokers have",
                    PATIENCE.toSeconds(),
                    LogRecord.position(place.topic(), place.partition(), position)));
          }
          attempt.run();
        }
      } catch (InterruptException
          | TimeoutException
          | AuthenticationException
          | AuthorizationException e) {
        throw e;
      } catch (KafkaException e) {
        throw new UnreadableLogException(
            new LogPosition(place.topic(), place.partition(), offset.getAsLong()),
            Failures.root(e).getMessage(),
            e);
      }
    }

    /**
     * Queues a record for its cursor. Pauses the partition until the cursor needs more, so that
     * unread records cannot fill the memory.
     */
    private void keep(Entry entry) {
      read.get(new Place(entry.topic(), entry.partition())).add(entry);
      reader.pause(entry.topic(), entry.partition());
    }

    private void poll() {
      reader.poll(POLL).forEach(this::keep);
    }

    private long position(Place place) {
      return reader.position(place.topic(), place.partition()).orElseThrow();
    }
  }
}
