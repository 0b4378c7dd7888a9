package io.coppice.planner;

import io.coppice.common.model.Mask;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.TrainingRun;
import java.nio.ByteBuffer;
import java.util.List;

/** Facts and definitions for tests. */
public final class Plans {

  public static final EarlierRound FROM = new EarlierRound("draft", 0, ByteBuffer.allocate(32));

  private Plans() {}

  public static Facts of(Dataset own, DataSpec proposed) {
    return Facts.of(Purpose.EXPERIMENT).with(new Facts.Data(own, proposed));
  }

  public static Facts after(TrainingPlan earlier, Mask mask, List<String> classes) {
    return Facts.of(Purpose.EXPERIMENT)
        .with(new Facts.Previous(earlier, earlier, FROM, mask, classes));
  }

  public static Facts after(TrainingPlan earlier) {
    return after(earlier, Mask.full(earlier.layout()), List.of());
  }

  public static TrainingRun define(Overrides given, Facts facts) {
    return RunPlanner.plan(given, facts).definition();
  }
}
