package io.coppice.partner.models;

import static io.coppice.learning.Preconditions.format;

import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.RareValueSuppression;
import io.coppice.learning.data.source.Datasets;
import io.coppice.learning.export.CompactModel;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.export.TrainedModel;
import io.coppice.learning.model.Mask;
import io.coppice.learning.solve.LinearDiscriminant;
import io.coppice.learning.training.Scores;
import io.coppice.learning.training.Scores.Interval;
import io.coppice.learning.training.SoloTrainer;
import io.coppice.learning.training.SoloTrainer.Trial;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.Log;
import io.coppice.run.model.InitialModel;
import io.coppice.run.user.CoppiceVersion;
import io.coppice.run.user.Figures;
import io.coppice.run.user.UserError;
import io.coppice.schemas.WholeFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The best model for one partner: the common one, or that model adapted to the partner's data.
 * Nothing of it reaches the log. Scores are NaN where the samples define none.
 *
 * @param metric the name of the scores
 * @param tested number of samples that the scores are from
 * @param isUnseen whether these are test data. Otherwise the common model may have trained on them
 * @param alone score of the run's network, trained on the partner's data only
 * @param adaptationGain of the adapted model over the common one; empty if the samples are too few
 */
public record Personalisation(
    String metric,
    int tested,
    boolean isUnseen,
    double alone,
    Candidate together,
    Candidate adapted,
    Optional<Interval> adaptationGain,
    boolean keepsAdapted) {

  /**
   * A model that the partner could keep.
   *
   * @param gain over the partner alone; empty if the samples are too few
   */
  public record Candidate(TrainedModel model, double score, Optional<Interval> gain) {}

  /** Fewer held-out samples cannot show that the adapted model is better. */
  private static final int LEAST_HELD_OUT = 20;

  /**
   * On n independent samples, the best of several trials lowers the loss by up to this share /
   * sqrt(n), by chance.
   */
  private static final double CHANCE = 0.5;

  /** Of the run's learning rate. Larger steps forget what the others have taught. */
  private static final double GENTLE = 0.2;

  private static final String TOO_FEW = "too few samples to tell";

  /** Scores that differ by less count as equal. */
  private static final double NEGLIGIBLE = 0.01;

  /**
   * Adapts a run's model. A held-out fifth of the training data decides which model is kept; test
   * data decide nothing.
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
    Dataset all = RareValueSuppression.withoutWildValues(run.fit(own));
    Datasets.Parts parts = Datasets.holdOut(all);
    if (parts.test().size() == 0) {
      throw new DataFormatException("The samples are too few to hold some out.");
    }
    if (run.algorithm().solvesHead()) {
      return solved(
          run,
          common,
          initial,
          test.isPresent() ? all : parts.train(),
          test.map(run::fit).orElse(parts.test()),
          test.isPresent());
    }
    Mask full = Mask.full(run.layout());
    float[] together = common.parameters();
    SoloTrainer adapting =
        new SoloTrainer(run.architecture(), run.loss(), common.mask(), together, together, pause);
    SoloTrainer solo = run.soloTrainer(initial, pause);
    Trial adaptation = adapting.search(parts.train(), parts.test(), run.learningRate(0) * GENTLE);
    Trial baseline = solo.search(parts.train(), parts.test(), run.learningRate(0));
    double commonLoss = adapting.loss(together, parts.test());
    // The common model knows the held-out samples, so forgetting them makes long trials look bad.
    // If it loses to the partner alone even so, the partner's own search tells the length.
    if (baseline.loss() < commonLoss && baseline.plan().steps() > adaptation.plan().steps()) {
      SoloTrainer.Plan longer =
          new SoloTrainer.Plan(baseline.plan().steps(), adaptation.plan().rate());
      Trial thorough = adapting.trial(longer, parts.train(), parts.test());
      adaptation = thorough.loss() < commonLoss ? thorough : adaptation;
    }
    double luck = CHANCE / Math.sqrt(parts.test().groups().length);
    boolean adapts =
        parts.test().size() >= LEAST_HELD_OUT && adaptation.loss() < (1 - luck) * commonLoss;
    float[] onAll = adapting.finish(adaptation, all);

    Dataset tested = test.map(run::fit).orElse(parts.test());
    Scores scores = new Scores(tested, run.architecture(), run.loss());
    float[] ofAlone =
        scores.outputs(test.isPresent() ? solo.finish(baseline, all) : baseline.model(), full);
    float[] ofAdapted =
        scores.outputs(test.isPresent() ? onAll : adaptation.model(), common.mask());
    float[] ofTogether = scores.outputs(together, common.mask());
    return new Personalisation(
        scores.metric(),
        tested.size(),
        test.isPresent(),
        scores.of(ofAlone),
        new Candidate(common, scores.of(ofTogether), scores.gain(ofTogether, ofAlone)),
        new Candidate(common.adapted(onAll), scores.of(ofAdapted), scores.gain(ofAdapted, ofAlone)),
        scores.gain(ofAdapted, ofTogether),
        adapts);
  }

  /** Gradient steps would ruin a solved head, so it only adapts to the shares of the classes. */
  private static Personalisation solved(
      RunDefinition run,
      TrainedModel common,
      float[] initial,
      Dataset train,
      Dataset tested,
      boolean isUnseen) {
    Scores scores = new Scores(tested, run.architecture(), run.loss());
    LinearDiscriminant head = new LinearDiscriminant(run.architecture().stack());
    float[] ofAlone = scores.outputs(head.solve(train, initial), Mask.full(run.layout()));
    float[] ofTogether = scores.outputs(common.parameters(), common.mask());
    Optional<float[]> shifted = head.withSharesOf(train, common.parameters());
    float[] ofAdapted = shifted.map(own -> scores.outputs(own, common.mask())).orElse(ofTogether);
    return new Personalisation(
        scores.metric(),
        tested.size(),
        isUnseen,
        scores.of(ofAlone),
        new Candidate(common, scores.of(ofTogether), scores.gain(ofTogether, ofAlone)),
        new Candidate(
            shifted.map(common::adapted).orElse(common),
            scores.of(ofAdapted),
            scores.gain(ofAdapted, ofAlone)),
        scores.gain(ofAdapted, ofTogether),
        shifted.isPresent());
  }

  /**
   * The same, but a clear difference in the scores decides. The held-out fifth favours the common
   * model, which has trained on it. The kept score is then no longer unbiased.
   */
  public Personalisation followingScores() {
    boolean adapts =
        adaptationGain
            .filter(gain -> gain.low() > 0 || gain.high() < 0)
            .map(gain -> gain.low() > 0)
            .orElse(keepsAdapted);
    return new Personalisation(
        metric, tested, isUnseen, alone, together, adapted, adaptationGain, adapts);
  }

  public Candidate kept() {
    return keepsAdapted ? adapted : together;
  }

  /** The parameters that a partner alone would start from: none that others have trained. */
  public static float[] initial(Log log, RunDefinition run) {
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
          file,
          part -> OnnxFile.write(CompactModel.of(kept().model()), CoppiceVersion.read(), part));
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
