package io.coppice.data.table.prediction;

import io.coppice.common.Diagnostic;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.Notation;
import io.coppice.data.table.Column;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Compares the means of new rows with those of a model's training data. */
public final class Drift {

  /** Fewer samples say nothing about a distribution. */
  public static final int MIN_SAMPLES = 30;

  /** The standardised mean difference that counts as drift: Cohen's medium effect. */
  private static final double MEDIUM = 0.5;

  private record Mean(Feature.Number trained, DoubleSummaryStatistics found) {
    void add(float value) {
      if (RowEncoder.fit(trained, value) == RowEncoder.Fit.FINE) {
        found.accept(value);
      }
    }
  }

  private final List<Mean> means = new ArrayList<>();
  private final int window;

  /**
   * Creates a drift check for a model's scaled numeric columns.
   *
   * @param window the number of rows in one sample, which do not count as independent observations
   */
  public Drift(DataSpec model, int window) {
    this.window = window;
    for (Feature feature : model.columns()) {
      if (feature instanceof Feature.Number trained && trained.isScaled()) {
        means.add(new Mean(trained, new DoubleSummaryStatistics()));
      }
    }
  }

  public void add(Row row) {
    means.forEach(mean -> mean.add(row.cell(mean.trained).number()));
  }

  /** Adds all rows of a table, which has these columns. */
  void addAll(Map<Feature, Column> columns) {
    for (Mean mean : means) {
      Column column = columns.get(mean.trained);
      for (int row = 0; row < column.size(); row++) {
        mean.add(column.number(row));
      }
    }
  }

  /** Names the columns that have drifted; empty if none has. */
  public Optional<Diagnostic> warning() {
    List<String> drifted = new ArrayList<>();
    for (Mean mean : means) {
      Feature.Number trained = mean.trained;
      double samples = (double) mean.found.getCount() / window;
      double shift = Math.abs(mean.found.getAverage() - trained.mean()) / trained.deviation();
      if (samples >= MIN_SAMPLES && shift > MEDIUM + 2 / Math.sqrt(samples)) {
        drifted.add(
            "%s from %s to %s"
                .formatted(
                    trained.name(),
                    Notation.plain(trained.mean(), 3),
                    Notation.plain(mean.found.getAverage(), 3)));
      }
    }
    return drifted.isEmpty()
        ? Optional.empty()
        : Optional.of(
            Diagnostic.warning(
                "drift",
                "These means have drifted from the training data: %s.",
                DataSpec.listed(drifted)));
  }
}
