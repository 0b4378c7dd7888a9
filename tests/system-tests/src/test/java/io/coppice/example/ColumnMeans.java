package io.coppice.example;

import static io.coppice.common.Preconditions.format;

import io.coppice.data.Dataset;
import io.coppice.data.Feature;
import io.coppice.run.Disclosure;
import io.coppice.run.LogData;
import io.coppice.run.Problems;
import io.coppice.run.TrainingPlan;
import io.coppice.run.algorithm.SumAlgorithm;
import io.coppice.run.settings.DataSettings;
import io.coppice.schemas.TrainingRun;
import java.util.ArrayList;
import java.util.List;

/** The mean of each column over all partners. */
public final class ColumnMeans extends SumAlgorithm {

  /** Sums have whole numbers, so inputs count in thousandths. */
  private static final double ONE = 1000;

  @Override
  public String name() {
    return "column-means";
  }

  @Override
  public Disclosure disclosure() {
    return Disclosure.POOLED_SUMS;
  }

  /** One round: a sum for each input, and the number of rows. */
  @Override
  public List<Integer> lengths(TrainingRun run) {
    return List.of(LogData.read(run).inputs() + 1);
  }

  @Override
  public long[] sum(TrainingPlan run, Dataset data, List<long[]> earlier) {
    float[] row = new float[data.sampleSize()];
    long[] sum = new long[row.length + 1];
    for (int sample = 0; sample < data.size(); sample++) {
      data.copySample(sample, row, 0);
      for (int i = 0; i < row.length; i++) {
        sum[i] += Math.round(ONE * row[i]);
      }
      sum[row.length] += (long) ONE;
    }
    return sum;
  }

  @Override
  public String describe(TrainingPlan run, List<long[]> totals) {
    long[] total = totals.getFirst();
    List<String> lines = new ArrayList<>();
    for (Feature column : run.dataSpec().columns()) {
      Feature.Number scaled = (Feature.Number) column;
      double input = (double) total[lines.size()] / total[total.length - 1];
      lines.add(format("%s: %.2f", column.name(), scaled.mean() + input * scaled.deviation()));
    }
    return String.join("\n", lines);
  }

  @Override
  public void check(TrainingPlan run, Problems problems) {
    super.check(run, problems);
    List<Feature> columns = run.dataSpec().columns();
    problems.expect(
        !columns.isEmpty() && columns.stream().allMatch(column -> column.inputs() == 1),
        DataSettings.COLUMNS,
        "Algorithm column-means needs data.columns with plain numbers only.");
  }

  /** With differential privacy, a row counts in full if its inputs are within two deviations. */
  @Override
  protected double sensitivity(TrainingRun run) {
    return 2 * ONE * Math.sqrt(lengths(run).getFirst());
  }
}
