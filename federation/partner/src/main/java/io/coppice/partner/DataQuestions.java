package io.coppice.partner;

import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerHome;
import io.coppice.data.NoPeopleClaim;
import io.coppice.protocol.relay.NoiseTerms;
import java.util.HashSet;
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
  private static final String NOISE_KEPT =
      "You have not said whether runs need differential privacy, so they do. To answer, run"
          + " 'coppice join' in a terminal, or add --noise required or --noise optional.";
  private static final String COLUMNS_KEPT =
      "No run uses these data until you agree. To be asked again, run 'coppice join' in a terminal.";

  private final PartnerHome home;
  private final Approver approver;
  private final Consumer<String> say;
  private final Set<Object> asked = new HashSet<>();

  DataQuestions(PartnerHome home, Approver approver, Consumer<String> say) {
    this.home = home;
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

  /** Asks what is open, and returns whether there was any question. */
  boolean ask() {
    int before = asked.size();
    // This comes first, because a yes settles the question about noise.
    home.claim().filter(claim -> !home.hasConfirmed(claim)).ifPresent(this::askAboutPeople);
    Question noise = new Question.Noise();
    if (home.noise() == NoiseTerms.Need.UNANSWERED && asked.add(noise)) {
      approver.approve(noise).ifPresentOrElse(home::rememberNoise, () -> say.accept(NOISE_KEPT));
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
