package io.coppice.partner;

import io.coppice.common.Failures;
import io.coppice.common.LockFile;
import io.coppice.common.user.UserError;
import io.coppice.consent.DataUse;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerList;
import io.coppice.consent.QuorumConsent;
import io.coppice.partner.AdvanceAnswers.Occasion;
import io.coppice.partner.trainer.NamedTrainer;
import io.coppice.partner.trainer.Trainer;
import io.coppice.protocol.Role;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.run.plans.TrainingPlans;
import io.coppice.schemas.Partner;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.LoggerFactory;

/**
 * Takes a partner from the options of {@link PartnerNode.Builder} to its owner's consent. It locks
 * the directory, reads the data, connects to the relay, and asks the first questions.
 */
final class Startup {

  private final Invitation invitation;
  private final PartnerHome home;

  // The builder sets these options.
  Optional<Path> data = Optional.empty();
  Optional<Export> export = Optional.empty();
  Optional<Trainer> trainer = Optional.empty();
  boolean allowsOpenRuns;
  Optional<String> proxy = Optional.empty();
  final AdvanceAnswers answers = new AdvanceAnswers();
  Approver approver = Approver.NOBODY;
  Consumer<PartnerEvent> listener =
      event -> LoggerFactory.getLogger(PartnerNode.class).info(event.text());

  Startup(Invitation invitation, Path directory) {
    this.invitation = invitation;
    this.home = new PartnerHome(invitation.partner(), directory);
  }

  /**
   * Returns a node that holds the directory's lock, but takes part in no run yet.
   *
   * @param awaitsList whether a first start waits for the owner's file of partners
   */
  PartnerNode open(boolean awaitsList) throws InterruptedException {
    if (trainer.isPresent() ? data.isPresent() : allowsOpenRuns) {
      throw UserError.badInput("Give either data or a trainer; only a trainer can join open runs.");
    }
    if (home.prepare()) {
      listener.accept(
          new PartnerEvent.Notice(
              "Closed %s to other users of this machine, because its models and cached sums can reveal rows."
                  .formatted(home.directory())));
    }
    LockFile lock =
        home.lock()
            .orElseThrow(
                () ->
                    UserError.failed(
                        "Partner %s is running already, in %s: stop it first.",
                        home.partner(), home.directory()));
    try {
      return open(lock, home.member(invitation, proxy), awaitsList);
    } catch (InterruptedException | RuntimeException e) {
      Failures.closeQuietly(lock, "the directory's lock");
      throw e;
    }
  }

  private PartnerNode open(LockFile lock, Membership member, boolean awaitsList)
      throws InterruptedException {
    try {
      rememberAnswers();
      LocalSetup setup = prepare();
      DataQuestions aboutData = new DataQuestions(home, approver, setup.owner()::mention);
      boolean isUnread = setup.data().filter(source -> source.usable().isEmpty()).isPresent();
      answers.rememberForData(
          home, aboutData, isUnread ? Occasion.START_WITHOUT_DATA : Occasion.START);
      trainerUse()
          .filter(use -> use.reader() == DataUse.Reader.OWN_LOOP)
          .ifPresent(aboutData::askAboutOwnLoop);
      aboutData.ask();
      Connection relay = connect(setup, member, aboutData);
      var _ = relay.list().look(); // before any question that it may answer
      if (awaitsList || home.hasConsented() || home.partnerList().isEmpty()) {
        askForConsent(setup, relay);
      }
      return new PartnerNode(lock, setup, relay);
    } catch (InterruptedException | RuntimeException e) {
      RelayTransport.release(member.cluster());
      throw e;
    }
  }

  private LocalSetup prepare() throws InterruptedException {
    OwnerMessages owner = new OwnerMessages(home, listener);
    LocalSetup setup = LocalSetup.of(home, owner, trainer, allowsOpenRuns);
    if (trainer.isPresent() || isKeeperOnly()) {
      trainerUse().ifPresent(home::noteTrainer);
      return setup;
    }
    return setup.withData(data, export.map(source -> new DailyExport(source, owner)));
  }

  private Connection connect(LocalSetup setup, Membership member, DataQuestions aboutData)
      throws InterruptedException {
    Supplier<EventLog> connection = () -> home.connect(invitation, member);
    EventLog log = awaitRelay(connection, setup.owner()).sharingLedger();
    NoiseTermsReporter terms = new NoiseTermsReporter(home, setup.consent(), log, setup.data());
    terms.reportIfChanged(Set.of());
    Questions questions = new Questions(home, log, approver, setup.owner(), aboutData);
    return new Connection(
        log, connection, terms, questions, aboutData, new PartnerListWatcher(home, setup.owner()));
  }

  private static EventLog awaitRelay(Supplier<EventLog> connection, OwnerMessages owner)
      throws InterruptedException {
    for (Set<String> told = new HashSet<>(); ; Thread.sleep(Duration.ofSeconds(1))) {
      try {
        return connection.get();
      } catch (UserError missing) {
        if (!missing.mayCome()) {
          throw missing;
        }
        if (told.add(missing.getMessage())) {
          owner.mention(missing.getMessage() + " Waiting ...");
        }
      }
    }
  }

  private void askForConsent(LocalSetup setup, Connection relay) throws InterruptedException {
    Questions questions = relay.questions();
    questions.askFirst(allowsOpenRuns, trainer.isPresent(), relay.list());
    // A first start knows its partners only now.
    answers
        .quorum
        .filter(least -> least != QuorumConsent.ALL)
        .ifPresent(
            least ->
                setup
                    .owner()
                    .info(
                        setup.consent().limitQuorum(least)
                            ? "You accept runs without noise that continue with only %d partners, so others may learn your update."
                            : "You have said no to a quorum of %d, so only your answer in a terminal can accept it.",
                        least));
    trainer.ifPresent(questions::askAbout);
    trainer.ifPresent(_ -> home.forgetData());
  }

  boolean answerQuestions() throws InterruptedException {
    if (home.hasConsented() && home.isInUse()) {
      return askBesideRunningPartner();
    }
    try (PartnerNode node = open(/* awaitsList= */ false)) {
      return home.hasConsented() && node.askAboutRuns();
    }
  }

  private boolean askBesideRunningPartner() throws InterruptedException {
    rememberAnswers();
    EventLog log = EventLog.of(home.member(invitation, proxy).cluster());
    OwnerMessages owner = new OwnerMessages(home, listener);
    DataQuestions aboutData = new DataQuestions(home, approver, owner::mention);
    answers.rememberForData(home, aboutData, Occasion.ANSWER);
    boolean wasOpen = aboutData.ask();
    return new Questions(home, log, approver, owner, aboutData)
            .askAbout(TrainingPlans.joinable(log))
        || wasOpen;
  }

  PartnerList writePartners(Path file, Optional<List<String>> keepers) throws IOException {
    if (!home.hasConsented()) {
      throw UserError.failed(
          "You have compared no fingerprints in %s yet: run 'coppice join' in a terminal first.",
          home.directory());
    }
    EventLog log = EventLog.of(home.member(invitation, proxy).cluster());
    OwnerMessages owner = new OwnerMessages(home, listener);
    DataQuestions aboutData = new DataQuestions(home, approver, owner::mention);
    Set<Partner> members = new Questions(home, log, approver, owner, aboutData).agreedMembers();
    PartnerList list =
        UserError.reading("--keepers", () -> PartnerList.of(home.sets(), members, keepers));
    list.write(file);
    return list;
  }

  private Optional<DataUse> trainerUse() {
    return trainer.map(
        own ->
            DataUse.ofTrainer(
                own.hasOwnLoop(), own instanceof NamedTrainer named ? named.identity() : ""));
  }

  private boolean isKeeperOnly() {
    return Role.KEEPER_ONLY.includes(home.partner());
  }

  private void rememberAnswers() {
    if (isKeeperOnly()
        && (data.isPresent()
            || trainer.isPresent()
            || answers.quorum.isPresent()
            || !answers.runsKeeper.orElse(true))) {
      throw UserError.badInput(
          "%s is invited as a keeper without data: run 'coppice join' without --data, --quorum and --no-keeper.",
          home.partner());
    }
    answers.remember(home);
  }
}
