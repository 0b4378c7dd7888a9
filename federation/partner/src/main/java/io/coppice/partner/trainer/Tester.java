package io.coppice.partner.trainer;

import io.coppice.common.model.Weights;
import io.coppice.learning.training.ClassMetrics;
import io.coppice.run.OwnScore;
import io.coppice.run.RunModel;
import io.coppice.schemas.RoundEvaluated;
import java.util.Optional;

/** The evaluation methods of a {@link Trainer} that is a Python script. */
public interface Tester {

  /** Tests a model on the test data; empty if there are none. */
  Optional<RoundEvaluated> test(String runId, int round, Weights model, String evaluator);

  /**
   * Tests a model on the training data, to detect swapped labels; empty unless it is a classifier.
   */
  Optional<ClassMetrics> testOwn(String runId, RunModel model);

  /**
   * Scores a model on the test data, or else on the training data; empty if the script has no score
   * whose meaning is known.
   */
  Optional<OwnScore> score(String runId, RunModel model);
}
