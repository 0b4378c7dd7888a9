package io.coppice.data.table.encoding;

import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.Notes;
import io.coppice.data.Samples;
import io.coppice.data.table.Column;
import io.coppice.data.table.LabelColumn;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.TimeSeries;
import io.coppice.data.table.checks.MappingAdvice;
import io.coppice.data.table.checks.OutlierCheck;
import io.coppice.data.table.checks.SamplingRate;
import io.coppice.data.table.checks.SchemaSkew;
import io.coppice.data.table.schema.TableReview;
import java.util.List;
import java.util.Optional;

/**
 * The samples of a table, with the steps that check them, propose a preprocessing, and apply one.
 */
public final class EncodableSamples extends TableSamples {

  public EncodableSamples(
      Table table, LabelColumn classes, Optional<Column> dividing, int[] starts, int length) {
    super(table, classes, dividing, starts, length);
  }

  /**
   * The samples of a finished table, with the label that the table itself suggests. Fails like
   * {@link Table#sampleStarts}.
   */
  public static Dataset of(Table table) {
    int[] starts = table.sampleStarts();
    LabelColumn classes = LabelColumn.of(table, Optional.empty());
    OutlierCheck.note(table, classes);
    EncodableSamples samples =
        new EncodableSamples(table, classes, Optional.empty(), starts, table.options().window());
    if (!table.mapping().isForNewRows() && SamplingRate.isIrregular(samples)) {
      table.time().map(TimeSeries::irregular).ifPresent(table.notes()::add);
    }
    return samples.labelled(Optional.empty());
  }

  @Override
  protected TableSamples with(
      LabelColumn classes, Optional<Column> dividing, int[] starts, int length) {
    return new EncodableSamples(table(), classes, dividing, starts, length);
  }

  @Override
  public String adviceOnClasses(DataSpec spec) {
    return MappingAdvice.forClasses(this, spec);
  }

  @Override
  public Samples asInputs(DataSpec spec, Notes warnings) {
    Samples inputs = TableInputs.of(this, spec.columns());
    SchemaSkew.of(table(), spec.columns()).forEach(warnings::add);
    spec.interval().ifPresent(interval -> SamplingRate.compare(this, interval, warnings));
    return inputs;
  }

  @Override
  public DataSpec propose(Dataset data, List<String> names, Notes notes) {
    Dataset labelled = data.labelled();
    return new TableReview(this, labelled, notes)
        .propose()
        .withInterval(table().options().schema().interval().or(() -> SamplingRate.usual(this)))
        .with(names, labelled.shares(names));
  }
}
