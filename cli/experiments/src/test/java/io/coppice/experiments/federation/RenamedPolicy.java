package io.coppice.experiments.federation;

import io.coppice.engine.nn.Architecture;
import io.coppice.learning.solve.CuttableChannels.Scope;
import io.coppice.run.Setting;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.Decider;
import io.coppice.run.policy.DensityRange;
import io.coppice.run.policy.Magnitude;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.Probing;
import io.coppice.run.policy.PruneFl;
import io.coppice.run.policy.Shrink;
import io.coppice.run.policy.Surgeon;
import io.coppice.run.policy.UnitPruning;
import io.coppice.schemas.DecisionSchedule;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Optional;

/** A built-in policy under another name and class. It forwards what planning and forecasts ask. */
public abstract class RenamedPolicy implements MaskPolicy {

  static final String PREFIX = "renamed-";

  private final MaskPolicy original;

  RenamedPolicy(MaskPolicy original) {
    this.original = original;
  }

  @Override
  public String name() {
    return PREFIX + original.name();
  }

  @Override
  public String summary() {
    return original.summary();
  }

  @Override
  public String describe(TrainingPlan run) {
    return original.describe(run);
  }

  @Override
  public Removal removes() {
    return original.removes();
  }

  @Override
  public Scope scope() {
    return original.scope();
  }

  @Override
  public List<Setting<?>> settings() {
    return original.settings();
  }

  @Override
  public List<Setting<?>> dependentDefaults() {
    return original.dependentDefaults();
  }

  @Override
  public boolean needsDensity() {
    return original.needsDensity();
  }

  @Override
  public int minRounds() {
    return original.minRounds();
  }

  @Override
  public boolean prunesSlowly() {
    return original.prunesSlowly();
  }

  @Override
  public void check(TrainingRun run) {
    original.check(run);
  }

  @Override
  public DecisionSchedule schedule(TrainingRun run) {
    return original.schedule(run);
  }

  @Override
  public int lastPruning(TrainingRun run) {
    return original.lastPruning(run);
  }

  @Override
  public double initialDensity(TrainingPlan run) {
    return original.initialDensity(run);
  }

  @Override
  public DensityRange densityAfter(TrainingPlan run, int round, double before) {
    return original.densityAfter(run, round, before);
  }

  @Override
  public Optional<Smallest> smallest(Architecture network) {
    return original.smallest(network);
  }

  @Override
  public Decider begin(TrainingPlan run) {
    return original.begin(run);
  }

  public static final class OfMagnitude extends RenamedPolicy {
    public OfMagnitude() {
      super(new Magnitude());
    }
  }

  public static final class OfProbing extends RenamedPolicy {
    public OfProbing() {
      super(new Probing());
    }
  }

  public static final class OfPruneFl extends RenamedPolicy {
    public OfPruneFl() {
      super(new PruneFl());
    }
  }

  public static final class OfShrink extends RenamedPolicy {
    public OfShrink() {
      super(new Shrink());
    }
  }

  public static final class OfSurgeon extends RenamedPolicy {
    public OfSurgeon() {
      super(new Surgeon());
    }
  }

  public static final class OfUnitPruning extends RenamedPolicy {
    public OfUnitPruning() {
      super(new UnitPruning());
    }
  }
}
