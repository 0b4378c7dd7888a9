package io.coppice.aggregator.rounds;

import static io.coppice.aggregator.AggregatorDriver.RUN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.aggregator.AggregatorDriver;
import io.coppice.aggregator.MockTask;
import io.coppice.aggregator.records.UnusableRecordException;
import io.coppice.aggregator.task.TaskStore;
import io.coppice.protocol.ledger.OutOfOrderException;
import io.coppice.protocol.ledger.Participant;
import io.coppice.protocol.ledger.Phase;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.ledger.Status;
import io.coppice.protocol.log.UpdateRecords;
import io.coppice.protocol.privacy.RunKeys;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.Outages;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateDigest;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.Participation;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.ShardKind;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrainingRun;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.streams.processor.TaskId;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The coordinator on a simulated clock, with partners that come and go. A round takes a minute. */
class PatienceTest {

  private static final long MINUTE = 60_000;
  private static final long STEP = MINUTE / 2;
  private static final int ROUNDS = 50;
  private static final ByteBuffer DIGEST = ByteBuffer.allocate(ContentDigest.BYTES);

  @TempDir Path directory;

  @Test
  void aSilentKeeperCostsOneRoundAndComesBack() {
    Coalition five = new Coalition(5).begin();
    five.until(() -> five.state().round() == 10 && five.state().phase() == Phase.UNBLINDING);
    five.away.add("p4");
    assertThat(five.until(() -> five.state().round() == 11)).isEqualTo(STEP + 5 * MINUTE);
    five.until(() -> five.state().round() == 20);
    five.away.clear();
    five.finish();

    assertThat(five.events(RoundClosed.class))
        .allSatisfy(
            closed -> {
              int round = closed.getRound();
              int partners = round == 10 ? 0 : round > 10 && round <= 20 ? 4 : 5;
              assertThat(closed.getContributors()).as("round %d", round).hasSize(partners);
              assertThat(closed.getUnblindings()).hasSize(partners);
            })
        .hasSize(ROUNDS);
    assertThat(five.events(RoundClosed.class).get(10).getDropped().getSilentKeepers())
        .containsExactly("p4");
  }

  @Test
  void aKeeperThatAnswersAnotherListIsRejected() throws UnusableRecordException {
    Coalition five = new Coalition(5).begin();
    five.until(() -> five.state().phase() == Phase.UNBLINDING);
    UpdateSubmitted answer =
        UpdateRecords.statement(five.run, 0, "p0")
            .setMaskVersion(0)
            .setWeight(1)
            .setUnblinds(DIGEST)
            .build();
    answer.setSignature(Signatures.sign(answer, five.partners.key("p0").getPrivate()));
    five.coordinator.submit(answer, five.now);

    assertThat(five.events(UpdateRejected.class))
        .extracting(UpdateRejected::getReason)
        .containsExactly(RejectReason.MALFORMED);
  }

  @Test
  void belowTheQuorumNothingIsDropped() {
    Coalition five = new Coalition(5).begin();
    five.until(() -> five.state().phase() == Phase.UNBLINDING);
    five.away.addAll(List.of("p0", "p1"));
    five.until(() -> five.now > 600 * MINUTE);
    assertThat(five.events(RoundClosed.class)).isEmpty();
  }

  @Test
  void theOutageOfTheHostDoesNotCount() {
    Coalition five = new Coalition(5).begin();
    five.until(() -> five.state().phase() == Phase.UNBLINDING);
    five.away.add("p4");
    five.step();
    five.now += 60 * MINUTE;
    five.restart();
    assertThat(five.until(() -> five.state().round() == 1)).isGreaterThanOrEqualTo(5 * MINUTE);
  }

  @Test
  void readersRefuseWhatTheDefinitionDoesNotAllow() {
    Coalition five = new Coalition(5).begin();
    five.until(() -> five.state().phase() == Phase.UNBLINDING);
    five.away.add("p4");
    five.finish();

    five.events(RoundOpened.class).get(1).setAbsentKeepers(List.of("p3"));
    assertThatThrownBy(() -> five.ledger.forEach(new RunState(five.run)::apply))
        .isInstanceOf(OutOfOrderException.class)
        .hasMessageContaining("The absent keepers are [p4].");
    RunState patient = new RunState(five.run);
    int drop = five.ledger.indexOf(new LedgerEntry(RUN, five.events(RoundClosed.class).getFirst()));
    five.ledger.subList(0, drop).forEach(patient::apply);
    TrainingRun withoutPatience = five.run.definition();
    withoutPatience.getPrivacy().setPatienceMillis(null);
    RunState waiting =
        new RunState(
            TrainingPlan.of(withoutPatience, 0),
            patient.progress(),
            patient.agents(),
            patient.participants(),
            patient.named().orElse(null));
    assertThatThrownBy(() -> waiting.apply(five.ledger.get(drop)))
        .hasMessageContaining("Round 0 cannot be dropped.");
  }

  @Test
  void withoutNoiseTheFirstRoundNeedsEverybody() throws UnusableRecordException {
    Coalition four = new Coalition(4).withoutNoise().begin();
    four.away.add("p3");
    four.until(() -> four.now > 60 * MINUTE);
    assertThat(four.events(RoundOpened.class)).isEmpty();

    four.coordinator.command(
        new RunCommand(RUN, RunAction.RESUME, "", "", Instant.EPOCH, "", StopCause.OPERATOR),
        four.now);
    four.until(() -> four.now > 120 * MINUTE);
    List<Contributor> three =
        Stream.of("p0", "p1", "p2")
            .map(name -> new Contributor(name + "-agent", 1L, DIGEST))
            .toList();
    var forged = new ContributorsNamed(0, CloseReason.ALL_REPORTED, three, Instant.EPOCH);
    assertThatThrownBy(() -> four.state().apply(new LedgerEntry(RUN, forged)))
        .hasMessageContaining("fewer partners than the run needs");

    four.away.clear();
    four.finish();
    assertThat(four.events(RoundClosed.class).getFirst().getContributors()).hasSize(4);
  }

  @ParameterizedTest(name = "{0} minutes instead of {1}")
  @CsvSource({"22, 20", "100, 20", "6, 0"})
  void theSlowestPartnerStaysInTheSums(int minutes, int usual) {
    Coalition four = new Coalition(4).withoutNoise().begin();
    four.training = agent -> (agent.startsWith("p3") ? minutes : usual) * MINUTE;
    four.until(() -> four.state().round() == 5);

    assertThat(four.events(RoundClosed.class))
        .allMatch(closed -> closed.getContributors().size() == 4);
  }

  @Test
  void anOutageWithoutNoiseCostsOneWaitAndNoRound() {
    Coalition four = new Coalition(4).withoutNoise();
    long undisturbed = four.begin().finish();

    four.begin().until(() -> four.state().round() == 10);
    four.away.add("p3");
    four.until(() -> four.state().round() == 26);
    four.away.clear();
    four.finish();

    assertThat(four.now).isEqualTo(undisturbed + MINUTE);
    Outages outages = new Outages(four.run);
    four.events(RoundClosed.class).forEach(outages::take);
    assertThat(outages.summary())
        .contains("Partners were missing from the sums: p3 in 17 of 50 (rounds 10 to 26).");
  }

  @Test
  void aLongOutageInTheFirstRoundDoesNotCountAsSlowness() {
    Coalition four = new Coalition(4).withoutNoise().begin();
    four.training = agent -> agent.startsWith("p3") ? 600 * MINUTE : 0;
    four.until(() -> four.state().round() == 1);

    assertThat(four.until(() -> four.state().round() == 2)).isLessThan(35 * MINUTE);
  }

  @ParameterizedTest(name = "outages of {0} minutes on average")
  @ValueSource(ints = {30, 480})
  @Tag("variants")
  void tenPartnersWhoAreAwayATenthOfTheTime(int outage) {
    int trials = Integer.getInteger("coppice.trials", 20);
    double patient = new Coalition(10).slowdown(outage, trials);
    double waiting = new Coalition(10).waitingForAll().slowdown(outage, trials);
    System.out.printf(
        "Outages of %d minutes: %.2f times as long, %.2f without patience%n",
        outage, patient, waiting);
    assertThat(patient).isLessThan(1.5);
    assertThat(waiting).isGreaterThan(2);
  }

  /** Plays agents, keepers and shard aggregators. An answer takes one step. */
  private final class Coalition {

    final Set<String> away = new HashSet<>();
    final List<LedgerEntry> ledger = new ArrayList<>();
    TrainingPlan run;
    long now;

    /** How many milliseconds each agent trains. */
    ToLongFunction<String> training = _ -> 0;

    private final Partners partners;
    private final Map<String, KeeperKeys> keys = new HashMap<>();
    private RunStore store;
    private RunCoordinator coordinator;

    Coalition(int size) {
      partners =
          new Partners(IntStream.range(0, size).mapToObj(p -> "p" + p).toArray(String[]::new));
      TreeMap<String, ByteBuffer> agents = new TreeMap<>();
      partners.known().forEach((name, key) -> agents.put(name + "-agent", key));
      TrainingRun.Builder builder =
          TrainingRun.newBuilder(AggregatorDriver.run(RUN))
              .setRounds(ROUNDS)
              .setParticipation(new Participation(size, size / 2, MINUTE, null));
      TrainingRun definition = Partners.withNoise(partners.makePrivate(builder, agents).build(), 8);
      definition.getPrivacy().setQuorum(Math.ceilDiv(2 * size, 3));
      definition.getPrivacy().setPatienceMillis(5 * MINUTE);
      run = TrainingPlan.of(definition, 0);
    }

    Coalition waitingForAll() {
      TrainingRun changed = run.definition();
      changed.getPrivacy().setPatienceMillis(null);
      changed.getPrivacy().setQuorum(partners.names().size());
      run = TrainingPlan.of(changed, 0);
      return this;
    }

    Coalition withoutNoise() {
      TrainingRun changed = run.definition();
      changed.getPrivacy().setEpsilon(null);
      changed.getPrivacy().setKeepers(List.of("p0", "p1"));
      changed.getPrivacy().setPatienceMillis(MINUTE);
      run = TrainingPlan.of(changed, 0);
      return this;
    }

    Coalition begin() {
      ledger.clear();
      now = 0;
      store =
          new RunStore(
              new TaskStore(new MockTask(RunStore.NAME, new TaskId(0, 0), directory).store));
      restart();
      coordinator.accept(now);
      send(() -> coordinator.takeMask(AggregatorDriver.mask(RUN, 0, 0, 8)));
      return this;
    }

    void restart() {
      coordinator =
          new RunCoordinator(
              run, store, (entry, _, _) -> ledger.add(entry), new Sizing(1, 1, Optional.empty()));
    }

    RunState state() {
      return coordinator.state();
    }

    <E> List<E> events(Class<E> type) {
      return ledger.stream()
          .map(LedgerEntry::getEvent)
          .filter(type::isInstance)
          .map(type::cast)
          .toList();
    }

    /** The mean time of a training, divided by that of an undisturbed one. */
    double slowdown(double outageMinutes, int trials) {
      long undisturbed = begin().finish();
      double returns = STEP / (outageMinutes * MINUTE);
      Random random = new Random(1);
      long total = 0;
      for (int trial = 0; trial < trials; trial++) {
        away.clear();
        partners.names().stream().filter(_ -> random.nextInt(10) == 0).forEach(away::add);
        for (begin(); !state().isOver(); step()) {
          for (String name : partners.names()) {
            boolean changes = random.nextDouble() < (away.contains(name) ? returns : returns / 9);
            if (changes && !away.remove(name)) {
              away.add(name);
            }
          }
        }
        total += now;
      }
      return (double) total / trials / undisturbed;
    }

    long finish() {
      return until(() -> state().isOver());
    }

    /** Returns how long it took. */
    long until(BooleanSupplier condition) {
      long start = now;
      while (!condition.getAsBoolean()) {
        assertThat(now - start).as("the run is stuck").isLessThan(1000 * MINUTE);
        step();
      }
      return now - start;
    }

    void step() {
      now += STEP;
      List<String> asked = List.copyOf(state().participants().keySet());
      for (String id : asked) {
        if (!away.contains(id.replace("-agent", ""))
            && now - state().submissionsSince() >= training.applyAsLong(id)
            && state().participants().get(id).getStatus() == Status.ASKED) {
          state().report(id, new Participant(Status.ADMITTED, DIGEST, 1L, DIGEST, 0.0));
        }
      }
      partners.names().stream().filter(name -> !away.contains(name)).forEach(this::join);
      coordinator.advance(now);
      if (state().progress().getDigestsMissing() > 0) {
        List<AggregateDigest> shards =
            IntStream.range(0, state().progress().getClosedDeltaShards())
                .mapToObj(shard -> new AggregateDigest(ShardKind.DELTA, shard, DIGEST))
                .toList();
        send(
            () ->
                coordinator.takeDigests(
                    new AggregateDigests(RUN, state().lastClosedRound(), 0, shards, 0)));
      }
    }

    private void join(String name) {
      String agent = name + "-agent";
      if (!state().agents().containsKey(agent) || state().agents().get(agent).getMissing()) {
        join(agent, name, null);
      }
      if (run.keepers().contains(name) && !state().presentKeepers().contains(name)) {
        keys.computeIfAbsent(
            name, _ -> RunKeys.create().publish(run, name, partners.key(name).getPrivate()));
        join(name, name, keys.get(name));
      }
    }

    private void join(String id, String partner, KeeperKeys keeper) {
      ByteBuffer key = Signatures.encode(partners.key(partner).getPublic());
      AgentJoined joined = new AgentJoined(RUN, id, Instant.EPOCH, 1, 1L, key, keeper);
      send(() -> coordinator.join(joined, now, now));
    }

    private interface Input {
      void send() throws UnusableRecordException;
    }

    private static void send(Input input) {
      try {
        input.send();
      } catch (UnusableRecordException e) {
        throw new AssertionError(e);
      }
    }
  }
}
