package io.coppice.partner.models;

import static io.coppice.common.Preconditions.format;
import static java.util.stream.Collectors.toSet;

import io.coppice.common.CoppiceVersion;
import io.coppice.common.Figures;
import io.coppice.common.WholeFile;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.partition.HoldOut;
import io.coppice.data.source.Datasets;
import io.coppice.engine.model.Mask;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.solve.LinearDiscriminant;
import io.coppice.learning.training.Scores;
import io.coppice.learning.training.Scores.Interval;
import io.coppice.learning.training.SoloTrainer;
import io.coppice.learning.training.SoloTrainer.Trial;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.EventLog;
import io.coppice.run.model.InitialModel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/**
 * The best model for one partner: the common one, or that model adapted to the partner's data.
 * Nothing of it reaches the log. Scores are NaN where the samples define none.
 *
 * @param metric the name of the scores
 * @param tested number of samples that the scores are from
 * @param isUnseen whether these are test data. Otherwise the common model may have trained on them
 * @param alone score of the run's network, trained on the partner's data only
 * @param adapted score of the adapted model; NaN if there is none
 * @param kept score of the choice between the two. Each half of the samples is answered by the
 *     model that the other half chooses, so the choice does not flatter it
 * @param gain of that choice over the partner alone; empty if the samples are too few
 * @param adaptationGain of the adapted model over the common one; likewise
 * @param needsEvidence whether nothing was adapted, because no samples stand for new cases
 * @param model the one to keep, chosen on all samples
 */
public record Personalisation(
    String metric,
    int tested,
    boolean isUnseen,
    double alone,
    double together,
    double adapted,
    double kept,
    Optional<Interval> gain,
    Optional<Interval> adaptationGain,
    boolean needsEvidence,
    boolean keepsAdapted,
    TrainedModel model) {

  /** Why no model was adapted, and what to do about it. */
  public static final String NEEDS_EVIDENCE =
      "Personalisation was skipped, because random rows cannot show whether it helps with new"
          + " cases. To try it, put a test.csv with other people or later rows beside train.csv,"
          + " or add a column with times or with the ids of people.";

  /** Fewer other people cannot show what happens with the next one. */
  private static final int MIN_PEOPLE = 10;

  /** A share of the run's learning rate. Larger steps forget what the others have taught. */
  private static final double GENTLE = 0.2;

  private static final String TOO_FEW = "too few samples to tell";

  /** Scores that differ by less count as equal. */
  private static final double NEGLIGIBLE = 0.01;

  /**
   * Parameters after adapting.
   *
   * @param scored these parameters, or those from before the tested samples were trained on
   * @param wins whether a gain over the common model, and their score, are reason to keep them
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Adapted(
      float[] parameters, float[] scored, BiPredicate<Optional<Interval>, Double> wins) {}

  /**
   * Adapts a run's model. The common model stays unless the adapted one clearly wins on samples
   * that stand for new cases: test data, later rows, or other people.
   *
   * @param initial the parameters that a partner alone would start from
   * @param own training data, as they were read
   * @param test further data of the same partner, if it has any
   * @param pause called between steps of training
   * @throws DataFormatException if the data do not fit the run, or are too few to hold some out
   */
  public static Personalisation of(
      RunDefinition run,
      TrainedModel common,
      float[] initial,
      Dataset own,
      Optional<Dataset> test,
      Runnable pause) {
    Dataset all = RareValueSuppression.clipOutliers(run.preprocess(own));
    Datasets.Parts parts = Datasets.holdOut(all);
    if (parts.test().size() == 0) {
      throw new DataFormatException("There are too few samples to set some aside for validation.");
    }
    Dataset tested = test.map(run::preprocess).orElse(parts.test());
    Dataset train = test.isPresent() ? all : parts.train();
    if (run.algorithm().solvesHead()) {
      // Gradient steps would ruin a solved head. The shares of the classes need no evidence.
      LinearDiscriminant head = new LinearDiscriminant(run.architecture().stack());
      Optional<float[]> shifted = head.withSharesOf(train, common.parameters());
      float[] adapted = shifted.orElse(common.parameters());
      BiPredicate<Optional<Interval>, Double> wins =
          (gain, _) -> shifted.isPresent() && gain.filter(found -> found.high() < 0).isEmpty();
      return compare(
          common,
          head.solve(train, initial),
          Optional.of(new Adapted(adapted, adapted, wins)),
          tested,
          test.isPresent());
    }
    SoloTrainer solo = run.soloTrainer(initial, pause);
    Trial baseline = solo.search(parts.train(), parts.test(), run.soloLearningRate());
    float[] alone = test.isPresent() ? solo.finish(baseline, all) : baseline.model();
    // A demo may have drawn its test data from the same table.
    boolean isSeparate = test.filter(other -> other.grouping() != own.grouping()).isPresent();
    boolean areSamePeople = named(tested, train, true) > 0.5;
    if ((!isSeparate || areSamePeople) && !areNewCases(tested, train)) {
      return compare(common, alone, Optional.empty(), tested, test.isPresent());
    }
    float[] together = common.parameters();
    SoloTrainer adapting =
        new SoloTrainer(run.architecture(), run.loss(), common.mask(), together, together, pause);
    Trial trial = adapting.search(parts.train(), parts.test(), run.soloLearningRate() * GENTLE);
    double commonLoss = adapting.loss(together, parts.test());
    // The common model knows the held-out samples, so forgetting them makes long trials look bad.
    // If it loses to the partner alone even so, the partner's own search tells the length.
    if (baseline.loss() < commonLoss && baseline.plan().steps() > trial.plan().steps()) {
      SoloTrainer.Plan longer = new SoloTrainer.Plan(baseline.plan().steps(), trial.plan().rate());
      Trial thorough = adapting.trial(longer, parts.train(), parts.test());
      trial = thorough.loss() < commonLoss ? thorough : trial;
    }
    float[] onAll = adapting.finish(trial, all);
    Scores known = scores(common, parts.test());
    double onKnown = known.of(known.outputs(trial.model(), common.mask()));
    double chance = 1 / Math.sqrt(parts.test().size()); // two standard errors of a score
    boolean areTooFew = areOthers(tested, train) && tested.people() < MIN_PEOPLE;
    BiPredicate<Optional<Interval>, Double> wins =
        (gain, score) ->
            !areTooFew
                && gain.filter(found -> isClear(found, Math.abs(onKnown - score), chance))
                    .isPresent();
    Adapted adapted = new Adapted(onAll, test.isPresent() ? onAll : trial.model(), wins);
    return compare(common, alone, Optional.of(adapted), tested, test.isPresent());
  }

  private static boolean areNewCases(Dataset tested, Dataset train) {
    return tested.grouping().timeline().isPresent() || areOthers(tested, train);
  }

  /** Whether nearly all samples are of named people who are not in the training data. */
  private static boolean areOthers(Dataset tested, Dataset train) {
    return named(tested, train, false) >= 0.9;
  }

  /** The share of the tested samples whose named people are in the training data, or are not. */
  private static double named(Dataset tested, Dataset train, boolean areKnown) {
    Set<Long> known = IntStream.range(0, train.size()).mapToObj(train::person).collect(toSet());
    return IntStream.range(0, tested.size())
            .filter(i -> tested.isNamed(i) && known.contains(tested.person(i)) == areKnown)
            .count()
        / (double) tested.size();
  }

  /**
   * The test data may be of a single person, who suits the adapted model by luck. So the gain must
   * exceed the differences between people.
   *
   * @param spread by how much its scores on held-out training rows and on the test data differ
   */
  private static boolean isClear(Interval gain, double spread, double chance) {
    return gain.low() > (spread > chance ? spread : 0); // it may be NaN
  }

  private static Scores scores(TrainedModel common, Dataset samples) {
    return new Scores(samples, common.architecture(), common.loss(), common.offsets());
  }

  private static Personalisation compare(
      TrainedModel common,
      float[] alone,
      Optional<Adapted> adapted,
      Dataset tested,
      boolean isUnseen) {
    Scores scores = scores(common, tested);
    float[] ofAlone = scores.outputs(alone, Mask.full(common.layout()));
    float[] ofTogether = scores.outputs(common.parameters(), common.mask());
    float[] ofKept = ofTogether.clone();
    double score = Double.NaN;
    Optional<Interval> gain = Optional.empty();
    if (adapted.isPresent()) {
      float[] ofAdapted = scores.outputs(adapted.get().scored(), common.mask());
      score = scores.of(ofAdapted);
      gain = scores.gain(ofAdapted, ofTogether, _ -> true);
      IntPredicate second = HoldOut.secondHalf(tested)::get;
      int width = common.architecture().classes();
      for (IntPredicate half : List.of(second, second.negate())) {
        IntPredicate other = half.negate();
        if (adapted
            .get()
            .wins()
            .test(scores.gain(ofAdapted, ofTogether, other), scores.of(ofAdapted, other))) {
          IntStream.range(0, ofKept.length)
              .filter(i -> half.test(i / width))
              .forEach(i -> ofKept[i] = ofAdapted[i]);
        }
      }
    }
    boolean adapts = adapted.isPresent() && adapted.get().wins().test(gain, score);
    return new Personalisation(
        scores.metric(),
        tested.size(),
        isUnseen,
        scores.of(ofAlone),
        scores.of(ofTogether),
        score,
        scores.of(ofKept),
        scores.gain(ofKept, ofAlone),
        gain,
        adapted.isEmpty(),
        adapts,
        adapts ? common.adapted(adapted.get().parameters()) : common);
  }

  /** The parameters that a partner alone would start from: none that others have trained. */
  public static float[] initial(EventLog log, RunDefinition run) {
    return run.continuesFrom().isPresent() && !run.algorithm().solvesHead()
        ? run.initialParameters()
        : InitialModel.of(log, run);
  }

  /**
   * Writes the kept model as ONNX, whole or not at all.
   *
   * @throws UserError if that fails
   */
  public void save(Path file) {
    try {
      Files.createDirectories(file.toAbsolutePath().getParent());
      WholeFile.write(
          file, part -> OnnxFile.write(CompactModel.of(model), CoppiceVersion.read(), part));
    } catch (IOException e) {
      throw UserError.badInput(e, "%s cannot be written: check permissions and free space.", file);
    }
  }

  /** Which model is kept: {@code adapted} or {@code together}. */
  public String keeps() {
    return keepsAdapted ? "adapted" : "together";
  }

  /** A score for people. */
  public static String text(double score) {
    return Double.isNaN(score) ? "-" : Figures.decimals(score, 3);
  }

  /** A difference for people, such as {@code better (+0.012 to +0.040)}. */
  public static String text(Optional<Interval> gain) {
    return gain.map(
            found -> format("%s (%+.3f to %+.3f)", verdict(found), found.low(), found.high()))
        .orElse(TOO_FEW);
  }

  private static String verdict(Interval gain) {
    if (gain.low() > 0 || gain.high() < 0) {
      return gain.low() > 0 ? "better" : "worse";
    }
    return Math.max(-gain.low(), gain.high()) <= NEGLIGIBLE ? "as good" : TOO_FEW;
  }
}
