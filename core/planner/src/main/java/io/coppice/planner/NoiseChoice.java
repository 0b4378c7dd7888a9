package io.coppice.planner;

import static io.coppice.protocol.privacy.GaussianAccountant.DELTA;
import static io.coppice.protocol.privacy.GaussianAccountant.epsilon;
import static io.coppice.protocol.privacy.GaussianAccountant.muSquared;
import static io.coppice.run.settings.Settings.EPSILON;
import static io.coppice.run.settings.Settings.PRIVACY;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.data.Notation;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.protocol.relay.NoiseTerms.Need;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Chooses {@code privacy.epsilon} from the requirements and remaining privacy budgets of the
 * participating organisations ("partners"). By default, a run gets a quarter or half of the
 * smallest budget.
 *
 * <p>Budgets are computed in mu squared of Gaussian differential privacy, because that adds up over
 * runs.
 *
 * @param partners each partner's reported requirements and budget, by name
 * @param keepers the number of partners that each add privacy noise to the sums
 * @param request the user's command, from which errors derive the alternatives that they suggest
 */
public record NoiseChoice(Map<String, NoiseTerms> partners, int keepers, Facts.Request request) {

  private static final double MIN_EPSILON = 0.5;

  /**
   * Multiplied by the noise level, sqrt(keepers) / mu, this gives the number of people needed for a
   * useful model. {@link #AMPLE} does the same for a model that loses little accuracy. Both are
   * estimates from simulations on four tabular data sets.
   */
  private static final double USEFUL = 450;

  private static final double AMPLE = 2000;

  private static NoiseChoice of(Facts facts, int keepers) {
    return new NoiseChoice(
        facts.members().map(Facts.Members::terms).orElse(Map.of()), keepers, facts.request());
  }

  /**
   * Chooses an epsilon, if a partner or the earlier run requires one and the operator has given
   * none.
   *
   * @throws UserError that lists alternatives, if no run with differential privacy would be useful
   *     or affordable
   */
  static void choose(RunDraft draft) {
    if (!draft.is(PRIVACY, false)) {
      NoiseChoice choice = of(draft.facts(), CoalitionDefaults.keepers(draft).size());
      choice.applyTo(draft);
      if (!draft.given().has(EPSILON)
          && !choice.names(terms -> terms.need() == Need.UNANSWERED).isEmpty()) {
        OpenQuestions.check(draft); // all else depends on that answer
      }
      choice.checkOwnLoops(draft);
    }
  }

  private void checkOwnLoops(RunDraft draft) {
    List<String> loops = names(terms -> terms.remarks().contains(NoiseTerms.Remark.OWN_LOOP));
    if (loops.isEmpty() || !draft.hasDifferentialPrivacy()) {
      return;
    }
    String why =
        "The scripts of %s must pass loss= for a run with noise, because their own loops cannot have it."
            .formatted(listed(loops));
    if (!draft.given().has(EPSILON) && !requiring().isEmpty()) {
      throw cannotHaveNoise(why);
    }
    draft.tell(Diagnostic.warning("own-loops", why));
  }

  /**
   * Returns an error that lists the ways on, if only the noise that partners require has caused a
   * mistake. Otherwise it returns the mistake.
   *
   * @param canPlan whether other settings give a plan
   */
  static UserError explain(
      UserError mistake, Overrides given, Facts facts, Predicate<Overrides> canPlan) {
    NoiseChoice choice = of(facts, 0);
    return mistake.exitCode() == UserError.BAD_INPUT
            && !given.has(EPSILON)
            && !choice.requiring().isEmpty()
            && canPlan.test(given.replacing(EPSILON.key() + "=none"))
        ? choice.cannotHaveNoise(mistake.getMessage())
        : mistake;
  }

  private UserError cannotHaveNoise(String why) {
    return UserError.failed(
        "This training cannot have noise, but the owners of %s require differential privacy. No training was started. You can continue in these ways:%n%s%n"
            + "* If the data describe no people, each owner can allow such runs with 'coppice join --noise optional'.%n"
            + "* With noise, and another training:%n%s",
        listed(requiring()), withoutNoise(request), why.indent(4).stripTrailing());
  }

  private List<String> requiring() {
    return names(terms -> terms.need() != Need.OPTIONAL);
  }

  /**
   * Chooses the epsilon of the column histograms that prepare a run without differential privacy.
   * If any partner requires differential privacy, they get a quarter of the smallest total budget.
   * What is already spent is ignored, so that repeating the command plans the same run.
   */
  static void chooseBeforeNoiselessTraining(RunDraft histograms) {
    NoiseChoice choice = of(histograms.facts(), 0);
    boolean areFree = choice.requiring().isEmpty();
    histograms.derive(
        EPSILON,
        areFree ? NoiseTerms.DEFAULT_LIMIT : choice.forPeople(Optional.empty()),
        "private histograms always have noise");
    histograms.choose(Settings.NOISELESS_TRAINING, true, "the training has no epsilon");
    // Owners consent to a quorum only for the training.
    histograms.reset(Settings.PARTNER_QUORUM);
    histograms.reset(Settings.PARTNER_PATIENCE);
  }

  private void applyTo(RunDraft draft) {
    List<String> requiring = requiring();
    if (draft.given().has(EPSILON)) {
      if (!draft.hasDifferentialPrivacy() && !requiring.isEmpty()) {
        draft.tell(
            Diagnostic.info(
                "The owners of %s require differential privacy, so each is asked for an exception.",
                listed(requiring)));
      }
      return;
    }
    Optional<Double> inherited =
        draft
            .facts()
            .previous()
            .map(previous -> previous.latest().definition())
            .filter(RunDefinition::hasDifferentialPrivacy)
            .map(
                run ->
                    run.getPrivacy().getStatisticsEpsilon() == null
                        ? run.getPrivacy().getEpsilon()
                        : NoiseDefaults.totalEpsilon(run));
    if (requiring.isEmpty() && inherited.isEmpty()) {
      return;
    }
    Optional<Integer> people = request.people();
    double epsilon = inherited.orElseGet(() -> forPeople(people));
    if (runsLeft(epsilon) < 1) {
      throw stop(
          "The privacy budget of %s does not allow a run with epsilon %s."
              .formatted(listed(names(terms -> runsLeft(terms, epsilon) < 1)), text(epsilon)),
          epsilon);
    }
    draft.choose(
        EPSILON,
        epsilon,
        inherited.isPresent() ? "as in the earlier run" : "a part of the smallest budget");
    if (inherited.isEmpty()) {
      Failures.throwIf(people.flatMap(count -> tooFew(count, epsilon)), why -> stop(why, epsilon));
      draft.tell(
          Diagnostic.info(
              "The run has differential privacy, because %s %s it. Epsilon %s needs about %s people in all for a table, and far more for a larger network.",
              listed(requiring),
              requiring.size() == 1 ? "requires" : "require",
              text(epsilon),
              Figures.count(minPeople(USEFUL, epsilon))));
    }
  }

  /**
   * The epsilon that uses a quarter of the smallest privacy budget, or half if the data have few
   * people.
   */
  private double forPeople(Optional<Integer> people) {
    double quarter = Math.max(MIN_EPSILON, epsilonOf(muSquared(smallestLimit()) / 4));
    double half = Math.max(MIN_EPSILON, epsilonOf(muSquared(smallestLimit()) / 2));
    boolean areFew = people.filter(count -> count < minPeople(AMPLE, quarter)).isPresent();
    return areFew && runsLeft(half) >= 1 ? half : quarter;
  }

  /**
   * Refuses a run if the histograms have counted too few people to learn despite the privacy noise.
   * If the operator has given epsilon or the number of people, it only warns.
   */
  static void checkCountedPeople(RunDraft draft, TrainingRun run, boolean isEpsilonGiven) {
    Facts facts = draft.facts();
    if (facts.histograms().isEmpty() || !draft.hasDifferentialPrivacy()) {
      return;
    }
    NoiseChoice choice = of(facts, run.getPrivacy().getKeepers().size());
    double epsilon = NoiseDefaults.totalEpsilon(run);
    Optional<String> tooFew = choice.tooFew(facts.histograms().get().people(), epsilon);
    if (!isEpsilonGiven && facts.request().people().isEmpty()) {
      Failures.throwIf(
          tooFew,
          why ->
              choice.after(muSquared(run.getPrivacy().getStatisticsEpsilon())).stop(why, epsilon));
    }
    String refusal =
        facts.simulation().isPresent()
            ? " 'coppice run start' would refuse this run, unless you insist with --epsilon."
            : "";
    tooFew.ifPresent(why -> draft.tell(Diagnostic.warning("too-few-for-noise", why + refusal)));
  }

  private Optional<String> tooFew(long people, double epsilon) {
    long least = minPeople(USEFUL, epsilon);
    if (people >= least) {
      return Optional.empty();
    }
    return Optional.of(
        "About %s people are too few for a useful model with epsilon %s, which needs about %s."
            .formatted(Figures.count(people), text(epsilon), Figures.count(least)));
  }

  /** Estimates how many people a run with this epsilon needs, to two significant digits. */
  private long minPeople(double perDeviation, double epsilon) {
    double people = perDeviation * Math.sqrt(keepers / muSquared(epsilon));
    return Math.round(Double.parseDouble(Notation.plain(people, 2)));
  }

  private UserError stop(String why, double wanted) {
    double rest = Math.min(NoiseTerms.DEFAULT_LIMIT, epsilonOf(left()));
    List<String> lines =
        new ArrayList<>(List.of(why + " No training was started. You can continue in these ways:"));
    if (rest >= MIN_EPSILON) {
      lines.add(
          "* With noise, and all of the remaining budget. That needs about %s people:"
              .formatted(Figures.count(minPeople(USEFUL, rest))));
      lines.add("    " + line(request.command(), text(rest)));
    }
    if (rest < wanted) {
      lines.add("* With noise, beyond the budget. Each owner is asked to raise its limit:");
      lines.add("    " + line(request.command(), text(wanted)));
    }
    lines.add(withoutNoise(request));
    return UserError.failed("%s", String.join(System.lineSeparator(), lines));
  }

  static String withoutNoise(Facts.Request request) {
    return "* Without noise. Readers of the log may then rebuild rows, so each owner who requires noise is asked:%n    %s"
        .formatted(line(request.withoutNoise(), "none"));
  }

  private static String line(List<String> words, String epsilon) {
    return Stream.concat(words.stream(), Stream.of("--epsilon", epsilon))
        .map(Shell::quoted)
        .collect(Collectors.joining(" ", Shell.coppice() + " ", ""));
  }

  /** Returns a copy in which every partner has spent a further {@code muSquared} of its budget. */
  private NoiseChoice after(double muSquared) {
    Map<String, NoiseTerms> later = new TreeMap<>(partners);
    later.replaceAll((_, terms) -> terms.withSpent(terms.spent() + muSquared));
    return new NoiseChoice(later, keepers, request);
  }

  /** Returns a message that says how many runs with this epsilon the partners' budgets allow. */
  public static String allowance(Facts facts, double epsilon) {
    return of(facts, 0).allowance(epsilon);
  }

  private String allowance(double epsilon) {
    long runs = runsLeft(epsilon);
    if (partners.isEmpty()) {
      return "Partners limit epsilon over all runs. The usual limit of 8 allows %s like this one."
          .formatted(
              Figures.count(
                  (long) (muSquared(NoiseTerms.DEFAULT_LIMIT) / muSquared(epsilon)), "run"));
    }
    if (runs < 1) {
      return "This run exceeds the privacy budget of %s. Each owner is asked to raise its limit."
          .formatted(listed(names(terms -> runsLeft(terms, epsilon) < 1)));
    }
    if (runs == Long.MAX_VALUE) {
      return "No partner limits epsilon over all runs.";
    }
    boolean arePerPerson = names(terms -> !terms.isPerPerson()).isEmpty();
    return arePerPerson
        ? ("Each person can be in %s like this one, and then stays out unnoticed. A series"
                + " therefore needs new people, or its later runs add nothing but noise.")
            .formatted(Figures.count(runs, "run"))
        : "The partners' privacy budgets allow %s like this one, including it."
            .formatted(Figures.count(runs, "run"));
  }

  private long runsLeft(double epsilon) {
    return (long) (left() / muSquared(epsilon));
  }

  private static long runsLeft(NoiseTerms terms, double epsilon) {
    return (long) (left(terms) / muSquared(epsilon));
  }

  /** The smallest remaining privacy budget, as mu squared of Gaussian differential privacy. */
  private double left() {
    return partners.values().stream()
        .mapToDouble(NoiseChoice::left)
        .min()
        .orElse(Double.POSITIVE_INFINITY);
  }

  private static double left(NoiseTerms terms) {
    return Double.isFinite(terms.limit())
        ? Math.max(0, muSquared(terms.limit()) * (1 + 1e-10) - terms.spent())
        : terms.limit();
  }

  private double smallestLimit() {
    return partners.values().stream()
        .mapToDouble(NoiseTerms::limit)
        .reduce(NoiseTerms.DEFAULT_LIMIT, Math::min);
  }

  /** Converts mu squared to epsilon, rounded down to a tenth. */
  private static double epsilonOf(double muSquared) {
    return Double.isFinite(muSquared)
        ? Math.floor(10 * epsilon(muSquared, DELTA) + 1e-9) / 10
        : muSquared;
  }

  private List<String> names(Predicate<NoiseTerms> which) {
    return partners.keySet().stream().filter(name -> which.test(partners.get(name))).toList();
  }

  private static String listed(List<String> names) {
    return Figures.list(names, 10);
  }

  private static String text(double epsilon) {
    return Notation.plain(epsilon, 3);
  }
}
