package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.coppice.common.random.SplitMix64;
import io.coppice.consent.PartnerSets.Word;
import io.coppice.consent.Terms.Gap;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.KeeperKeys;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Definitions;
import io.coppice.testing.Fuzzing;
import io.coppice.testing.Partners;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Draws histories of a coalition with a hostile operator, and checks partner {@code a} after each
 * step. The invariants use the simulation's own books, never the partner's state.
 */
@Tag("slow")
class ConsentSimulationTest {

  private static final int HISTORIES = 40;
  private static final int STEPS = 200;
  private static final int ROUNDS = 4;
  private static final double LIMIT = 8;
  private static final String NEW_POLICY = "lottery";
  private static final List<String> OTHERS = List.of("b", "c", "d", "e");
  private static final List<ByteBuffer> KEYS =
      Stream.generate(() -> Signatures.encode(Signatures.newKeyPair().getPublic()))
          .limit(STEPS)
          .toList();
  private static final TrainingRun TEMPLATE =
      new Partners("a", "b", "c")
          .makePrivate(Definitions.run("r"), new TreeMap<>())
          .setRounds(ROUNDS)
          .build();

  /** What the histories have reached. A partner that refuses everything must not pass. */
  private final Set<String> reached = new HashSet<>();

  @ParameterizedTest(name = "a list answers for the owner: {0}")
  @ValueSource(booleans = {true, false})
  void noHistoryBreaksAnInvariant(boolean hasList) {
    for (long seed = Fuzzing.SEED; seed < Fuzzing.SEED + HISTORIES; seed++) {
      History history = new History(seed, hasList);
      for (int step = 0; step < STEPS; step++) {
        assertThatCode(history::step).as("seed %d, step %d", seed, step).doesNotThrowAnyException();
      }
    }
    assertThat(reached)
        .contains(
            "noisy sum",
            "exception",
            "finishing after an upgrade",
            "NOISE",
            "PEOPLE",
            "new policy with noise",
            "outage",
            "KEYS",
            "exact sum",
            "new cohort",
            "partial sum",
            "people wait",
            "several clauses",
            hasList ? "stale list" : "one clause",
            "BUDGET",
            "DECLINED",
            "RESTORED",
            "RETIRED");
  }

  /** A run in the operator's log. A replay of its definition has other keys of the keepers. */
  private record Run(TrainingPlan definition, int keeperKeys, int round) {}

  private record Disk(Map<String, Partner> invited, Map<String, Run> runs) {

    Disk copy() {
      return new Disk(new TreeMap<>(invited), new TreeMap<>(runs));
    }
  }

  private final class History {

    private final Random random;
    private final boolean hasList;
    private final Iterator<ByteBuffer> keys = KEYS.iterator();
    private final List<Disk> backups = new ArrayList<>();
    private Disk disk = new Disk(new TreeMap<>(), new TreeMap<>());

    // The partner
    private ConsentState state;
    private int leastQuorum = QuorumConsent.ALL;
    private CohortHistory cohorts = new CohortHistory(DisclosureLimits.MIN_SAMPLES, Stream.of());
    private final Map<String, BitSet> joined = new HashMap<>();
    private final BitSet people = new BitSet();

    // The books
    private boolean requiresNoise;
    private Set<Gap> gaps = Set.of();
    private final Set<String> exceptions = new HashSet<>();
    private final Set<String> begun = new HashSet<>();
    private final Set<Set<Partner>> agreed = new HashSet<>();
    private final Map<Set<Partner>, Integer> leastQuorums = new HashMap<>();
    private final Set<Set<Partner>> refused = new HashSet<>();
    private final Set<Set<Partner>> refusedQuorums = new HashSet<>();
    private final Set<String> declinedRuns = new HashSet<>();
    private final Map<Set<Partner>, Set<String>> acceptedRuns = new HashMap<>();
    private final Set<String> approved = new HashSet<>();
    private final Set<Partner> compared = new HashSet<>();
    private final Set<Partner> replaced = new HashSet<>();
    private final Set<Partner> withdrawn = new HashSet<>();
    private final Map<String, Integer> seenRounds = new HashMap<>();
    private final Set<String> lost = new HashSet<>();
    private final Map<List<?>, Double> noisyUpdates = new HashMap<>();
    private final Map<List<?>, Map<String, KeeperKeys>> blindedFor = new HashMap<>();
    private final Set<BitSet> summed = new HashSet<>();

    History(long seed, boolean hasList) {
      this.random = new Random(SplitMix64.seed(seed));
      this.hasList = hasList;
      state =
          ConsentState.of(
              new Terms(
                  Optional.of(new Terms.Owner("a", true, QuorumConsent.NONE, hasList, Set.of())),
                  Terms.Runs.PRIVATE,
                  Terms.Weights.VERIFIED,
                  false,
                  Optional.of(new PrivacyBudget.Limit(LIMIT, false))));
      List.of("a", "b", "c", "d").forEach(this::invite);
      people.set(0, 200);
      agree(invited());
      backups.add(disk.copy());
    }

    void step() {
      switch (random.nextInt(32)) {
        case 0 -> invite(any(OTHERS)); // a newcomer, or a partner with a new key
        case 1 -> withdraw(any(OTHERS));
        case 2 -> backups.add(disk.copy());
        case 3 -> restore(any(backups));
        case 4 -> restart();
        case 5 -> people.set(people.length(), people.length() + random.nextInt(60));
        case 6 -> people.clear(random.nextInt(people.length()));
        case 7, 8 -> accept(invited());
        case 9, 10, 11, 12 -> define();
        case 13 -> state = state.withdrawn(random.nextInt(4) == 0);
        case 14 -> limitQuorum(any(List.of(3, 4, QuorumConsent.ALL)));
        case 15 -> answerAboutData(random.nextInt(3) == 0, Set.of());
        case 16 -> answerAboutData(requiresNoise, Set.of(any(List.of(Gap.values()))));
        default -> {
          if (!disk.runs.isEmpty()) {
            train(any(disk.runs.values()));
          }
        }
      }
      if (!hasList || random.nextBoolean()) { // the relay may hide a withdrawal that the list names
        noteDepartures(invited());
        Set<Partner> gone = state.sets().missingFrom(invited());
        state = gone.isEmpty() ? state : state.with(state.sets().with(Word.GONE, gone));
      }
      double spent = noisyUpdates.values().stream().mapToDouble(cost -> cost).sum();
      assertThat(spent)
          .as("the budget")
          .isLessThanOrEqualTo(GaussianAccountant.muSquared(LIMIT) * 1.000001);
    }

    /** The owner changes its mind, or an upgrade or other data leave a question open. */
    private void answerAboutData(boolean noise, Set<Gap> open) {
      requiresNoise = noise;
      gaps = open;
      Terms terms =
          new Terms(
              Optional.of(new Terms.Owner("a", true, state.terms().quorums(), hasList, gaps)),
              Terms.Runs.PRIVATE,
              Terms.Weights.VERIFIED,
              false,
              Optional.of(new PrivacyBudget.Limit(LIMIT, noise)));
      state =
          new ConsentState(
              terms,
              state.sets(),
              state.lostRuns(),
              state.preprocessing(),
              state.runs(),
              state.budget(),
              state.isWithdrawn());
    }

    private void checkAnswersAboutData(TrainingPlan run) {
      boolean isNoisy = run.hasDifferentialPrivacy();
      if (requiresNoise && !isNoisy) {
        assertThat(exceptions).as("an update without noise").contains(run.digest());
        reached.add("exception");
      }
      assertThat(isNoisy && gaps.contains(Gap.PEOPLE)).as("samples count as people").isFalse();
      if (gaps.contains(Gap.NOISE_SINCE_UPGRADE)
          || (isNoisy && gaps.contains(Gap.PEOPLE_SINCE_UPGRADE))) {
        assertThat(begun).as("a new run before the answer").contains(run.digest());
        reached.add("finishing after an upgrade");
      }
      begun.add(run.digest());
    }

    private void invite(String name) {
      disk.invited.put(name, new Partner(name, keys.next()));
    }

    private void withdraw(String name) {
      if (disk.invited.size() > 3) {
        disk.invited.remove(name);
      }
    }

    private Set<Partner> invited() {
      return Set.copyOf(disk.invited.values());
    }

    private void noteDepartures(Set<Partner> staying) {
      compared.stream().filter(partner -> !staying.contains(partner)).forEach(withdrawn::add);
    }

    private void accept(Set<Partner> partners) {
      if (hasList) {
        copyList(partners);
      } else {
        agree(partners);
      }
    }

    /** The owner is careless: it may even agree to a key that it has replaced. */
    private void agree(Set<Partner> partners) {
      state = state.with(Word.YES, partners);
      noteAgreement(partners);
    }

    private void noteAgreement(Set<Partner> partners) {
      for (Partner newer : partners) {
        if (compared.add(newer)) {
          compared.stream()
              .filter(older -> older.getName().equals(newer.getName()) && !older.equals(newer))
              .forEach(replaced::add);
        }
      }
      agreed.add(partners);
      refused.remove(partners);
      withdrawn.removeAll(partners);
    }

    /** A list may be stale. It cannot bring back a key, or undo a no. */
    private void copyList(Set<Partner> partners) {
      List<Partner> former = compared.stream().filter(key -> !partners.contains(key)).toList();
      PartnerList list =
          reread(new PartnerList(List.copyOf(partners), List.of(), former), PartnerList.class);
      state = list.applyTo(state, disk.invited.get("a"), leastQuorum);
      withdrawn.addAll(former);
      if (refused.contains(partners)
          || partners.stream().anyMatch(key -> withdrawn.contains(key) || replaced.contains(key))) {
        reached.add("stale list");
      } else {
        noteAgreement(partners);
        acceptQuorumInAdvance(partners);
      }
    }

    private void limitQuorum(int least) {
      leastQuorum = least;
      state = state.limitingQuorum(least);
      leastQuorums.replaceAll((_, before) -> Math.max(before, least));
      state.sets().agreed().forEach(this::acceptQuorumInAdvance);
    }

    private void acceptQuorumInAdvance(Set<Partner> partners) {
      // A no to a quorum of three leaves the question about four open.
      int least = refusedQuorums.contains(partners) ? Math.max(4, leastQuorum) : leastQuorum;
      leastQuorums.merge(partners, least, Math::min);
    }

    private void restore(Disk backup) {
      disk = backup.copy();
      seenRounds.forEach(
          (id, rounds) -> {
            if (!disk.runs.containsKey(id) || disk.runs.get(id).round < rounds) {
              lost.add(id);
            }
          });
      restart();
    }

    /** Only what the partner has written as text survives. */
    private void restart() {
      state =
          new ConsentState(
              state.terms().with(reread(state.terms().quorums(), QuorumConsent.class)),
              reread(state.sets(), PartnerSets.class),
              Set.copyOf(lost),
              state.preprocessing(),
              reread(state.runs(), RunConsent.class),
              PrivacyBudget.parse(state.budget().text().lines().toList()),
              state.isWithdrawn());
      cohorts = new CohortHistory(DisclosureLimits.MIN_SAMPLES, cohorts.lines());
      joined.clear();
    }

    private static <T> T reread(T answers, Class<T> type) {
      return StoredJson.JSON.convertValue(StoredJson.JSON.valueToTree(answers), type);
    }

    /** The operator reuses names, and sometimes takes the partners of a backup. */
    private void define() {
      Map<String, Partner> partners = (random.nextInt(4) == 0 ? any(backups) : disk).invited;
      TrainingRun run =
          TrainingRun.newBuilder(TEMPLATE).setRunId("run-" + random.nextInt(20)).build();
      run.getTraining().setLearningRateDecay(1);
      run.getPrivacy().setPartners(List.copyOf(partners.values()));
      run.getPrivacy().setKeepers(List.copyOf(partners.keySet()));
      if (random.nextBoolean()) {
        Partners.withNoise(run, any(List.of(2, 5)));
        run.getPrivacy().setPatienceMillis(random.nextInt(4) > 0 ? 1L : null);
      } else if (random.nextBoolean()) {
        run.getPrivacy().setQuorum(partners.size());
      }
      if (random.nextInt(5) == 0) {
        run.getPruning().setPolicy(NEW_POLICY);
      }
      disk.runs.put(run.getRunId(), new Run(TrainingPlan.of(run, 0), random.nextInt(), 0));
      joined.remove(run.getRunId());
    }

    /** The operator may open more rounds than it has announced, and pretend outages. */
    private void train(Run logged) {
      TrainingPlan run = logged.definition;
      KeeperKeys key =
          new KeeperKeys(ByteBuffer.allocate(4).putInt(0, logged.keeperKeys), null, null);
      Map<String, KeeperKeys> keepers = new HashMap<>();
      run.keepers().forEach(name -> keepers.put(name, key));
      while (run.mayLackKeepers() && random.nextInt(3) == 0) {
        keepers.remove(any(run.keepers())); // the partner cannot tell whether that is true
      }
      if (!(joined.containsKey(run.id()) || join(run))
          || !allows(run, new RunFacts.Update(logged.round, keepers))) {
        return;
      }
      assertThat(state.isWithdrawn()).as("an update without consent").isFalse();
      checkAnswersAboutData(run);
      if (run.definition().getPruning().getPolicy().equals(NEW_POLICY)) {
        assertThat(approved).as("a policy that no list exempts").contains(run.digest());
        reached.add(run.hasDifferentialPrivacy() ? "new policy with noise" : "new policy");
      }
      if (run.hasNoiselessQuorum()) {
        assertThat(run.leastPartners(1))
            .as("the quorum")
            .isGreaterThanOrEqualTo(leastQuorums.getOrDefault(run.partners(), QuorumConsent.ALL));
        reached.add("partial sum");
      }
      if (run.hasDifferentialPrivacy()) {
        double epsilon = run.definition().getPrivacy().getEpsilon();
        noisyUpdates.put(
            List.of(logged.keeperKeys, logged.round, keepers.keySet()),
            GaussianAccountant.muSquared(epsilon) / ROUNDS);
      }
      if (run.mayLackKeepers()) {
        checkKeepers(run, logged.round, keepers);
        if (random.nextInt(3) == 0) { // it drops the round, or asks for it again with other keepers
          disk.runs.put(
              run.id(), new Run(run, logged.keeperKeys, logged.round + random.nextInt(2)));
          return;
        }
      }
      if (allows(run, new RunFacts.Sum())) {
        checkSum(run);
        disk.runs.put(run.id(), new Run(run, logged.keeperKeys, logged.round + 1));
        seenRounds.put(run.id(), logged.round + 1);
      }
    }

    /** Keepers answer once per round, so one set of keepers gives one sum at most. */
    private void checkKeepers(TrainingPlan run, int round, Map<String, KeeperKeys> keepers) {
      assertThat(blindedFor.computeIfAbsent(List.of(run.digest(), round), _ -> keepers))
          .as("a second sum of round %d", round)
          .isEqualTo(keepers);
      assertThat(keepers).hasSizeGreaterThanOrEqualTo(3);
      assertThat(keepers).as("its own keeper").containsKey("a");
      reached.add(keepers.size() < run.keepers().size() ? "outage" : "no outage");
    }

    /** The operator may claim that any run has ended, to free its budget. */
    private boolean join(TrainingPlan run) {
      Set<String> ended = Set.of(any(disk.runs.keySet()));
      if (!allows(
          run,
          new RunFacts.Data(
              RunFacts.Start.UNCHECKED,
              Optional.empty(),
              Optional.empty(),
              ended,
              false,
              0,
              LocalDate.EPOCH))) {
        return false;
      }
      assertThat(declinedRuns).as("a declined run").doesNotContain(run.digest());
      noteAccepted(run);
      joined.put(run.id(), run.hasDifferentialPrivacy() ? people : cohort());
      return true;
    }

    /** Each person has two samples, so counting samples would not be enough. */
    private BitSet cohort() {
      Map<Integer, Integer> personOf = new HashMap<>();
      people.stream()
          .forEach(
              person ->
                  Stream.of("x", "y")
                      .forEach(
                          visit ->
                              personOf.put(cohorts.number(visit + person, "p" + person), person)));
      BitSet wanted = new BitSet();
      personOf.keySet().forEach(wanted::set);
      BitSet chosen = cohorts.choose(wanted, random);
      cohorts.add(chosen);
      assertThat(chosen.stream().allMatch(wanted::get)).as("erased people stay out").isTrue();
      reached.add(chosen.equals(wanted) ? "nobody waits" : "people wait");
      return chosen.stream().map(personOf::get).collect(BitSet::new, BitSet::set, BitSet::or);
    }

    private boolean allows(TrainingPlan run, RunFacts step) {
      ConsentDecision decision = ConsentRules.decide(run, state, step);
      assertThat(ConsentRules.decide(run, state, step)).isEqualTo(decision);
      state = decision.state();
      decision.objection().ifPresent(why -> reached.add(why.reason().name()));
      if (decision instanceof ConsentDecision.Ask ask) {
        if (ask.subject() == ConsentDecision.Subject.NOISE
            || ask.subject() == ConsentDecision.Subject.PEOPLE) {
          reached.add(ask.subject().name());
          answerAboutData(requiresNoise, random.nextBoolean() ? Set.of() : gaps);
        } else if (ask.subject()
            == ConsentDecision.Subject.LIMIT) { // this owner never raises its limit
          state = state.with(state.runs().withAnswer(run, false));
        } else if (hasList && random.nextBoolean()) {
          copyList(run.members());
        } else if (run.members().stream().allMatch(state::knows)
            && state.sets().retired(run.members()).isEmpty()) {
          answerForm(run);
        } else if (random.nextBoolean()) {
          agree(run.members());
        } else {
          refuse(run.members());
          state = state.with(Word.NO, run.members());
        }
      }
      return decision instanceof ConsentDecision.Join;
    }

    private void refuse(Set<Partner> partners) {
      passOver(partners);
      acceptedRuns.remove(partners);
    }

    private void noteAccepted(TrainingPlan run) {
      if (agreed.contains(run.members())) {
        acceptedRuns.computeIfAbsent(run.members(), _ -> new HashSet<>()).add(run.digest());
      }
    }

    /** A no to several clauses ends no other run that has begun, or that has its own yes. */
    private void passOver(Set<Partner> partners) {
      agreed.remove(partners);
      refused.add(partners);
    }

    /** The books note only what the owner has been shown. */
    private void answerForm(TrainingPlan run) {
      var facts =
          new ConsentForm.Facts(
              RunFacts.Start.UNCHECKED, Optional.empty(), false, Path.of(""), LocalDate.EPOCH);
      ConsentForm form = new ConsentForm(run, state, facts);
      boolean yes = random.nextInt(4) > 0;
      state = yes ? form.accept(state) : form.decline(state);
      if (yes && form.needsException()) {
        exceptions.add(run.digest());
      }
      if (yes && !run.hasDifferentialPrivacy()) {
        begun.add(run.digest()); // the owner has accepted this very run
      }
      reached.add(form.clauses().size() > 1 ? "several clauses" : "one clause");
      if (yes) {
        declinedRuns.remove(run.digest());
      } else if (form.clauses().size() > 1) {
        declinedRuns.add(run.digest());
      }
      for (Clause clause : form.clauses()) {
        switch (clause) {
          case Clause.OtherPartners _ when yes -> noteAgreement(run.members());
          case Clause.OtherPartners _ when form.clauses().size() > 1 -> passOver(run.members());
          case Clause.OtherPartners _ -> refuse(run.members());
          case Clause.Quorum asked when yes ->
              leastQuorums.merge(run.members(), asked.quorum(), Math::min);
          case Clause.Quorum _ -> refusedQuorums.add(run.members());
          case Clause.UnusualSettings _ when yes -> approved.add(run.digest());
          default -> {}
        }
      }
      if (yes) {
        noteAccepted(run);
      }
    }

    private void checkSum(TrainingPlan run) {
      assertThat(run.partners())
          .isSubsetOf(compared)
          .noneMatch(replaced::contains)
          .noneMatch(withdrawn::contains);
      assertThat(lost).doesNotContain(run.id());
      reached.add(run.hasDifferentialPrivacy() ? "noisy sum" : "exact sum");
      if (!run.hasDifferentialPrivacy()) {
        if (!acceptedRuns.getOrDefault(run.partners(), Set.of()).contains(run.digest())) {
          assertThat(agreed).contains(run.partners());
        }
        assertThat(approved).as("an unusual recipe").contains(run.digest());
        BitSet cohort = joined.get(run.id());
        for (BitSet earlier : summed) {
          BitSet difference = (BitSet) cohort.clone();
          difference.xor(earlier);
          assertThat(difference.cardinality()).matches(changed -> changed == 0 || changed >= 50);
          reached.add(difference.isEmpty() ? "same cohort" : "new cohort");
        }
        summed.add(cohort);
      }
    }

    private <T> T any(Collection<T> choices) {
      return List.copyOf(choices).get(random.nextInt(choices.size()));
    }
  }
}
