package io.coppice.planner;

import static io.coppice.run.settings.Settings.DENSITY;
import static io.coppice.run.settings.Settings.EVALUATION_PATIENCE;
import static io.coppice.run.settings.Settings.LEARNING_RATE_DECAY;
import static io.coppice.run.settings.Settings.LOCAL_STEPS;
import static io.coppice.run.settings.Settings.MAX_DENSITY;
import static io.coppice.run.settings.Settings.MAX_GRADIENT_NORM;
import static io.coppice.run.settings.Settings.RECONFIGURE_EVERY;
import static io.coppice.run.settings.Settings.ROUNDS;
import static io.coppice.run.settings.Settings.SERVER_OPTIMISER;

import io.coppice.engine.Network;
import io.coppice.run.Algorithm;
import io.coppice.run.policy.PruneFl;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.ServerOptimiser;
import io.coppice.schemas.TrainingRun;

/** What a run is planned for. Some commands have defaults of their own. */
public enum Purpose {
  /**
   * A real run on a cluster, started with {@code coppice run start}. It uses secure aggregation by
   * default.
   */
  OPERATOR,
  /** A run on one machine, without secure aggregation unless the user asks for it. */
  EXPERIMENT,
  /**
   * The demo with unchanged settings. It is shortened to 50 rounds, which might be too few with
   * other settings.
   */
  FIRST_DEMO,
  /** The demo on the bundled digits, with other settings. */
  BUNDLED_DEMO,

  /** One of several runs that differ only in their pruning policy. */
  COMPARISON,
  /** A run that is planned only for the settings with which one site makes a warm start. */
  WARM_START,

  /**
   * A run that is planned only to check data against it. Pretrained weights are zeros, to avoid a
   * download.
   */
  CHECK;

  /**
   * Adds {@code --pruning prunefl} to an open demo on the bundled digits, because it is meant to
   * show pruning. A policy, a size or trained weights of the user's keep their usual meaning.
   */
  public static Overrides showingPruning(Overrides given) {
    boolean isOwn =
        given.has(Settings.POLICY, Settings.FILE)
            || given.hasSize()
            || Pretrained.isMobileNet(given, given.get(Settings.NETWORK));
    return isOwn || given.isPrivate() ? given : given.with(Settings.POLICY, PruneFl.NAME);
  }

  /**
   * The purpose of a demo on the bundled data. Changing only the seed keeps it {@link #FIRST_DEMO}.
   */
  public static Purpose ofDemo(Overrides given) {
    TrainingRun first =
        RunPlanner.plan(new Overrides().with(Settings.POLICY, PruneFl.NAME), Facts.of(FIRST_DEMO))
            .definition();
    first.setAlgorithm(Algorithm.of(first).name());
    boolean isChanged =
        Settings.ALL.stream()
            .anyMatch(setting -> !setting.equals(Settings.SEED) && given.differs(setting, first));
    return isChanged || !given.has(Settings.POLICY) ? BUNDLED_DEMO : FIRST_DEMO;
  }

  boolean hasBundledData() {
    return this == FIRST_DEMO || this == BUNDLED_DEMO;
  }

  static void choose(RunDraft draft) {
    Purpose purpose = draft.facts().purpose();
    if (purpose == FIRST_DEMO) {
      draft.choose(ROUNDS, 50, "the first demo is short");

      String visible = "the first demo shows the pruning service at work";
      draft.choose(RECONFIGURE_EVERY, 10, visible);
      draft.choose(MAX_DENSITY, 0.25, visible);
      draft.choose(DENSITY, 0.12, visible);
      draft.choose(EVALUATION_PATIENCE, 0, "a seed always gives the same model");
    } else if (purpose == COMPARISON && !draft.hasDifferentialPrivacy()) {
      String paper = "as in the papers";
      draft.choose(LOCAL_STEPS, 5, paper);
      draft.choose(LEARNING_RATE_DECAY, 1.0, paper);
      draft.choose(MAX_GRADIENT_NORM, Network.UNCLIPPED, paper);
      draft.choose(SERVER_OPTIMISER, ServerOptimiser.PLAIN, paper);
      draft.choose(EVALUATION_PATIENCE, 0, "all policies get the same rounds");
    }
  }
}
