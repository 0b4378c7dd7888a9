package io.coppice.partner;

import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentDecision.Ask;
import io.coppice.consent.ConsentDecision.Subject;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.ConsentState;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerSets;
import io.coppice.consent.PartnerSets.Word;
import io.coppice.consent.PreprocessingConsent;
import io.coppice.consent.PrivacyBudget;
import io.coppice.consent.RunConsent;
import io.coppice.consent.RunFacts;
import io.coppice.consent.Terms;
import io.coppice.data.DataKind;
import io.coppice.partner.trainer.Trainer;
import io.coppice.planner.Recipe;
import io.coppice.protocol.Role;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.relay.KeyWords;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.run.TrainingPlan;
import io.coppice.run.settings.TrainingPlans;
import io.coppice.schemas.Partner;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Asks the data's owner the pending consent questions, and stores the answers. Used by one thread
 * at a time.
 */
final class Questions {

  private static final String KEPT =
      "The question is kept: to answer it, run 'coppice join' in a terminal. Other runs continue.";
  private static final String DECLINED =
      "You stay out of these runs. To be asked again, run 'coppice join' once more.";

  /**
   * Caches the fingerprints of keys for the whole process, because they are deliberately slow to
   * compute.
   */
  private static final Map<Partner, String> KEY_WORDS = new ConcurrentHashMap<>();

  private final PartnerHome home;
  private final ConsentPolicy consent;
  private final EventLog log;
  private final Approver approver;
  private final Consumer<String> say;

  /** Identifies the questions asked so far, so that none is repeated until the partner restarts. */
  private final Set<List<?>> asked = new HashSet<>();

  /**
   * Whether consent was withdrawn at start-up. Only then is the owner asked to renew it, so that no
   * run can press an owner who has just withdrawn.
   */
  private final boolean wasWithdrawn;

  Questions(PartnerHome home, EventLog log, Approver approver, Consumer<String> say) {
    this.home = home;
    this.consent = new ConsentPolicy(home);
    this.log = log;
    this.approver = approver;
    this.say = say;
    this.wasWithdrawn = consent.state().isWithdrawn();
  }

  /**
   * Waits for the other partners, and asks for the consent that a new partner must give before it
   * takes part. Questions that were settled at an earlier start are skipped.
   */
  void askFirst(boolean allowsOpenRuns, boolean hasTrainer) throws InterruptedException {
    if (!home.hasConsented()) {
      Set<Partner> partners = awaitPartners(allowsOpenRuns ? 1 : DefinitionRules.MIN_PARTNERS);
      Set<Partner> former = former(partners);
      if (!isYes(keyCheck(partners, former))) {
        throw UserError.failed(
            "Then somebody may be listening, or pretending to be a partner. Tell the operator.");
      }
      Terms terms = consent.state().terms();
      // A custom trainer always starts from the operator's weights, so the owner is asked whether
      // it trusts the operator with them.
      boolean trusts = hasTrainer || terms.trustsRecipes();
      List<String> withData = names(Role.PARTNER.among(partners));
      Optional<DataKind> kind = home.dataKind();
      Question question =
          Role.KEEPER_ONLY.includes(home.partner())
              ? new Question.Keeping(withData)
              : new Question.Participation(
                  withData, limit(), terms.requiresNoise(), trusts, kind, home.describesNoPeople());
      if (!isYes(question)) {
        throw UserError.failed("Without your consent, nothing happens. No data were sent.");
      }
      agree(partners, former);
      home.cover(kind);
      home.remember(PartnerHome.CONSENT, true);
    }
    if (hasTrainer && home.answer(PartnerHome.ANY_NETWORK).isEmpty()) {
      home.rememberTrust(isYes(new Question.OperatorWeights()));
    }
  }

  /**
   * Asks about the risks of the owner's training code, unless the owner has accepted them before.
   *
   * @throws UserError if the owner does not agree, or nobody can answer
   */
  void askAbout(Trainer trainer) {
    if (trainer.hasOwnLoop() && !home.answer(PartnerHome.OWN_LOOP).orElse(false)) {
      if (!isYes(new Question.OwnLoop())) {
        throw UserError.failed(
            "No data were sent. To keep these protections, pass loss= instead of train=.");
      }
      home.remember(PartnerHome.OWN_LOOP, true);
    }
    List<String> agreed = home.lines(PartnerHome.BUFFERS);
    List<String> open = trainer.buffers().stream().filter(name -> !agreed.contains(name)).toList();
    if (!open.isEmpty()) {
      if (!isYes(new Question.Buffers(open))) {
        throw UserError.failed("You cannot take part with these buffers. No data were sent.");
      }
      home.write(
          PartnerHome.BUFFERS,
          "You have agreed to send these buffers. Delete a line to be asked again.",
          Stream.concat(agreed.stream(), open.stream()));
    }
  }

  private boolean isYes(Question question) {
    String where =
        Shell.option(
            "'coppice join' in a terminal", "this script in a terminal or an open notebook");
    return approver
        .approve(question)
        .orElseThrow(
            () -> UserError.badInput("This question needs an answer: run %s once.", where));
  }

  private Set<Partner> awaitPartners(int least) throws InterruptedException {
    for (List<String> told = List.of(); ; Thread.sleep(Duration.ofSeconds(1))) {
      List<String> invited = invited();
      Optional<Set<Partner>> found =
          unfinished(TrainingPlans.all(log)).stream()
              .map(state -> state.run().members())
              .findFirst()
              .or(() -> joined(invited, least));
      if (found.isPresent()) {
        return found.get();
      }
      if (!invited.equals(told)) {
        told = invited;
        List<String> missing = invited.stream().filter(line -> !line.contains(" ")).toList();
        say.accept(
            "Not everybody has joined. Still missing: %s. Waiting ..."
                .formatted(missing.isEmpty() ? "further invitations" : String.join(", ", missing)));
      }
    }
  }

  /**
   * Asks the questions that block these runs, and whether the owner accepts newly joined partners.
   *
   * @return whether any question was asked
   */
  boolean askAbout(List<TrainingPlan> runs) {
    int before = asked.size();
    if (wasWithdrawn && consent.state().isWithdrawn()) {
      Question renewal = new Question.Renewal();
      askOnce(
          List.of(renewal),
          renewal,
          yes -> {
            if (yes) {
              consent.renew();
            }
          });
    }
    for (RunState state : unfinished(runs)) {
      TrainingPlan run = runs.get(runs.indexOf(state.run()));
      settle(run, new RunFacts.Review());

      if (continuesStrangers(run)) {
        askPartners(run.members());
      }
    }
    // A new partner compares key fingerprints with the others by phone before its first run. So
    // show its fingerprint now, even if no run includes it yet.
    joined(invited(), DefinitionRules.MIN_PARTNERS)
        .filter(all -> !areKnown(all))
        .ifPresent(this::askPartners);
    return asked.size() > before;
  }

  /** Asks all questions that block a step of a run. One answer may lead to the next question. */
  private void settle(TrainingPlan run, RunFacts step) {
    int before = -1;
    while (asked.size() > before && consent.decide(run, step) instanceof Ask ask) {
      before = asked.size();
      switch (ask.subject()) {
        case PARTNERS -> askPartners(ask.partners());
        case KEEPERS -> askKeepers(run, ask.partners());
        case QUORUM -> askQuorum(run);
        case PREPROCESSING -> askPreprocessing(run);
        case NETWORK -> askNetwork(run, ask.state());
        case HISTOGRAMS -> askRecipe(run);
        case RUN -> {
          if (run.hasDifferentialPrivacy()) {
            askLimit(run);
          } else {
            askRecipe(run);
          }
        }
      }
    }
  }

  private void askPartners(Set<Partner> partners) {
    PartnerSets sets = home.sets();
    // If a partner has left and returned, the same set of partners needs a new answer.
    List<?> subject = List.of(Subject.PARTNERS, partners, sets.departures(partners));
    if (asked.contains(subject) || !sets.mayAsk(partners, invited())) {
      return;
    }
    Set<Partner> former = former(partners);
    Question question =
        new Question.NewPartners(
            names(partners),
            sets.agreed().stream()
                .map(before -> difference(Role.PARTNER.among(before), Role.PARTNER.among(partners)))
                .filter(changed -> !changed.isEmpty())
                .distinct()
                .toList(),
            areKnown(partners) && areKnown(former)
                ? Optional.empty()
                : Optional.of(keyCheck(partners, former)),
            names(sets.retired(partners)));
    askOnce(
        subject,
        question,
        yes -> {
          if (yes) {
            agree(partners, former);
          } else if (!home.sets().isAgreed(partners)) {
            // Store the refusal, unless the owner has meanwhile consented in another process.
            consent.remember(Word.NO, partners);
          }
        });
  }

  private void askKeepers(TrainingPlan run, Set<Partner> keepers) {
    askOnce(
        List.of(Subject.KEEPERS, keepers),
        new Question.Keepers(run.id(), names(keepers)),
        yes -> {
          // Store the answer, unless the owner has meanwhile accepted these keepers in another
          // process.
          if (!home.sets().toKeepers(keepers).orElse(false)) {
            consent.remember(yes ? Word.RELY : Word.DISTRUST, keepers);
          }
        });
  }

  private void askQuorum(TrainingPlan run) {
    int quorum = run.definition().getPrivacy().getQuorum();
    askOnce(
        List.of(Subject.QUORUM, run.members(), quorum),
        new Question.Quorum(run.id(), quorum, names(run.partners())),
        yes -> consent.rememberQuorum(run, yes));
  }

  private void askPreprocessing(TrainingPlan run) {
    Question.Preprocessing question = preprocessing(run);
    // If the owner has excluded a column since, the same preprocessing needs a new answer.
    List<?> differences = consent.state().preprocessing().differences(run);
    askOnce(
        List.of(Subject.PREPROCESSING, question.file(), differences),
        question,
        yes -> consent.remember(run, yes));
  }

  private Question.Preprocessing preprocessing(TrainingPlan run) {
    return new Question.Preprocessing(
        run.id(),
        consent.state().preprocessing().changes(run),
        home.file(PreprocessingConsent.file(run)));
  }

  private void askNetwork(TrainingPlan run, ConsentState state) {
    boolean isUnverified =
        state.runs().concerns(run, state.terms()).contains(RunConsent.Concern.WEIGHTS);
    askOnce(
        List.of(Subject.NETWORK, run.digest()),
        new Question.Network(run.id(), isUnverified, state.runs().timingRisks(run)),
        yes -> consent.rememberRun(run, yes));
  }

  private void askRecipe(TrainingPlan run) {
    ConsentState state = consent.state();
    boolean showsPreprocessing = state.preprocessing().needsYesWithoutNoise(run);
    askOnce(
        List.of(Subject.RUN, run.digest()),
        new Question.Recipe(
            run.id(),
            run.countsRawValues(),
            state.runs().concerns(run, state.terms()),
            state.runs().changedSettings(run),
            Recipe.risks(run),
            home.dataKind(),
            showsPreprocessing ? Optional.of(preprocessing(run)) : Optional.empty()),
        yes -> consent.rememberRun(run, yes));
  }

  private void askLimit(TrainingPlan run) {
    String neededLimit = consent.state().runs().neededLimit(run).orElseThrow();
    double needed = Double.parseDouble(neededLimit);
    askOnce(
        List.of(Subject.RUN, run.digest(), needed),
        new Question.Limit(run.id(), limit(), needed),
        yes -> {
          if (!yes) {
            consent.rememberRun(run, false);
          } else if (limit() < needed) { // another process may have raised the limit meanwhile
            home.rememberLimit(neededLimit);
          }
        });
  }

  private double limit() {
    return home.limit().map(PrivacyBudget.Limit::epsilon).orElse(0.0);
  }

  private void askOnce(List<?> subject, Question question, Consumer<Boolean> store) {
    if (asked.add(subject)) {
      Optional<Boolean> answer = approver.approve(question);
      answer.ifPresent(store);
      say.accept(answer.map(yes -> yes ? "Agreed." : DECLINED).orElse(KEPT));
    }
  }

  private void agree(Set<Partner> partners, Set<Partner> former) {
    if (!areKnown(former)) {
      consent.remember(Word.KNOWN, former);
    }
    consent.remember(Word.YES, partners);
  }

  private Question.KeyCheck keyCheck(Set<Partner> partners, Set<Partner> former) {
    if (!home.isAmong(partners)) {
      throw UserError.failed("The relay shows another key in your name: warn the other partners.");
    }
    return new Question.KeyCheck(
        keys(partners, partner -> home.isAmong(Set.of(partner))), keys(former, home.sets()::knows));
  }

  private List<Question.KeyCheck.Key> keys(Set<Partner> partners, Predicate<Partner> isReadHere) {
    return partners.stream()
        .sorted()
        .map(
            partner ->
                new Question.KeyCheck.Key(
                    partner.getName(), words(partner), isReadHere.test(partner)))
        .toList();
  }

  private String words(Partner partner) {
    return KEY_WORDS.computeIfAbsent(
        partner, _ -> KeyWords.of(partner.getName(), partner.getPublicKey()));
  }

  private List<RunState> unfinished(List<TrainingPlan> runs) {
    return log.states(runs.stream().filter(run -> home.isAmong(run.members())).toList()).stream()
        .filter(state -> !state.isOver())
        .toList();
  }

  /**
   * Whether a run's model descends from a run with partners whose keys this owner has not
   * confirmed.
   */
  private boolean continuesStrangers(TrainingPlan run) {
    if (run.continuesFrom().isEmpty()) {
      return false;
    }
    List<TrainingPlan> all = TrainingPlans.all(log);
    List<String> lineage = run.lineage(all);
    return all.stream().anyMatch(plan -> lineage.contains(plan.id()) && !areKnown(plan.members()));
  }

  /** Fetches one line per invited partner: its name, followed by its key once it has joined. */
  List<String> invited() {
    return RelayTransport.of(log.cluster()).partners().lines().toList();
  }

  /**
   * All invited members; empty if one has not joined yet, or fewer than {@code least} have data.
   */
  private Optional<Set<Partner>> joined(List<String> invited, int least) {
    return Optional.of(PartnerSets.joined(invited))
        .filter(all -> all.size() >= invited.size() && Role.PARTNER.among(all).size() >= least);
  }

  /** Everybody else who has trained a model with one of these partners. */
  private Set<Partner> former(Set<Partner> partners) {
    return log.states(log.runs()).stream()
        .filter(state -> state.closedRounds() > 0)
        .map(state -> state.run().members())
        .filter(earlier -> !Collections.disjoint(earlier, partners))
        .flatMap(Set::stream)
        .filter(partner -> !partners.contains(partner))
        .collect(Collectors.toSet());
  }

  private boolean areKnown(Set<Partner> partners) {
    return partners.stream().allMatch(home.sets()::knows);
  }

  private static List<String> difference(Set<Partner> one, Set<Partner> other) {
    return names(
        Stream.concat(one.stream(), other.stream())
            .filter(partner -> one.contains(partner) != other.contains(partner))
            .toList());
  }

  private static List<String> names(Collection<Partner> partners) {
    return partners.stream().map(Partner::getName).sorted().distinct().toList();
  }
}
