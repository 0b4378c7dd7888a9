package io.coppice.run.view;

import static io.coppice.common.Figures.decimals;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.Figures;
import io.coppice.data.DataSpec;
import io.coppice.data.Target;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.learning.training.Metrics;
import io.coppice.learning.training.NumberMetrics;
import io.coppice.run.EvaluationRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.EvaluationMode;
import io.coppice.schemas.RoundEvaluated;
import java.util.ArrayList;
import java.util.Collections;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Describes and compares a model's test results for the user. The most informative figures come
 * first, because accuracy says little if a class is rare. Figures can be shown beside a baseline
 * that ignores the input.
 */
public final class MetricsSummary {

  /** Recall is listed for at most this many classes, because more would not fit on a line. */
  private static final int MAX_CLASSES = 10;

  /** A difference of up to so many standard errors counts as chance. */
  private static final double CHANCE = 2;

  /** Smaller differences of scores do not matter, however many samples prove them. */
  private static final double NEGLIGIBLE = 0.01;

  /**
   * The relative rise of the loss that is still harmless, because longer training makes a model
   * overconfident.
   */
  private static final double MAX_SAFE_RISE = 0.15;

  /**
   * A model has diverged if its loss is this many times that of guessing. Even accurate models
   * reach about half of that under differential privacy.
   */
  private static final double DIVERGED = 4;

  /** A class counts as lost if its recall is below this, or has fallen by more than this. */
  private static final double LOST_RECALL = 0.2;

  /** The fewest test samples of a class from which its recall is judged. */
  private static final int MIN_OF_CLASS = 5;

  private static final ObjectMapper JSON = new ObjectMapper();

  private final TrainingPlan run;
  private final RoundEvaluated evaluated;

  /** The detailed metrics; null if the record has none. */
  private final Metrics answers;

  /** Loaded lazily, when a class name or unit is needed. */
  private DataSpec data;

  public MetricsSummary(TrainingPlan run, RoundEvaluated evaluated) {
    this.run = run;
    this.evaluated = evaluated;
    this.answers = EvaluationRecords.answers(evaluated).orElse(null);
  }

  /** The round after which the model was evaluated; -1 for the initial weights. */
  public int round() {
    return evaluated.getRound();
  }

  /** Accuracy, or R² of predicted numbers. */
  public double accuracy() {
    return EvaluationRecords.accuracy(evaluated);
  }

  /** The density of the model that was tested. Pruning may have changed it right after the test. */
  public double density() {
    return evaluated.getDensity();
  }

  public RoundEvaluated evaluated() {
    return evaluated;
  }

  public double loss() {
    return evaluated.getLoss();
  }

  private DataSpec data() {
    data = data == null ? run.dataSpec() : data;
    return data;
  }

  /** All figures but those of single classes, the most important first. */
  private List<String> figures() {
    List<String> figures = new ArrayList<>();
    switch (answers) {
      case ClassMetrics classes -> addClasses(classes, figures);
      case NumberMetrics numbers -> figures.addAll(figures(numbers));
      case null -> {
        if (isJudged()) {
          figures.add("accuracy " + decimals(evaluated.getAccuracy(), 4));
        }
      }
    }
    figures.add("loss " + decimals(evaluated.getLoss(), 4));
    return figures;
  }

  private void addClasses(ClassMetrics classes, List<String> figures) {
    classes
        .rare()
        .ifPresent(
            rare -> {
              figures.add("balanced accuracy " + decimals(classes.balancedAccuracy(), 4));
              figures.add("F1 " + decimals(classes.f1(rare), 4) + " (" + name(rare) + ")");
            });
    classes.auc().ifPresent(auc -> figures.add("AUC " + decimals(auc, 4)));
    figures.add("accuracy " + decimals(classes.accuracy(), 4));
  }

  private List<String> figures(NumberMetrics numbers) {
    List<String> figures = new ArrayList<>();
    figures.add("mean absolute error " + inUnit(numbers.error()));
    numbers.r2().ifPresent(r2 -> figures.add("R² " + decimals(r2, 4)));
    return figures;
  }

  private String inUnit(double value) {
    return Figures.digits(value, 4) + (unit().isEmpty() ? "" : " " + unit());
  }

  /**
   * The target's unit. It may be empty, also because the definition of a network that Coppice
   * cannot compute need not describe its outputs.
   */
  private String unit() {
    return data().target().map(Target::unit).orElse("");
  }

  private String name(int label) {
    List<String> classes = data().classes();
    return label < classes.size() ? classes.get(label) : String.valueOf(label);
  }

  /**
   * The recall of each class, such as {@code 99 % of class healthy, 69 % of class ill}; empty if
   * there are many.
   */
  public Optional<String> recall() {
    return answers instanceof ClassMetrics classes && classes.samples().size() <= MAX_CLASSES
        ? Optional.of(
            IntStream.range(0, classes.samples().size())
                .mapToObj(label -> recall(classes.recall(label)) + " of class " + name(label))
                .collect(Collectors.joining(", ")))
        : Optional.empty();
  }

  private static String recall(OptionalDouble share) {
    return share.isPresent() ? decimals(100 * share.getAsDouble(), 0) + " %" : "no samples";
  }

  /** Whether there is a {@link #score}. Otherwise only the loss is known. */
  public boolean isJudged() {
    return !Double.isNaN(score());
  }

  /**
   * The figure to compare models by, at most 1: the AUC of two classes, or R² of predicted numbers.
   * Otherwise it is the accuracy, which is balanced if a class is rare.
   */
  public double score() {
    return switch (answers) {
      case ClassMetrics classes when usesAuc(classes) -> classes.auc().orElseThrow();
      case ClassMetrics classes when classes.rare().isPresent() -> classes.balancedAccuracy();
      case null, default -> accuracy();
    };
  }

  /**
   * If agents evaluate, only rounds with a single report have an AUC, because AUCs cannot be
   * merged. So such runs use it only if a class is rare.
   */
  private boolean usesAuc(ClassMetrics classes) {
    return classes.auc().isPresent()
        && (classes.rare().isPresent()
            || run.definition().getEvaluation().getMode() != EvaluationMode.FEDERATED);
  }

  /**
   * Whether comparisons must check the accuracy beside the AUC. The AUC misses a shift of all
   * probabilities. The accuracy shows it, unless a class is rare.
   */
  boolean needsAccuracy() {
    return answers instanceof ClassMetrics classes && usesAuc(classes) && classes.rare().isEmpty();
  }

  /** Whether this model gains more accuracy over another one than it loses AUC. */
  boolean answersBetterThan(MetricsSummary other) {
    return needsAccuracy()
        && accuracy() - other.accuracy() > Math.max(NEGLIGIBLE, other.score() - score());
  }

  /**
   * Whether this model is better than another one on the same test data. The difference need not be
   * significant.
   */
  boolean beats(MetricsSummary other) {
    double gain = score() - other.score();
    return needsAccuracy()
        ? answersBetterThan(other) || (gain > NEGLIGIBLE && !other.answersBetterThan(this))
        : gain > 0;
  }

  /** The name of {@link #score}. */
  public String scoreName() {
    return switch (answers) {
      case ClassMetrics classes when usesAuc(classes) -> "AUC";
      case ClassMetrics classes when classes.rare().isPresent() -> "balanced accuracy";
      case NumberMetrics _ -> "R²";
      case null, default -> "accuracy";
    };
  }

  int samples() {
    return evaluated.getSamples();
  }

  /**
   * Whether this model is worse than another one on the same test data, by more than chance. On few
   * samples, the loss shows that sooner than the score. It is ignored under differential privacy,
   * whose noise raises the loss of good models, too.
   */
  boolean isWorseThan(MetricsSummary other) {
    double harmless = Math.max(MAX_SAFE_RISE * Math.abs(other.loss()), 1 / Math.sqrt(samples()));
    return scoresClearlyBelow(other)
        || (!beats(other) && loss() - other.loss() > harmless && !run.hasDifferentialPrivacy());
  }

  /**
   * Whether the score, or the accuracy beside an AUC, is lower than another on the same test data,
   * by more than chance.
   */
  public boolean scoresClearlyBelow(MetricsSummary other) {
    if (other.answersBetterThan(this)
        && other.accuracy() - accuracy()
            > CHANCE * Math.sqrt(variance(other.accuracy(), samples()))) {
      return true;
    }
    return other.score() - score() > Math.max(NEGLIGIBLE, CHANCE * other.standardError());
  }

  /**
   * The classes whose recall is much lower than an earlier model's. Without an earlier model, the
   * classes whose recall is very low.
   *
   * @return texts such as {@code ill (12 %)}
   */
  List<String> lostClasses(Optional<MetricsSummary> earlier) {
    if (!(answers instanceof ClassMetrics now)) {
      return List.of();
    }
    // If the AUC has improved, a lower recall only means that the decision threshold has moved.
    Optional<ClassMetrics> before =
        earlier
            .filter(old -> !usesAuc(now) || old.score() >= score())
            .flatMap(MetricsSummary::classes)
            .filter(old -> old.samples().equals(now.samples()));
    return IntStream.range(0, now.samples().size())
        .filter(c -> now.samples().get(c) >= MIN_OF_CLASS)
        .filter(
            c ->
                (misses(now, c) && earlier.isEmpty())
                    || before.filter(old -> hasLostRecall(old, now, c)).isPresent())
        .mapToObj(c -> name(c) + " (" + recall(now.recall(c)) + ")")
        .toList();
  }

  private static boolean misses(ClassMetrics classes, int label) {
    return classes.recall(label).orElseThrow() < LOST_RECALL;
  }

  /**
   * Also requires a lower F1, because an early model may owe its high recall to predicting one
   * class too often.
   */
  private static boolean hasLostRecall(ClassMetrics before, ClassMetrics now, int label) {
    double old = before.recall(label).orElseThrow();
    double chance = CHANCE * Math.sqrt(variance(old, now.samples().get(label)));
    return old - now.recall(label).orElseThrow() > Math.max(LOST_RECALL, chance)
        && before.f1(label) - now.f1(label) > LOST_RECALL / 2;
  }

  public Optional<ClassMetrics> classes() {
    return answers instanceof ClassMetrics found ? Optional.of(found) : Optional.empty();
  }

  /** Whether the loss is far above that of giving all classes the same probability. */
  boolean hasDiverged() {
    return run.hasLayers()
        && answers instanceof ClassMetrics classes
        && loss() > DIVERGED * Math.log(Math.max(2, classes.samples().size()));
  }

  /** The standard error of the score. For regression, it assumes normally distributed errors. */
  private double standardError() {
    return switch (answers) {
      case NumberMetrics _ -> (1 - score()) * Math.sqrt(2.0 / samples());
      // An upper bound (Birnbaum and Klose, 1957).
      case ClassMetrics classes when usesAuc(classes) ->
          Math.sqrt(variance(score(), Collections.min(classes.samples())));
      case ClassMetrics classes when classes.rare().isPresent() -> {
        DoubleSummaryStatistics variances =
            IntStream.range(0, classes.samples().size())
                .filter(c -> classes.recall(c).isPresent())
                .mapToDouble(
                    c -> variance(classes.recall(c).orElseThrow(), classes.samples().get(c)))
                .summaryStatistics();
        yield Math.sqrt(variances.getSum()) / variances.getCount();
      }
      case null, default -> Math.sqrt(variance(score(), samples()));
    };
  }

  /**
   * The variance of a share, after Agresti and Coull (1998): it is not 0 if all answers are right.
   */
  private static double variance(double share, int samples) {
    double smoothed = (share * samples + 2) / (samples + 4.0);
    return smoothed * (1 - smoothed) / (samples + 4.0);
  }

  /**
   * Whether the model is no better than predictions that ignore the input. False if the record has
   * too few details to tell.
   *
   * @param tried the number of models of which this is the best; more of them raise the bar
   */
  public boolean isGuessing(long tried) {
    double errors = Math.sqrt(CHANCE * CHANCE + 2 * Math.log(Math.max(1, tried)));
    return !Double.isFinite(loss())
        || switch (answers) {
          case NumberMetrics numbers ->
              numbers.squaredError() > (1 - NEGLIGIBLE) * numbers.squaredOffset();
          case ClassMetrics classes ->
              classes.share(classes.largest()) < 1 && !classes.beatsChance(errors);
          case null -> false;
        };
  }

  /** All figures as one line. */
  @Override
  public String toString() {
    return String.join(", ", figures());
  }

  /**
   * The figures that can be compared with another run's, as one line. The loss of predicted numbers
   * is left out, because each run scales its targets by its own statistics.
   */
  public String comparableFigures() {
    return answers instanceof NumberMetrics numbers
        ? String.join(", ", figures(numbers))
        : toString();
  }

  /** All figures, and what a model that ignores its input would reach. */
  public String withBaseline() {
    return this
        + switch (answers) {
          case ClassMetrics classes ->
              " (majority-class baseline: accuracy %s)"
                  .formatted(decimals(classes.share(classes.largest()), 4));
          case NumberMetrics numbers ->
              " (always predicting the mean: error %s)".formatted(inUnit(numbers.distance()));
          case null -> "";
        };
  }

  /** Adds the figures that are plotted for each round. */
  void addTo(ObjectNode json) {
    json.put("loss", evaluated.getLoss()).put("evaluatedDensity", density());
    if (!isJudged()) {
      return;
    }
    json.put("score", score());
    switch (answers) {
      case ClassMetrics classes -> {
        json.put("accuracy", classes.accuracy())
            .put("balancedAccuracy", classes.balancedAccuracy());
        classes.auc().ifPresent(auc -> json.put("auc", auc));
      }
      case NumberMetrics numbers -> {
        json.put("meanAbsoluteError", numbers.error());
        numbers.r2().ifPresent(r2 -> json.put("r2", r2));
      }
      case null -> json.put("accuracy", evaluated.getAccuracy());
    }
  }

  /** Adds all figures, including the baseline and the figures of each class. */
  public void writeTo(ObjectNode json) {
    addTo(json);
    json.put("scoreName", scoreName());
    switch (answers) {
      case ClassMetrics classes -> {
        json.put("largestClass", name(classes.largest()))
            .put("largestClassShare", classes.share(classes.largest()));
        classes.rare().ifPresent(rare -> json.put("rarestClass", name(rare)));
        ArrayNode list = json.putArray("classes");
        IntStream.range(0, classes.samples().size())
            .forEach(label -> list.add(json(classes, label)));
      }
      case NumberMetrics numbers ->
          json.put("meanAbsoluteErrorOfMean", numbers.distance()).put("unit", unit());
      case null -> {}
    }
  }

  private ObjectNode json(ClassMetrics classes, int label) {
    ObjectNode one =
        JSON.createObjectNode()
            .put("name", name(label))
            .put("samples", classes.samples().get(label));
    classes
        .recall(label)
        .ifPresent(recall -> one.put("recall", recall).put("f1", classes.f1(label)));
    return one;
  }
}
