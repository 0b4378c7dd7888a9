package io.coppice.data.statistics;

import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;

/** The histograms of an open run with one agent. */
public final class ExactHistograms {

  private ExactHistograms() {}

  /** The preprocessing that follows from a schema and the agent's table. */
  public static DataSpec of(DataSpec schema, Dataset table) {
    TableHistograms histograms = new TableHistograms(schema, false);
    return histograms
        .read(histograms.ofRows(histograms.preprocessOpenly(table)), 0, 0)
        .proposal()
        .spec();
  }
}
