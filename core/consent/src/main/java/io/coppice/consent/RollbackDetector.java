package io.coppice.consent;

import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.SharedLedger;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.Digests;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Topic;
import io.coppice.service.Health;
import io.coppice.service.PeriodicTasks;
import io.coppice.service.RunService;
import io.coppice.service.Service;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.kafka.common.errors.SerializationException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that the Kafka log was rolled back, as after a restored backup. It follows the
 * <em>ledger</em>, the topic that records each run's rounds. A local file stores each run's newest
 * <em>seal</em>, a hash over its history. A run is <em>lost</em> while the ledger lacks that seal.
 */
public final class RollbackDetector implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(RollbackDetector.class);

  /**
   * How often offsets are polled on a direct connection to Kafka. The relay, Coppice's gateway to
   * Kafka, announces changes instead.
   */
  private static final Duration BROKERS_CHECKED = Duration.ofSeconds(5);

  private static final String LOST = " lost";
  private static final Duration LOOK = Duration.ofSeconds(2);
  private static final List<Topic> FOLLOWED =
      List.of(Topic.RUNS, Topic.ROUNDS, Topic.SUBMISSIONS, Topic.AGGREGATES, Topic.MASKS);

  private final PartnerHome home;
  private final EventLog log;
  private final ConsentPolicy consent;
  private final Optional<RelayTransport> relay;
  private final RecordSource source;
  private final Supplier<LogReader> readers;
  private final PeriodicTasks tasks;
  private final Notifier say;

  /**
   * The newest seal by run id. Before the first round, it is the digest of the run's definition.
   */
  private final Map<String, String> seals = new TreeMap<>();

  private final Set<String> lost = new TreeSet<>();

  /** Runs whose stored seal was found in the log, so that later seals may replace it. */
  private final Set<String> growing = new HashSet<>();

  /** The offsets seen earlier, by timestamp and partition. Lower ones prove a rollback. */
  private Map<Long, Map<Place, Long>> offsets = Map.of();

  private long newestTime;
  private LogReader reader;
  private boolean isCompared;

  /**
   * The relay's change counter and the known partners at the last check, to avoid needless
   * requests.
   */
  private List<?> lookedAt = List.of();

  /**
   * Starts watching the log in the background, until this detector is closed.
   *
   * @param startOver called whenever the ledger has been compared with the stored seals: at
   *     startup, and after each rollback
   */
  public RollbackDetector(ConsentPolicy consent, EventLog log, Notifier say, Runnable startOver) {
    this(consent, log, log.transport().source(), log::follower, say);
    tasks.every(Duration.ofMillis(500), () -> look(startOver));
    relay.ifPresent(
        link -> tasks.every(Duration.ofSeconds(1), () -> link.awaitNews(tasks::isClosed)));
  }

  /** Starts no threads: the caller alternates {@link #checkOffsets} and {@link #readLedger}. */
  RollbackDetector(
      ConsentPolicy consent,
      EventLog log,
      RecordSource source,
      Supplier<LogReader> readers,
      Notifier say) {
    this.consent = consent;
    this.home = consent.home().orElseThrow();
    this.log = log;
    this.source = source;
    this.readers = readers;
    this.say = say;
    relay = Optional.of(log.cluster()).filter(ClusterConfig::isRelayed).map(RelayTransport::of);
    tasks = new PeriodicTasks(say::info);
  }

  /**
   * Starts a service, and makes it start over after each rollback. Rollbacks are detected only if
   * {@code consent} has a {@link PartnerHome} to store seals in.
   */
  public static Service guard(RunService service, ConsentPolicy consent, EventLog log) {
    if (consent.home().isEmpty()) {
      service.start();
      return service;
    }
    RollbackDetector detector =
        new RollbackDetector(consent, log, note -> LOG.warn("{}", note), service::startOver);
    return new Service() {
      @Override
      public Health health() {
        return service.health();
      }

      @Override
      public void close() {
        service.close();
        detector.close();
      }
    };
  }

  private static List<String> stored(PartnerHome home) {
    List<String> lines = home.lines(PartnerFiles.SEALS);
    for (String line : lines) {
      String[] words = line.strip().split(" ", 3);
      if (words.length == 3 && !words[2].equals(LOST.strip())) {
        throw StoredJson.needsNewer(home.file(PartnerFiles.SEALS), words[2]);
      }
    }
    return lines;
  }

  static Set<String> lostRuns(PartnerHome home) {
    return stored(home).stream()
        .filter(line -> line.endsWith(LOST))
        .map(line -> line.split(" ")[0])
        .collect(Collectors.toSet());
  }

  /**
   * Checks for a rollback and for departed partners if that is due. Then reads the ledger for
   * {@link #LOOK}.
   */
  private void look(Runnable startOver) {
    long news =
        relay.map(RelayTransport::news).orElse(System.nanoTime() / BROKERS_CHECKED.toNanos());
    List<?> now = List.of(news, home.sets());
    if (!now.equals(lookedAt)) {
      checkOffsets();
      relay.ifPresent(link -> consent.noteDepartures(link, log));
    }
    lookedAt = now;
    for (long end = System.nanoTime() + LOOK.toNanos();
        System.nanoTime() < end && !tasks.isClosed(); ) {
      readLedger(startOver);
    }
  }

  /** Returns to the start of the ledger if the log's offsets have fallen since the last call. */
  void checkOffsets() {
    if (wasRolledBack() && reader != null) {
      say.info("The operator's log was rolled back, as after a restored backup. Reading it again.");
      reader.close();
      reader = null;
      begin(); // drop the cached ledger now, so that nobody reads stale records
    }
  }

  /** Polls the ledger once. When it first finds itself at the end, it reports the lost runs. */
  void readLedger(Runnable startOver) {
    if (reader == null) {
      begin();
    }
    if (!isCompared && reader.hasReachedEnd()) {
      tellOwner();
      save();
      relay.ifPresent(link -> link.tellLost(lost));
      isCompared = true;
      startOver.run();
    }
    List<LogReader.Entry> entries = reader.poll(LOOK);
    entries.forEach(this::take);
    if (isCompared && !entries.isEmpty()) {
      // Record these offsets now, in case of a rollback before the next check. Rounding to seconds
      // saves requests.
      var least = offsets.computeIfAbsent((newestTime / 1000 + 1) * 1000, _ -> new HashMap<>());
      entries.forEach(entry -> least.merge(Place.of(entry), entry.offset() + 1, Math::max));
      save();
    }
  }

  /**
   * Whether an offset has fallen. It also looks up offsets by timestamp, to catch a restored log
   * that has already grown past its old end.
   */
  private boolean wasRolledBack() {
    List<Place> places = new ArrayList<>();
    for (Topic topic : FOLLOWED) {
      for (int p = 0; p < source.partitions(topic); p++) {
        places.add(new Place(topic, p));
      }
    }
    Map<Long, Map<Place, Long>> next = new HashMap<>();
    for (long time : List.of(RecordSource.END, newestTime + 1)) {
      Map<Place, Long> found = new HashMap<>(source.offsets(places, time));
      found.values().removeIf(offset -> offset == 0); // an offset of 0 cannot fall
      places.retainAll(found.keySet());
      next.put(time, found);
    }
    boolean hasFallen = false;
    for (long time : offsets.keySet()) {
      var least = offsets.get(time);
      var now = next.containsKey(time) ? next.get(time) : source.offsets(least.keySet(), time);
      hasFallen |= least.keySet().stream().anyMatch(at -> now.getOrDefault(at, 0L) < least.get(at));
    }
    offsets = next;
    return hasFallen;
  }

  private void begin() {
    isCompared = false;
    growing.clear();
    for (String line : stored(home)) {
      String[] words = line.split(" ");
      seals.put(words[0], words.length > 1 ? words[1] : "damaged");
    }
    lost.addAll(seals.keySet());
    log.ledger().ifPresent(SharedLedger::forget); // compare with Kafka, not with the cache
    LogReader fresh = readers.get();
    fresh.followFromStart(Topic.ROUNDS);
    reader = fresh;
  }

  private void take(LogReader.Entry entry) {
    newestTime = Math.max(newestTime, entry.timestamp());
    String run = entry.key();
    if (run == null || !LogKeys.isName(run) || entry.value() == null) {
      return;
    }
    try {
      switch (log.serdes().rounds.deserialize(Topic.ROUNDS.suffix(), entry.value()).getEvent()) {
        case RunAccepted accepted -> {
          growing.remove(run);
          note(run, accepted.getDefinitionDigest());
        }
        case RoundClosed closed -> note(run, closed.getDigest());
        case RunFinished finished -> {
          note(run, finished.getDigest());
          growing.remove(run);
        }
        default -> {}
      }
    } catch (SerializationException e) {
      // The run's other readers report the malformed record.
    } catch (RuntimeException e) {
      reader.close();
      // Start over, because the seals in the rest of this batch would otherwise count as lost.
      reader = null;
      throw e;
    }
  }

  private void note(String run, ByteBuffer digest) {
    String seal = Digests.hex(digest);
    if (growing.contains(run) || seals.getOrDefault(run, seal).equals(seal)) {
      seals.put(run, seal);
      growing.add(run);
      lost.remove(run);
    }
  }

  private void tellOwner() {
    List<String> news = lost.stream().filter(Predicate.not(lostRuns(home)::contains)).toList();
    if (!news.isEmpty()) {
      say.warning(
          "log-rolled-back",
          "The log was rolled back: it lacks what you have seen of %s. Ask the operator why. You"
              + " stay out of runs with these names, and continue with all others.",
          Figures.list(news, 10));
    }
  }

  private void save() {
    List<String> lines = new ArrayList<>();
    seals.forEach((run, seal) -> lines.add(run + " " + seal + (lost.contains(run) ? LOST : "")));
    if (!lines.equals(home.lines(PartnerFiles.SEALS))) {
      home.write(
          PartnerFiles.SEALS, "The newest seal that you have seen of each run.", lines.stream());
    }
  }

  @Override
  public void close() {
    tasks.close();
    Failures.closeQuietly(reader, "the reader of the ledger");
    Failures.closeQuietly(source, "the reader of offsets");
  }
}
