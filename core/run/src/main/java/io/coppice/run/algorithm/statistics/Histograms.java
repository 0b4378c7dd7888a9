package io.coppice.run.algorithm.statistics;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.statistics.NoisyHistograms;
import io.coppice.run.AgentData;
import io.coppice.run.Disclosure;
import io.coppice.run.LogData;
import io.coppice.run.Problems;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.algorithm.SumAlgorithm;
import io.coppice.run.privacy.GaussianAccountant;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.IntConsumer;

/**
 * One round of {@link NoisyHistograms}. It takes the place of {@link Statistics} before a training
 * run with differential privacy.
 */
public final class Histograms extends SumAlgorithm {

  public static final String NAME = "histograms";

  /** Their part of the mu squared that statistics and training spend together. */
  public static final double SHARE = 0.1;

  /** The mu squared of the training that follows histograms with this one. */
  public static double ofTraining(double muSquared) {
    return muSquared * (1 - SHARE) / SHARE;
  }

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public Disclosure disclosure() {
    return Disclosure.RAW_COUNTS;
  }

  @Override
  public boolean precedes(RunDefinition run, String training) {
    return Statistics.isBefore(run, training);
  }

  @Override
  public double muSquaredOfTraining(RunDefinition run) {
    return ofTraining(GaussianAccountant.muSquared(run.definition()));
  }

  @Override
  public Optional<DataSpec> preprocessing(RunDefinition run, RunModel last) {
    return Optional.of(read(run, totals(run, last)).proposal().spec());
  }

  private static NoisyHistograms histograms(TrainingRun run) {
    return new NoisyHistograms(LogData.read(run.getData()));
  }

  @Override
  public List<Integer> lengths(TrainingRun run) {
    return List.of(histograms(run).length());
  }

  @Override
  protected double sensitivity(TrainingRun run) {
    return histograms(run).sensitivity();
  }

  @Override
  public void check(RunDefinition run, Problems problems) {
    super.check(run, problems);
    problems.expect(
        run.hasDifferentialPrivacy(),
        Settings.ALGORITHM,
        "Algorithm histograms needs privacy.epsilon, such as 2.");
    Statistics.checkColumns(run, problems);
  }

  @Override
  public AgentData prepare(RunDefinition run, AgentData data, IntConsumer checkPeople) {
    return AgentData.of(
        data.privately().apply(histograms(run.definition()).preprocess(data.train())));
  }

  @Override
  public long[] sum(RunDefinition run, Dataset person, List<long[]> earlier) {
    return sumOfUnit(run, earlier).apply(person);
  }

  @Override
  protected Function<Dataset, long[]> sumOfUnit(RunDefinition run, List<long[]> earlier) {
    return histograms(run.definition())::ofPerson;
  }

  @Override
  public String describe(RunDefinition run, List<long[]> totals) {
    NoisyHistograms.Result found = read(run, totals);
    return "The histograms count about %,d people, with noise. %s"
        .formatted(
            found.people(),
            String.join(" ", found.proposal().notes().stream().map(Diagnostic::toString).toList()))
        .strip();
  }

  /** The result of a run, from the total of its round. */
  public static NoisyHistograms.Result read(RunDefinition run, List<long[]> totals) {
    int keepers = run.keepers().size();
    return histograms(run.definition())
        .read(
            totals.getFirst(),
            GaussianAccountant.deviation(run, 0) * Math.sqrt(keepers),
            Math.sqrt(keepers * SHARE / GaussianAccountant.muSquaredPerRound(run)));
  }
}
