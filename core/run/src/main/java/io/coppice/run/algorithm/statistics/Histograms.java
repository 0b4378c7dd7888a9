package io.coppice.run.algorithm.statistics;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.data.Dataset;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.run.AgentData;
import io.coppice.run.Disclosure;
import io.coppice.run.LogData;
import io.coppice.run.Problems;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.SumAlgorithm;
import io.coppice.run.settings.DataSettings;
import io.coppice.schemas.TrainingRun;
import java.util.List;
import java.util.function.Function;
import java.util.function.IntConsumer;

/**
 * One round that sums the partners' {@link TableHistograms}, from which a table's preprocessing is
 * derived. A private run adds noise, and an open run counts exactly.
 */
public final class Histograms extends SumAlgorithm {

  public static final String NAME = "histograms";

  /**
   * The histograms' share of the privacy cost (mu squared) that they and the training spend
   * together.
   */
  public static final double SHARE = 0.1;

  /**
   * Shortens the training run's id, to leave room for the suffix {@code -statistics} and a number.
   */
  private static final int MAX_STEM_CHARS = 48;

  /** The id of the histogram run that precedes a training run. Further attempts append a number. */
  public static String idBefore(String training) {
    return training.substring(0, Math.min(training.length(), MAX_STEM_CHARS)) + "-statistics";
  }

  /**
   * The privacy cost of the training, given that of its histograms. Both are mu squared of Gaussian
   * differential privacy.
   */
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
  public boolean precedes(TrainingPlan run, String training) {
    return run.id().replaceFirst("-\\d+$", "").equals(idBefore(training));
  }

  @Override
  public double muSquaredOfTraining(TrainingPlan run) {
    return run.preparesNoiselessTraining()
        ? 0
        : ofTraining(GaussianAccountant.muSquared(run.definition()));
  }

  private static TableHistograms histograms(TrainingRun run) {
    return new TableHistograms(
        LogData.read(run.getData()),
        run.getPrivacy() != null && !run.getPrivacy().getNoiselessTraining());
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
  public void check(TrainingPlan run, Problems problems) {
    super.check(run, problems);
    int columns = run.dataSpec().columns().size();
    problems.expect(
        columns >= 1 && columns <= TableHistograms.MAX_COLUMNS,
        DataSettings.COLUMNS,
        "Histograms need a table with 1 to %,d columns, not %,d.",
        TableHistograms.MAX_COLUMNS,
        columns);
  }

  @Override
  public AgentData prepare(TrainingPlan run, AgentData data, IntConsumer checkPeople) {
    TableHistograms histograms = histograms(run.definition());
    Dataset rows =
        run.isPrivate()
            ? histograms.preprocess(data.train())
            : histograms.preprocessOpenly(data.train());
    return AgentData.of(run.isPrivate() ? data.privately().apply(rows) : rows);
  }

  @Override
  public long[] sum(TrainingPlan run, Dataset data, List<long[]> earlier) {
    return histograms(run.definition()).ofRows(data);
  }

  @Override
  protected Function<Dataset, long[]> sumOfUnit(TrainingPlan run, List<long[]> earlier) {
    return histograms(run.definition())::ofPerson;
  }

  /**
   * Returns the row indexes of each unit of differential privacy. Each row is a unit of its own if
   * rows are grouped by something other than people, such as machines, and the training itself adds
   * no noise. With only a few groups as units, the noise would drown the counts.
   */
  @Override
  protected int[][] units(TrainingPlan run, Dataset data) {
    return run.preparesNoiselessTraining() && data.grouping().describesNoPeople()
        ? data.groupedBy(row -> row)
        : super.units(run, data);
  }

  @Override
  public String describe(TrainingPlan run, List<long[]> totals) {
    TableHistograms.Result found = read(run, totals);
    return "The histograms count %s. %s"
        .formatted(
            size(run, found),
            String.join(" ", found.proposal().notes().stream().map(Diagnostic::toString).toList()))
        .strip();
  }

  /** The amount of data that was counted, such as {@code about 1,200 people}. */
  public static String size(TrainingPlan run, TableHistograms.Result found) {
    return run.isPrivate()
        ? "about %s %s"
            .formatted(
                Figures.count(found.people()),
                histograms(run.definition()).counted(found.people(), found.rows()))
        : Figures.count(found.rows(), "row");
  }

  /** Decodes the histograms from the sum of the run's only round, allowing for its noise. */
  public static TableHistograms.Result read(TrainingPlan run, List<long[]> totals) {
    if (!run.isPrivate()) {
      return histograms(run.definition()).read(totals.getFirst(), 0, 0);
    }
    int keepers = run.keepers().size();
    return histograms(run.definition())
        .read(
            totals.getFirst(),
            GaussianAccountant.deviation(run, 0) * Math.sqrt(keepers),
            Math.sqrt(keepers * SHARE / GaussianAccountant.muSquaredPerRound(run)));
  }
}
