package io.coppice.consent;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.Transport;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RunAccepted;
import io.coppice.schemas.RunFinished;
import io.coppice.schemas.Topic;
import io.coppice.testing.RandomRecords;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The operator has a backup from after the first round of run "a", and the partner has seen it. */
class RollbackDetectorTest {

  private final LogSerdes serdes = new LogSerdes(new InMemoryRegistry());
  private final List<Diagnostic> said = new ArrayList<>();

  /** For each start of agent and keeper, the runs that they found marked as lost. */
  private final List<Set<String>> starts = new ArrayList<>();

  private List<Entry> records = new ArrayList<>();
  private List<Entry> backup;
  private long now;
  private PartnerHome home;
  private RollbackDetector detector;

  @BeforeEach
  void backUp(@TempDir Path directory) {
    home = new PartnerHome("clinic", directory);
    accept("a", "definition");
    closeRound("a", "first");
    backup = List.copyOf(records);
    restart();
    assertThat(starts).containsExactly(Set.of());
    starts.clear();
  }

  @Test
  void aGrowingLogIsNoRollback() {
    append(Topic.ROUNDS, "a", new byte[] {1, 2});
    append(Topic.ROUNDS, "a", null);
    accept("not a name", "definition");
    closeRound("a", "second");
    look();
    finish("a", "end");
    look();
    assertThat(starts).isEmpty();

    restart();

    assertThat(starts).containsExactly(Set.of());
    assertThat(said).isEmpty();
  }

  @Test
  void lostRunsAreMarkedBeforeTheServicesStartOver() {
    accept("b", "definition");
    look();

    restore(backup);
    look();

    assertThat(starts).containsExactly(Set.of("b"));
    assertThat(warnings()).singleElement().asString().contains("you have seen of b.");
  }

  @Test
  void aRollbackWhileThePartnerIsOffIsToldOnceAndRemembered() {
    finish("a", "end");
    look();

    restore(backup);
    restart();
    restart();

    assertThat(starts).containsExactly(Set.of("a"), Set.of("a"));
    assertThat(warnings()).hasSize(1);
  }

  @Test
  void aLogThatHasGrownPastItsOldEndIsNoticed() {
    restore(backup.subList(0, 1));
    closeRound("a", "another first");
    closeRound("a", "second");
    look();

    assertThat(starts).containsExactly(Set.of("a"));
  }

  @Test
  void aRoundThatIsReadAndReplacedBetweenTwoChecksIsNoticed() {
    closeRound("a", "second");
    read();

    restore(backup);
    closeRound("a", "another second");
    look();

    assertThat(starts).containsExactly(Set.of("a"));
  }

  @Test
  void aNewRunCannotTakeTheNameOfALostOne() {
    restore(List.of());
    look();
    accept("a", "definition");
    closeRound("a", "another first");
    finish("a", "end");
    look();

    assertThat(lost()).containsExactly("a");
  }

  @Test
  void aRoundWithoutItsRunsStartDoesNotReplaceTheSeal() {
    restore(List.of());
    closeRound("a", "another first");
    look();

    assertThat(starts).containsExactly(Set.of("a"));
  }

  @Test
  void aRunContinuesOnceTheNewerBackupIsRestored() {
    restore(List.of());
    look();
    assertThat(lost()).containsExactly("a");

    restore(backup);
    look();

    assertThat(lost()).isEmpty();
  }

  @Test
  void aLostSubmissionRestartsTheServicesButLosesNoRun() {
    append(Topic.SUBMISSIONS, "a", new byte[1]);
    look();

    restore(backup);
    look();

    assertThat(starts).containsExactly(Set.of());
    assertThat(warnings()).isEmpty();
  }

  @Test
  void aRunWhoseSealIsMissingFromTheFileCountsAsLost() {
    home.write("runs.txt", "Cut short.", Stream.of("a"));
    restart();

    assertThat(starts).containsExactly(Set.of("a"));
  }

  private void restart() {
    ClusterConfig unused = new ClusterConfig("unused", "unused");
    EventLog log = new EventLog(unused, Transport.of(unused), serdes);
    RecordSource source = new ListSource();
    detector =
        new RollbackDetector(
            new ConsentPolicy(home), log, source, () -> new LogReader(source, _ -> {}), said::add);
    look();
  }

  private void look() {
    detector.checkOffsets();
    read();
    detector.checkOffsets();
  }

  private void read() {
    for (int poll = 0; poll <= records.size(); poll++) {
      detector.readLedger(() -> starts.add(lost()));
    }
  }

  private Set<String> lost() {
    return new ConsentPolicy(home).state().lostRuns();
  }

  private Stream<Diagnostic> warnings() {
    return said.stream().filter(Diagnostic::isWarning);
  }

  private void restore(List<Entry> copy) {
    records = new ArrayList<>(copy);
  }

  private void accept(String run, String digest) {
    RunAccepted event = RandomRecords.of(RunAccepted.class, 0);
    event.setDefinitionDigest(bytes(digest));
    append(run, event);
  }

  private void closeRound(String run, String seal) {
    RoundClosed event = RandomRecords.of(RoundClosed.class, 0);
    event.setDigest(bytes(seal));
    append(run, event);
  }

  private void finish(String run, String seal) {
    RunFinished event = RandomRecords.of(RunFinished.class, 0);
    event.setDigest(bytes(seal));
    append(run, event);
  }

  private static ByteBuffer bytes(String text) {
    return ByteBuffer.wrap(text.getBytes(UTF_8));
  }

  private void append(String run, Object event) {
    append(Topic.ROUNDS, run, serdes.rounds.serialize("rounds", new LedgerEntry(run, event)));
  }

  private void append(Topic topic, String key, byte[] value) {
    now += 10_000;
    records.add(new Entry(topic, 0, in(topic).count(), now, key, value));
  }

  private Stream<Entry> in(Topic topic) {
    return records.stream().filter(entry -> entry.topic() == topic);
  }

  /** Returns one record per fetch, so that the detector also sees a ledger that is half read. */
  private final class ListSource implements RecordSource {

    @Override
    public int partitions(Topic topic) {
      return 1;
    }

    @Override
    public Map<Place, Long> offsets(Collection<Place> places, long since) {
      Map<Place, Long> offsets = new HashMap<>();
      for (Place place : places) {
        offsets.put(place, in(place.topic()).filter(entry -> entry.timestamp() < since).count());
      }
      return offsets;
    }

    @Override
    public Fetched fetch(Map<Place, Long> from, Duration atMost) {
      Place ledger = new Place(Topic.ROUNDS, 0);
      List<Entry> found = in(Topic.ROUNDS).skip(from.get(ledger)).limit(1).toList();
      return new Fetched(found, Map.of(ledger, from.get(ledger) + found.size()), 0);
    }

    @Override
    public void close() {}
  }
}
