package io.coppice.planner;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.protocol.relay.NoiseTerms.Need;
import io.coppice.protocol.relay.NoiseTerms.Remark;
import io.coppice.run.settings.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Names the partners whose open questions would hold up a run, and the options that answer them.
 * Nobody may be watching their terminals.
 */
record OpenQuestions(Map<String, NoiseTerms> partners) {

  private static final String NOISE =
      "The owners of %s have not said whether runs need differential privacy. To answer, they run"
          + " 'coppice join' in a terminal, or add --noise required or --noise optional (in a script,"
          + " noise=).";
  private static final String PEOPLE =
      "The owners of %s have not said that each sample is from a different person, so they stay out"
          + " of runs with noise. If that is true, they add --one-per-person to 'coppice join' (in a"
          + " script, one_per_person=True). Otherwise their own screens say how to group the samples.";
  private static final String TRUST =
      "An upgrade has ended the trust of %s in the operator, so unusual settings, a fresh start or"
          + " frequent retraining wait for their owners. They run 'coppice join' in a terminal, or add"
          + " --trust-operator (in a script, trust_operator=True).";

  /**
   * Stops the planning if the run's noise depends on an answer. If the operator has given epsilon,
   * the run can wait for the answers instead.
   */
  static void check(RunDraft draft) {
    if (draft.is(Settings.PRIVACY, false)) {
      return;
    }
    var open =
        new OpenQuestions(draft.facts().members().map(Facts.Members::terms).orElse(Map.of()));
    List<String> lines = new ArrayList<>();
    open.about(NOISE, terms -> terms.need() == Need.UNANSWERED).ifPresent(lines::add);
    Predicate<NoiseTerms> lacksPeople = terms -> terms.remarks().contains(Remark.LACKS_PEOPLE);
    // The other owners are asked only when a run with noise comes.
    Predicate<NoiseTerms> wasAsked = terms -> terms.need() != Need.OPTIONAL;
    boolean stops =
        !draft.given().has(Settings.EPSILON)
            && (!lines.isEmpty()
                || open.partners.values().stream().anyMatch(lacksPeople.and(wasAsked)));
    if (draft.hasDifferentialPrivacy()) {
      open.about(PEOPLE, lacksPeople).ifPresent(lines::add);
    }
    open.about(TRUST, terms -> terms.remarks().contains(Remark.TRUST_ENDED)).ifPresent(lines::add);
    if (stops) {
      lines.add("No training was started. Repeat this command when they have answered, or train:");
      lines.add(NoiseChoice.withoutNoise(draft.facts().request()));
      throw UserError.failed("%s", String.join(System.lineSeparator(), lines));
    }
    lines.forEach(line -> draft.tell(Diagnostic.warning("open-questions", line)));
  }

  private Optional<String> about(String sentence, Predicate<NoiseTerms> which) {
    return Optional.of(partners.keySet().stream().filter(n -> which.test(partners.get(n))).toList())
        .filter(names -> !names.isEmpty())
        .map(names -> sentence.formatted(Figures.list(names, names.size())));
  }
}
