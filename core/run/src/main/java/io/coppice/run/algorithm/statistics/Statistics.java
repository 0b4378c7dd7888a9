package io.coppice.run.algorithm.statistics;

import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.statistics.StatisticsQuery;
import io.coppice.data.statistics.TableStatistics;
import io.coppice.data.table.ExpectedSchema;
import io.coppice.data.table.ValueGroup;
import io.coppice.run.AgentData;
import io.coppice.run.Disclosure;
import io.coppice.run.LogData;
import io.coppice.run.Problems;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.algorithm.SumAlgorithm;
import io.coppice.run.settings.DataSettings;
import io.coppice.schemas.TrainingRun;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.IntConsumer;

/**
 * Federated statistics of tables: rows, missing values, histograms and words. It has no
 * sensitivity, because one person can change the groups of others. So it refuses {@code
 * privacy.epsilon}.
 */
public final class Statistics extends SumAlgorithm {

  public static final String NAME = "statistics";

  /** Leaves room in an id for the suffix and a number. */
  private static final int MAX_STEM_CHARS = 48;

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public Disclosure disclosure() {
    return Disclosure.RAW_COUNTS;
  }

  /** Whether a run has this algorithm. */
  public static boolean isOf(RunDefinition run) {
    return NAME.equals(run.definition().getAlgorithm());
  }

  /** The id of the statistics before a training run. Further attempts add a number. */
  public static String idBefore(String training) {
    return training.substring(0, Math.min(training.length(), MAX_STEM_CHARS)) + "-" + NAME;
  }

  @Override
  public boolean precedes(RunDefinition run, String training) {
    return isBefore(run, training);
  }

  static boolean isBefore(RunDefinition run, String training) {
    return run.id().replaceFirst("-\\d+$", "").equals(idBefore(training));
  }

  @Override
  public Optional<DataSpec> preprocessing(RunDefinition run, RunModel last) {
    return Optional.of(read(run, totals(run, last)).proposal().spec());
  }

  @Override
  public List<Integer> lengths(TrainingRun run) {
    StatisticsQuery query = new StatisticsQuery(LogData.read(run.getData()));
    return Collections.nCopies(StatisticsQuery.ROUNDS, query.length());
  }

  @Override
  public void check(RunDefinition run, Problems problems) {
    super.check(run, problems);
    checkColumns(run, problems);
  }

  static void checkColumns(RunDefinition run, Problems problems) {
    int columns = run.dataSpec().columns().size();
    problems.expect(
        columns >= 1 && columns <= StatisticsQuery.MAX_COLUMNS,
        DataSettings.COLUMNS,
        "Statistics need a table with 1 to %,d columns, not %,d.",
        StatisticsQuery.MAX_COLUMNS,
        columns);
  }

  /** The rows stay as they were read. Otherwise the run's classes could choose who is counted. */
  @Override
  public AgentData prepare(RunDefinition run, AgentData data, IntConsumer checkPeople) {
    new ExpectedSchema(data.train()).checkTitlesOfStatistics(run.dataSpec());
    Dataset chosen = data.train();
    if (run.isPrivate()) {
      chosen = data.privately().apply(chosen);
      checkPeople.accept(chosen.people());
    }
    return AgentData.of(chosen.noting(ValueGroup.leftOut(chosen, run.dataSpec(), run.isPrivate())));
  }

  @Override
  public long[] sum(RunDefinition run, Dataset data, List<long[]> earlier) {
    DataSpec spec = run.dataSpec();
    return new StatisticsQuery(spec).answer(ValueGroup.of(data, spec, run.isPrivate()), earlier);
  }

  @Override
  public String describe(RunDefinition run, List<long[]> totals) {
    return new StatisticsReport(read(run, totals)).text();
  }

  /**
   * The result of a run, from the totals of all rounds.
   *
   * @throws UserError if they have no rows, or cannot be counts
   */
  public static TableStatistics read(RunDefinition run, List<long[]> totals) {
    try {
      return new StatisticsQuery(run.dataSpec()).read(totals);
    } catch (DataFormatException e) {
      throw UserError.failed(e, "Run %s has no result. %s", run.id(), e.getMessage());
    }
  }
}
