package io.coppice.partner;

import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.consent.DataAnswers;
import io.coppice.consent.DataAnswers.Permission;
import io.coppice.consent.DataUse;
import io.coppice.consent.PartnerHome;
import io.coppice.data.DataKind;
import io.coppice.data.NoPeopleClaim;
import io.coppice.protocol.Role;
import io.coppice.protocol.relay.NoiseTerms;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Asks the owner the questions that its own data raise, each at most once. They need no connection,
 * so a new partner has answered before the operator can start a run with it.
 */
final class DataQuestions {

  private static final String PEOPLE_KEPT =
      "You have not confirmed 'people: none', so you stay out of runs without differential privacy."
          + " Remove that line from data.yaml, or confirm it with 'coppice join' in a terminal.";
  private static final String COLUMNS_KEPT =
      "No run uses these data until you agree. To be asked again, run 'coppice join' in a terminal.";

  private final PartnerHome home;
  private final DataAnswers answers;
  private final Approver approver;
  private final Consumer<String> say;
  private final Set<Object> asked = new HashSet<>();

  DataQuestions(PartnerHome home, Approver approver, Consumer<String> say) {
    this.home = home;
    this.answers = new DataAnswers(home);
    this.approver = approver;
    this.say = say;
  }

  /**
   * Confirms {@code people: none} for the present columns, unless the owner has ever answered that
   * question. So an option that stays in a service's command cannot confirm other columns.
   *
   * @throws UserError if there is nothing to confirm
   */
  void confirmNoPeopleOnce() {
    if (home.hasAnsweredAboutPeople()) {
      return;
    }
    NoPeopleClaim claim =
        home.claim()
            .orElseThrow(
                () ->
                    UserError.badInput(
                        "--no-people confirms the line 'people: none' in data.yaml, but your data have none."));
    approver.noteAnswered(new Question.NoPeople(claim, false));
    home.confirmNoPeople(claim, false);
  }

  /**
   * Stores an option's permission for the present data, or says why not. Returns whether it did.
   */
  boolean allow(Permission permission, String option, AdvanceAnswers.Occasion occasion) {
    DataUse use = answers.use().orElse(null);
    if (use == null || occasion == AdvanceAnswers.Occasion.START_WITHOUT_DATA) {
      if (Role.PARTNER.includes(home.partner())) {
        say.accept(
            "%s is not applied, because your data have not been read. Earlier answers stay."
                .formatted(option));
      }
      return false;
    }
    if (occasion == AdvanceAnswers.Occasion.ANSWER) {
      answers.allow(permission, use);
    } else if (!answers.allowByOption(permission, use)) {
      say.accept(
          "%s has answered for other data at this path, so it does not count for these. To apply it, run 'coppice join %1$s' while this partner runs."
              .formatted(option));
    }
    return answers.allows(permission, use);
  }

  /**
   * Asks about the owner's own loop, unless the owner has accepted it for such data.
   *
   * @throws UserError if the owner requires differential privacy, does not agree, or is not there
   */
  void askAboutOwnLoop(DataUse use) {
    if (home.noise() == NoiseTerms.Need.REQUIRED) {
      throw UserError.badInput(
          "You require differential privacy, which your own loop cannot give: pass loss= instead of train= or client=. To give it up for these data, pass noise=\"optional\".");
    }
    if (answers.allows(Permission.OWN_LOOP, use)) {
      return;
    }
    if (!Questions.isYes(approver, new Question.OwnLoop())) {
      throw UserError.failed(
          "No data were sent. To keep these protections, pass loss= instead of train= or client=.");
    }
    answers.allow(Permission.OWN_LOOP, use);
  }

  /** Asks what is open, and returns whether there was any question. */
  boolean ask() {
    int before = asked.size();
    // This comes first, because a yes settles the question about noise.
    home.claim().filter(claim -> !home.hasConfirmed(claim)).ifPresent(this::askAboutPeople);
    answers
        .use()
        .filter(use -> use.reader() != DataUse.Reader.OWN_LOOP)
        .ifPresent(this::askAboutNoise);
    if (home.noise() != NoiseTerms.Need.OPTIONAL) {
      askAboutSamples();
    }
    home.dataKind()
        .filter(kind -> !home.covers(kind))
        .ifPresent(
            kind ->
                confirm(
                    kind,
                    new Question.Columns(kind),
                    () -> home.cover(Optional.of(kind)),
                    COLUMNS_KEPT));
    return asked.size() > before;
  }

  private void askAboutNoise(DataUse use) {
    Question noise = new Question.Noise(use.files());
    if (home.noise() != NoiseTerms.Need.UNANSWERED || !asked.add(List.of(noise, use))) {
      return;
    }
    String kept =
        "You have not said whether runs need differential privacy, so no new run without it gets your data. To answer, run %s in a terminal, or add %s."
            .formatted(
                Shell.option("'coppice join'", "this script"),
                Shell.option(
                    "--noise required or --noise optional",
                    "noise=\"required\" or noise=\"optional\""));
    approver
        .approve(noise)
        .ifPresentOrElse(yes -> home.rememberNoise(yes, Optional.of(use)), () -> say.accept(kept));
  }

  /** Asks whether each sample is from a different person, unless that is settled. */
  void askAboutSamples() {
    DataUse use = answers.use().filter(_ -> answers.lacksPeople()).orElse(null);
    if (use == null) {
      return;
    }
    confirm(
        use,
        new Question.OnePerPerson(use.files()),
        () -> answers.allow(Permission.ONE_PER_PERSON, use),
        "You stay out of runs with differential privacy, because it must know which samples belong to one person. %s If each is from a different person, add %s."
            .formatted(
                use.files()
                    .map(DataKind::howToGroup)
                    .orElse(
                        "Give your script one sample per person: choose one, or join them into one sample that your network takes whole."),
                Shell.option("--one-per-person", "one_per_person=True")));
  }

  private void askAboutPeople(NoPeopleClaim claim) {
    var question = new Question.NoPeople(claim, home.noise() == NoiseTerms.Need.UNANSWERED);
    confirm(
        claim, question, () -> home.confirmNoPeople(claim, question.waivesNoise()), PEOPLE_KEPT);
  }

  private void confirm(Object subject, Question question, Runnable store, String otherwise) {
    if (!asked.add(subject)) {
      return;
    }
    Optional<Boolean> answer = approver.approve(question);
    if (answer.isPresent() && question instanceof Question.NoPeople) {
      home.notePeopleAnswered();
    }
    if (answer.orElse(false)) {
      store.run();
    } else {
      say.accept(otherwise);
    }
  }
}
