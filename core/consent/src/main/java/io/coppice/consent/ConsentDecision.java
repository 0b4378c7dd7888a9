package io.coppice.consent;

import io.coppice.common.Failures;
import io.coppice.protocol.RefusedException;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.Partner;
import java.util.Optional;
import java.util.Set;

/** Whether a partner takes a step in a run: the result of {@link ConsentRules#decide}. */
public sealed interface ConsentDecision {

  /** The state after the decision. The caller stores it before it acts. */
  ConsentState state();

  /** The partner takes part. */
  record Join(ConsentState state) implements ConsentDecision {}

  /**
   * The partner stays out until its owner agrees. The owner may have said no before.
   *
   * @param partners whom the question is about; empty for other subjects
   */
  record Ask(ConsentState state, Objection why, Subject subject, Set<Partner> partners)
      implements ConsentDecision {}

  /** The partner stays out, and there is no question to ask. */
  record Refuse(ConsentState state, Objection why) implements ConsentDecision {}

  /** What an owner is asked about. */
  enum Subject {
    PARTNERS,
    KEEPERS,
    PREPROCESSING,
    /** Weights, network and scaling of a run with differential privacy. */
    NETWORK,

    /** Histograms, and the one training without differential privacy that follows them. */
    HISTOGRAMS,
    /** The run itself: see {@link RunConsent}. */
    RUN
  }

  /**
   * Why a partner stays out.
   *
   * @param reason for the operator
   * @param sentence for the owner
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
   * @throws RefusedException unless the partner takes part
   */
  default void enforce() {
    Failures.throwIf(objection(), why -> new RefusedException(why.reason, "%s", why.sentence));
  }
}
