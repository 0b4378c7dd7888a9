package io.coppice.keeper;

import io.coppice.consent.ConsentDecision;
import io.coppice.consent.ConsentDecision.Objection;
import io.coppice.schemas.AbsenceReason;
import java.util.Optional;
import java.util.function.Consumer;

/** Why a keeper does not unblind. One thread changes it, and any thread may read it. */
final class Objections {

  /** Why this keeper will never continue the run; null if it will. */
  private volatile Objection refusal;

  /** Why it waits for its owner. */
  private volatile Optional<Objection> question = Optional.empty();

  /** What the operator was told last; null before the first time. */
  private Optional<AbsenceReason> told;

  Optional<Objection> current() {
    return Optional.ofNullable(refusal).or(() -> question);
  }

  void refuse(AbsenceReason reason, String sentence) {
    refusal = new Objection(reason, sentence);
  }

  boolean hasRefused() {
    return refusal != null;
  }

  /** Replaces the open question by that of a newer decision, if it has one. */
  void take(ConsentDecision decision) {
    question = decision.objection();
  }

  boolean waitsForOwner() {
    return question.isPresent();
  }

  /** Passes on the current reason the first time, and whenever it has changed. */
  void tellIfChanged(Consumer<Optional<AbsenceReason>> operator) {
    Optional<AbsenceReason> reason = current().map(Objection::reason);
    if (!reason.equals(told)) {
      operator.accept(reason);
      told = reason;
    }
  }

  void clear() {
    refusal = null;
    question = Optional.empty();
  }
}
