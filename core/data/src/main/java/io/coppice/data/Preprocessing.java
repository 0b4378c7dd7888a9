package io.coppice.data;

import io.coppice.common.user.DataFormatException;
import io.coppice.engine.nn.Shape;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * Turns raw values and class names into the inputs and class indices of one run. Agents,
 * evaluation, predictions and checks all use it.
 */
public record Preprocessing(DataSpec spec) {

  /**
   * The data as inputs of the run's network.
   *
   * @throws DataFormatException as {@link #apply(Dataset)}
   */
  public Dataset apply(Dataset data, Shape input) {
    return apply(data.shaped(input, spec.imageFit()));
  }

  /**
   * The data with the run's class numbers, columns and scaling.
   *
   * @throws DataFormatException if a column is missing, or too many samples are of unknown classes
   */
  public Dataset apply(Dataset data) {
    Dataset all = labelled(data);
    Dataset usable = all.labelled().counting(all, ", because they have no label.");
    return known(encoded(usable), spec.leftOut(), all.samples());
  }

  /**
   * Preprocesses the data for a run with secure aggregation, whose settings may come from a
   * malicious operator. The choice of label cannot change which rows count as one person. The limit
   * on samples of unknown classes is either the default or off, because an operator could otherwise
   * learn their share by trying several limits.
   *
   * @throws DataFormatException as {@link #apply(Dataset)}, or if the run reads a column that
   *     identifies people
   */
  public Dataset privately(Dataset data, Shape input) {
    Dataset all = keepingAll(data, input);
    if (spec.target().isEmpty() && spec.leftOut() <= DataSpec.DEFAULT_LEFT_OUT) {
      checkClasses(data);
    }
    return all.labelled();
  }

  /**
   * Fails if too many samples have a class that the run lacks. Rare classes are ignored, because
   * the failure would reveal that somebody has one.
   */
  private void checkClasses(Dataset data) {
    Dataset own =
        data.with(data.samples(), labelled(data).labels().numberedAs(spec.classes())).labelled();
    Set<String> rare = RareValueSuppression.rareClasses(own, own::person);
    known(
        own.where(i -> !rare.contains(own.className(i))),
        DataSpec.DEFAULT_LEFT_OUT,
        data.samples());
  }

  /**
   * Preprocesses the data for differential privacy, where no record may cause a failure or change
   * another record. All samples stay, also those that are not {@linkplain Dataset#isKnown known}.
   *
   * @throws DataFormatException if a column is missing or identifies people, or a row is in samples
   *     of several records
   */
  public Dataset byRecord(Dataset data, Shape input) {
    data.grouping().checkWindows();
    return keepingAll(data, input);
  }

  private Dataset keepingAll(Dataset data, Shape input) {
    Dataset shaped = data.shaped(input, spec.imageFit());
    IntFunction<String> names = data.samples().privateLabels(data, spec);
    Labels usable = Labels.usableIn(spec, data.labels().ids().length, names);
    Dataset all = encoded(shaped.with(shaped.samples(), usable));
    return all.withNotesOf(
        all.labelled().counting(all, ", because they have no label that the run knows."));
  }

  /**
   * All samples as inputs of the run's network, in their order. They need no classes, because the
   * network will predict them.
   *
   * @throws DataFormatException if a column is missing
   */
  public Dataset toPredict(Dataset data, Shape input) {
    Dataset all = labelled(data.shaped(input, spec.imageFit()));
    return encoded(all.with(all.samples(), all.labels().orNone()));
  }

  private Dataset labelled(Dataset data) {
    Dataset all = data.labelledBy(spec.label(), spec.target());
    Labels labels = all.samples().labelsOf(spec, all.labels());
    return all.with(all.samples(), labels.without(data.samples().hasLabelGap(spec)));
  }

  private Dataset encoded(Dataset data) {
    checkColumns(data);
    Notes warnings = new Notes();
    Samples inputs = data.samples().asInputs(spec, warnings);
    int channels = spec.columns().isEmpty() ? data.channels() : spec.inputs();
    if (!spec.scaling().isNone()) {
      if (spec.means().size() != channels) {
        throw new DataFormatException(
            "There are %d features; the run has means for %d.", channels, spec.means().size());
      }
      inputs = new Samples.Scaled(inputs, spec.scaling(), data.height() * data.width());
    }
    Labels labels = data.labels();
    Labels answers =
        spec.target().map(labels::scaledBy).orElseGet(() -> labels.numberedAs(spec.classes()));
    return data.with(inputs, channels, answers, spec.outputs()).noting(warnings.list());
  }

  /**
   * Checks that the data are a table exactly if the run names columns.
   *
   * @throws DataFormatException if not
   */
  public void checkColumns(Dataset data) {
    if (spec.columns().isEmpty() && !data.features().isEmpty()) {
      throw new DataFormatException(
          "The run does not name the columns of its tables, so its agents could mix them up;"
              + " 'coppice data check TABLE --definition' prints what its definition needs.");
    }
    if (!spec.columns().isEmpty() && data.features().isEmpty()) {
      throw new DataFormatException(
          "The run needs a table with the columns %s, but these data have no column names.",
          DataSpec.listed(spec.columns().stream().map(Feature::name).toList()));
    }
  }

  /** Leaves out the samples whose class the run does not know, unless there are too many. */
  private Dataset known(Dataset data, double leftOut, Samples read) {
    Dataset known = data.where(data::isKnown);
    if (known.size() == data.size()) {
      return data;
    }
    int first =
        IntStream.range(0, data.size()).filter(i -> !data.isKnown(i)).findFirst().orElseThrow();
    Labels.Name unknown = data.labels().classes().get(data.labels().ids()[data.position(first)]);
    String reason =
        String.format(
            "%sThere is no class '%s' in this run; its classes are %s.",
            unknown.place(), unknown.name(), DataSpec.listed(spec.classes()));
    if (data.size() - known.size() > leftOut * data.size()) {
      throw new DataFormatException("%s%s", reason, read.adviceOnClasses(spec));
    }
    return known.counting(data, ". " + reason);
  }
}
