package io.coppice.consent;

import io.coppice.run.log.Log;
import io.coppice.run.log.LogReader;
import io.coppice.run.log.Place;
import io.coppice.run.log.RecordSource;
import io.coppice.run.relay.RelayTransport;
import io.coppice.run.user.Digests;
import io.coppice.run.user.Figures;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Topic;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.apache.kafka.common.errors.SerializationException;

/**
 * Notices a log that went back, as after a restored backup. A file has the newest seal of each run,
 * and a run is <em>lost</em> while the ledger lacks that seal. The Python package shares the file.
 */
public final class RollbackDetector {

  private static final String FILE = "runs.txt";
  private static final String LOST = " lost";
  private static final Duration LOOK = Duration.ofSeconds(2);
  private static final List<Topic> FOLLOWED =
      List.of(Topic.RUNS, Topic.ROUNDS, Topic.SUBMISSIONS, Topic.AGGREGATES, Topic.MASKS);

  private final PartnerHome home;
  private final Log log;
  private final RelayTransport relay;
  private final Consumer<String> say;

  /** By run. Before the first round, the digest of the definition takes the seal's place. */
  private final Map<String, String> seals = new TreeMap<>();

  private final Set<String> lost = new TreeSet<>();

  /** Runs whose ledger has led to the known seal, so that the next one may replace it. */
  private final Set<String> growing = new HashSet<>();

  /** The least offsets that the log must have for some times. */
  private Map<Long, Map<Place, Long>> offsets = Map.of();

  private long newestTime;
  private LogReader reader;
  private boolean isCompared;

  /** While this stays the same, the relay would repeat its answers. */
  private List<?> lookedAt = List.of();

  public RollbackDetector(PartnerHome home, Log log, Consumer<String> say) {
    this.home = home;
    this.log = log;
    this.relay = RelayTransport.of(log.cluster());
    this.say = say;
  }

  public static boolean isLost(PartnerHome home, String runId) {
    return home.lines(FILE).stream()
        .anyMatch(line -> line.startsWith(runId + " ") && line.endsWith(LOST));
  }

  /**
   * Follows the ledger and the list of partners for a moment.
   *
   * @param startOver runs when the log is compared with the file: at first, and after it went back
   */
  public void look(Runnable startOver) {
    PartnerSets sets = new PartnerSets(home);
    List<?> now = List.of(relay.news(), sets.answers());
    boolean hasNews = !now.equals(lookedAt);
    if (hasNews && wentBack() && reader != null) {
      say.accept("The operator's log went back, as after a restored backup. Reading it again.");
      reader.close();
      reader = null;
    }
    if (reader == null) {
      begin();
    }
    if (hasNews) {
      sets.noteDepartures(relay::partners, log::runs);
    }
    lookedAt = now;
    for (long end = System.nanoTime() + LOOK.toNanos(); System.nanoTime() < end; ) {
      if (!isCompared && reader.hasReachedEnd()) {
        tellOwner();
        save();
        sets.noteEarlierDepartures(log.runs());
        relay.tellLost(lost);
        isCompared = true;
        startOver.run();
      }
      List<LogReader.Entry> entries = reader.poll(LOOK);
      entries.forEach(this::take);
      if (isCompared && !entries.isEmpty()) {
        // The log may go back before the next look. Whole seconds keep the requests few.
        var least = offsets.computeIfAbsent((newestTime / 1000 + 1) * 1000, _ -> new HashMap<>());
        entries.forEach(entry -> least.merge(Place.of(entry), entry.offset() + 1, Math::max));
        save();
      }
    }
  }

  /** The offset of a time never falls. That exposes a log that has grown past its old end, too. */
  private boolean wentBack() {
    try (RecordSource source = relay.source()) {
      List<Place> places = new ArrayList<>();
      for (Topic topic : FOLLOWED) {
        for (int p = 0; p < source.partitions(topic); p++) {
          places.add(new Place(topic, p));
        }
      }
      Map<Long, Map<Place, Long>> next = new HashMap<>();
      for (long time : List.of(RecordSource.END, newestTime + 1)) {
        next.put(time, new HashMap<>(source.offsets(places, time)));
      }
      boolean hasFallen = false;
      for (long time : offsets.keySet()) {
        var now = next.containsKey(time) ? next.get(time) : source.offsets(places, time);
        var least = offsets.get(time);
        hasFallen |= least.keySet().stream().anyMatch(at -> now.get(at) < least.get(at));
      }
      offsets = next;
      return hasFallen;
    }
  }

  private void begin() {
    isCompared = false;
    growing.clear();
    for (String line : home.lines(FILE)) {
      String[] words = line.split(" ");
      seals.put(words[0], words.length > 1 ? words[1] : "damaged");
    }
    lost.addAll(seals.keySet());
    LogReader fresh = new LogReader(log.cluster());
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
      // The followers of the run report it.
    } catch (RuntimeException e) {
      reader = null; // the rest of this poll is gone, and its seals would count as lost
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
    List<String> news = lost.stream().filter(run -> !isLost(home, run)).toList();
    if (!news.isEmpty()) {
      say.accept(
          ("The log went back: it lacks what you have seen of %s. Ask the operator why. You"
                  + " stay out of runs with these names, and continue with all others.")
              .formatted(Figures.list(news, 10)));
    }
  }

  private void save() {
    List<String> lines = new ArrayList<>();
    seals.forEach((run, seal) -> lines.add(run + " " + seal + (lost.contains(run) ? LOST : "")));
    if (!lines.equals(home.lines(FILE))) {
      home.write(FILE, "The newest seal that you have seen of each run.", lines.stream());
    }
  }
}
