package io.coppice.consent;

import io.coppice.common.Failures;
import io.coppice.protocol.RefusedException;
import io.coppice.schemas.AbsenceReason;
import java.util.Optional;

/**
 * Whether an organisation ("partner") may take a step in a run, such as joining or sending an
 * update. It is the result of {@link ConsentRules#decide}.
 */
public sealed interface ConsentDecision {

  /** The state after the decision. The caller stores it before it acts. */
  ConsentState state();

  /** The partner takes part. */
  record Join(ConsentState state) implements ConsentDecision {}

  /**
   * The partner does not take part until its data owner consents. The owner may have declined
   * before.
   */
  record Ask(ConsentState state, Objection why, Subject subject) implements ConsentDecision {}

  /** The partner does not take part, and its owner is not asked. */
  record Refuse(ConsentState state, Objection why) implements ConsentDecision {}

  /** What an owner is asked about. */
  enum Subject {
    /** The run's set of partners. Their keys may have to be compared. */
    PARTNERS,
    /** Whether runs need differential privacy. */
    NOISE,
    /** Whether each sample is from a different person. */
    PEOPLE,
    /** Anything else on the run's {@link ConsentForm}. */
    FORM,
    /** A higher limit for the privacy budget. */
    LIMIT
  }

  /**
   * Why a partner does not take part.
   *
   * @param reason the code that is sent to the operator, who started the run
   * @param sentence the full explanation, which is shown to the data owner
   */
  record Objection(AbsenceReason reason, String sentence) {}

  /** Why the partner stays out; empty if it takes part. */
  default Optional<Objection> objection() {
    return switch (this) {
      case Join _ -> Optional.empty();
      case Ask ask -> Optional.of(ask.why);
      case Refuse refuse -> Optional.of(refuse.why);
    };
  }

  /**
   * Returns normally only if the partner takes part.
   *
   * @throws RefusedException if there is an objection
   */
  default void enforce() {
    Failures.throwIf(objection(), why -> new RefusedException(why.reason, "%s", why.sentence));
  }
}
