package io.coppice.partner;

import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.consent.ConsentDecision;
import io.coppice.consent.ConsentDecision.Ask;
import io.coppice.consent.ConsentDecision.Subject;
import io.coppice.consent.ConsentForm;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.ConsentState;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerSets;
import io.coppice.consent.PartnerSets.Word;
import io.coppice.consent.PrivacyBudget;
import io.coppice.consent.QuorumConsent;
import io.coppice.consent.RunFacts;
import io.coppice.consent.Terms;
import io.coppice.data.DataKind;
import io.coppice.partner.trainer.Trainer;
import io.coppice.protocol.Role;
import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.protocol.ledger.RunState;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.relay.KeyWords;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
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
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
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
  private final OwnerMessages owner;
  private final DataQuestions aboutData;

  /** Identifies the questions asked so far, so that none is repeated until the partner restarts. */
  private final Set<List<?>> asked = new HashSet<>();

  /** The unanswered and declined questions that the owner has been reminded of. */
  private final Set<ConsentDecision.Objection> reminded = new HashSet<>();

  /**
   * Whether consent was withdrawn at start-up. Only then is the owner asked to renew it, so that no
   * run can press an owner who has just withdrawn.
   */
  private final boolean wasWithdrawn;

  Questions(
      PartnerHome home,
      EventLog log,
      Approver approver,
      OwnerMessages owner,
      DataQuestions aboutData) {
    this.aboutData = aboutData;
    this.home = home;
    this.consent = new ConsentPolicy(home);
    this.log = log;
    this.approver = approver;
    this.owner = owner;
    this.wasWithdrawn = consent.state().isWithdrawn();
  }

  /**
   * Waits for the other partners, and asks for the consent that a new partner must give before it
   * takes part. Questions that were settled at an earlier start are skipped.
   */
  void askFirst(boolean allowsOpenRuns, boolean hasTrainer, PartnerListWatcher list)
      throws InterruptedException {
    if (!home.hasConsented()) {
      Optional<DataKind> kind = home.dataKind();
      if (home.partnerList().isPresent() && !home.hasWithdrawn()) {
        approver.noteAnswered(participation(awaitList(list)));
      } else {
        askToJoin(awaitPartners(allowsOpenRuns ? 1 : DefinitionRules.MIN_PARTNERS));
      }
      home.cover(kind);
      home.remember(PartnerFiles.CONSENT, true);
    }
    if (hasTrainer && !home.trustsOperatorWeights()) {
      askAboutWeights();
    }
    if (home.hasLostTrust()) {
      owner.mention(
          "You are asked about unusual settings again, because a script's yes to the initial weights no longer covers them. To trust the operator with settings, add %s."
              .formatted(Shell.option("--trust-operator", "trust_operator=True")));
    }
  }

  private void askAboutWeights() {
    if (home.answer(PartnerFiles.TRAINER_WEIGHTS).isEmpty()) {
      home.remember(PartnerFiles.TRAINER_WEIGHTS, isYes(new Question.OperatorWeights()));
    }
    if (!home.trustsOperatorWeights()) {
      throw UserError.failed(
          "Your own network needs the operator's initial weights. To be asked again, delete %s.",
          home.file(PartnerFiles.TRAINER_WEIGHTS));
    }
  }

  /**
   * Waits for a list whose members have all reached the relay. Those that had not would soon count
   * as withdrawn.
   */
  private Set<Partner> awaitList(PartnerListWatcher watcher) throws InterruptedException {
    owner.mention("The fingerprint of %s is: %s".formatted(home.partner(), words(home.self())));
    for (String told = ""; ; Thread.sleep(Duration.ofSeconds(1))) {
      Optional<Set<Partner>> listed = watcher.look().map(list -> Set.copyOf(list.members()));
      String waiting =
          "Waiting for %s. To answer here instead, pass --partners none."
              .formatted(home.partnerList().orElseThrow());
      if (listed.isPresent()) {
        Set<Partner> missing = new HashSet<>(listed.get());
        missing.removeAll(PartnerSets.joined(invited()));
        if (missing.isEmpty()) {
          return listed.get();
        }
        waiting =
            "The relay lacks the listed keys of %s. Waiting for them, or for a newer list ..."
                .formatted(PartnerSets.names(missing));
      }
      if (!waiting.equals(told)) {
        told = waiting;
        owner.mention(waiting);
      }
    }
  }

  private void askToJoin(Set<Partner> partners) {
    Set<Partner> former = former(partners);
    // Each no is stored, so that no list can answer instead.
    if (!isYes(keyCheck(partners, former))) {
      consent.remember(Word.NO, partners);
      throw UserError.failed(
          "Then somebody may be listening, or pretending to be a partner. Tell the operator.");
    }
    if (!isYes(participation(partners))) {
      home.remember(PartnerFiles.CONSENT, false);
      throw UserError.failed("Without your consent, nothing happens. No data were sent.");
    }
    agree(partners, former);
  }

  private Question participation(Set<Partner> partners) {
    List<String> withData = names(Role.PARTNER.among(partners));
    if (Role.KEEPER_ONLY.includes(home.partner())) {
      return new Question.Keeping(withData);
    }
    Terms terms = consent.state().terms();
    return new Question.Participation(
        withData,
        limit(),
        terms.requiresNoise(),
        terms.trustsRecipes(),
        home.dataKind(),
        home.describesNoPeople(),
        home.runsKeeper(),
        IntStream.of(home.leastQuorum()).filter(least -> least != QuorumConsent.ALL).findAny());
  }

  /**
   * Returns the coalition's present members, and first asks about them if they are new.
   *
   * @throws UserError if somebody has not joined yet, or the owner does not agree to them
   */
  Set<Partner> agreedMembers() {
    List<String> invited = invited();
    Set<Partner> members =
        joined(invited, DefinitionRules.MIN_PARTNERS)
            .orElseThrow(() -> UserError.failed("%s Try again later.", aboutMissing(invited)));
    if (!home.sets().isAgreed(members)) {
      askPartners(members);
    }
    if (!home.sets().isAgreed(members)) {
      throw UserError.failed(
          "You have not agreed to %s, so no list is written.", PartnerSets.names(members));
    }
    return members;
  }

  /**
   * Asks about the buffers of the owner's network, unless the owner has accepted them before.
   *
   * @throws UserError if the owner does not agree, or nobody can answer
   */
  void askAbout(Trainer trainer) {
    List<String> agreed = home.lines(PartnerFiles.BUFFERS);
    List<String> open = trainer.buffers().stream().filter(name -> !agreed.contains(name)).toList();
    if (!open.isEmpty()) {
      if (!isYes(new Question.Buffers(open))) {
        throw UserError.failed("You cannot take part with these buffers. No data were sent.");
      }
      home.write(
          PartnerFiles.BUFFERS,
          "You have agreed to send these buffers. Delete a line to be asked again.",
          Stream.concat(agreed.stream(), open.stream()));
    }
  }

  private boolean isYes(Question question) {
    return isYes(approver, question);
  }

  /** Asks a question without which the partner cannot start. */
  static boolean isYes(Approver approver, Question question) {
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
        owner.mention(aboutMissing(invited) + " Waiting ...");
      }
    }
  }

  private static String aboutMissing(List<String> invited) {
    List<String> missing = invited.stream().filter(line -> !line.contains(" ")).toList();
    return "Not everybody has joined. Still missing: %s."
        .formatted(missing.isEmpty() ? "further invitations" : String.join(", ", missing));
  }

  /**
   * Asks the questions that block these runs, and whether the owner accepts newly joined partners.
   *
   * @return whether any question was asked
   */
  boolean askAbout(List<TrainingPlan> runs) throws InterruptedException {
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
      settle(run);
      if (continuesStrangers(run) && hasKeysToCompare(run.members())) {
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

  /** Asks all questions that block a run. One answer may lead to the next question. */
  private void settle(TrainingPlan run) throws InterruptedException {
    int before = -1;
    while (asked.size() > before && openQuestion(run).orElse(null) instanceof Ask ask) {
      before = asked.size();
      if (ask.subject() == Subject.LIMIT) {
        askLimit(run);
      } else if (ask.subject() == Subject.NOISE || ask.subject() == Subject.PEOPLE) {
        aboutData.ask();
        if (ask.subject() == Subject.PEOPLE) {
          aboutData.askAboutSamples();
        }
        asked.add(List.of(ask.subject(), run.digest()));
      } else if (ask.subject() == Subject.PARTNERS && hasKeysToCompare(run.members())) {
        askPartners(run.members());
      } else {
        askForm(run);
      }
    }
    openQuestion(run)
        .map(Ask::why)
        .filter(reminded::add)
        .ifPresent(why -> owner.tell(new PartnerEvent.Problem(why.sentence())));
  }

  private Optional<Ask> openQuestion(TrainingPlan run) {
    return consent.decide(run, new RunFacts.Review()) instanceof Ask ask
        ? Optional.of(ask)
        : Optional.empty();
  }

  private boolean hasKeysToCompare(Set<Partner> partners) {
    return !areKnown(partners)
        || !areKnown(former(partners))
        || !home.sets().retired(partners).isEmpty();
  }

  private void askForm(TrainingPlan run) throws InterruptedException {
    ConsentForm form = consent.form(log, run);
    List<Object> subjects = form.subjects();
    List<?> declined = List.of(run.digest());
    // A clause that was asked alone is not asked again, not even together with others.
    if (asked.contains(declined)
        || subjects.stream().map(List::of).anyMatch(asked::contains)
        || !asked.add(
            subjects.size() == 1 && !form.needsException()
                ? subjects
                : List.of(run.digest(), subjects, form.needsException()))) {
      return;
    }
    Optional<Boolean> answer = Optional.of(true);
    UnaryOperator<ConsentState> ifDeclined = form::declineException;
    if (form.needsException()) {
      answer = approver.approve(new Question.NoiseException(run.id(), stage(run), home.dataKind()));
    }
    if (answer.orElse(false) && !(form.needsException() && subjects.isEmpty())) {
      answer =
          approver.approve(
              new Question.RunStart(run.id(), stage(run), form.clauses(), home.dataKind()));
      ifDeclined = form::decline;
    }
    answer.ifPresent(_ -> home.noteTrustSettled());
    if (answer.orElse(false)) {
      consent.change(form::accept);
    } else if (answer.isPresent() && openQuestion(run).isEmpty() && mayHaveTypedYes()) {
      owner.mention(
          "You have accepted this run in another terminal meanwhile, and that answer stays.");
      return;
    } else if (answer.isPresent()) {
      consent.change(ifDeclined);
      asked.add(declined);
    }
    acknowledge(answer);
  }

  /** Whether a yes that came during a question must be the owner's. A list never overrides a no. */
  private boolean mayHaveTypedYes() {
    return home.partnerList().isEmpty();
  }

  private static Question.Stage stage(TrainingPlan run) {
    if (run.preparesNoiselessTraining()) {
      return Question.Stage.STATISTICS;
    }
    return run.hasDifferentialPrivacy() ? Question.Stage.WITH_NOISE : Question.Stage.WITHOUT_NOISE;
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
            sets.differences(partners),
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
          } else if (!home.sets().isAgreed(partners) || !mayHaveTypedYes()) {
            // Store the refusal, unless the owner has meanwhile consented in another process.
            consent.remember(Word.NO, partners);
          }
        });
  }

  private void askLimit(TrainingPlan run) {
    String neededLimit = consent.state().runs().neededLimit(run).orElseThrow();
    double needed = Double.parseDouble(neededLimit);
    askOnce(
        List.of(Subject.LIMIT, run.digest(), needed),
        new Question.Limit(run.id(), limit(), needed),
        yes -> {
          if (!yes) {
            consent.declineLimit(run);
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
      acknowledge(answer);
    }
  }

  private void acknowledge(Optional<Boolean> answer) {
    owner.mention(answer.map(yes -> yes ? "Agreed." : DECLINED).orElse(KEPT));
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

  private static List<String> names(Collection<Partner> partners) {
    return partners.stream().map(Partner::getName).sorted().distinct().toList();
  }
}
