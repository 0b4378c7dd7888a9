package io.coppice.run.algorithm.fedavg;

import io.coppice.engine.Network;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.Problems;
import io.coppice.run.SettingType;
import io.coppice.run.settings.DataSettings;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.LocalTraining;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;
import java.util.Collections;
import java.util.List;

/**
 * Finds settings with which the sum of all agents' updates could reveal single samples. Agents and
 * keepers refuse them in a run with secure aggregation but without differential privacy. The audit
 * does not check them, so they may become stricter.
 *
 * <p>These rules prevent an honest operator's mistakes, but do not stop a hostile one. Therefore
 * data owners must also approve each run that differs from the defaults.
 */
final class SumRules {

  /**
   * The smallest ratio of batch size to learning rate. Below it, the samples of an agent's last
   * steps can be recovered from the sum.
   */
  private static final double MIN_BATCH = 100;

  private SumRules() {}

  /** Reports each such setting of a private run that is otherwise valid. */
  static void check(TrainingRun run, Problems rules) {
    LocalTraining training = run.getTraining();
    long samples = (long) training.getLocalSteps() * training.getBatchSize();
    rules.expect(
        samples >= DisclosureLimits.MIN_SAMPLES,
        Settings.LOCAL_STEPS,
        "training.local-steps times training.batch is %d; in a private run it must be at least %d,"
            + " or the sum could show single samples.",
        samples,
        DisclosureLimits.MIN_SAMPLES);

    double rate = training.getLearningRate();
    ServerOptimiser optimiser = training.getServerOptimiser();
    rules.expect(
        optimiser == ServerOptimiser.PLAIN || Settings.beginsWithConvolution(run),
        Settings.SERVER_OPTIMISER,
        "training.server-optimiser is %s; in a private run it must be plain if the network's first"
            + " layer is linear or unknown, as in an .npz file. Otherwise sums could show single samples.",
        SettingType.word(optimiser));
    rules.expect(
        rate <= training.getBatchSize() / MIN_BATCH,
        Settings.BATCH,
        "training.batch is %d; in a private run it must be at least %.0f times"
            + " training.learning-rate, or the sum could show single samples.",
        training.getBatchSize(),
        MIN_BATCH);
    double maxNorm = training.getMaxGradientNorm();
    rules.expect(
        maxNorm == Network.UNCLIPPED || maxNorm >= 1,
        Settings.MAX_GRADIENT_NORM,
        "training.max-gradient-norm is %s; in a private run it must be 0 or at least 1, or rounding could leave only the values of unusual samples.",
        maxNorm);
    if (RunDefinition.allowsOwnLoops(run)) {
      double widest = RunDefinition.coarsestUnit(run) * 0x1p30 / run.getTrustedKeys().size();
      rules.expect(
          run.getPrivacy().getRange() <= widest,
          Settings.RANGE,
          "privacy.range is %.3g; it must be at most %.3g, or rounding could leave only the values of unusual samples.",
          run.getPrivacy().getRange(),
          widest);
    }
    List<Double> shares = run.getData() == null ? List.of() : run.getData().getShares();
    rules.expect(
        !training.getClassWeights()
            || shares.isEmpty()
            || Collections.max(shares) <= DisclosureLimits.MAX_UNEVEN * Collections.min(shares),
        DataSettings.SHARES,
        "data.shares goes from %.3g to %.3g; in a private run with training.class-weights, no class may"
            + " be more than %.0f times as frequent as another, or the sum could show samples of a"
            + " rare one.",
        shares.isEmpty() ? 0 : Collections.min(shares),
        shares.isEmpty() ? 0 : Collections.max(shares),
        DisclosureLimits.MAX_UNEVEN);
  }
}
