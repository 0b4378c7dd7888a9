package io.coppice.learning.data;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Samples of a table as inputs of a network, prepared as the run says.
 *
 * @param columns of this table, in the order of {@code wanted}
 * @param inputs for each category, the input of each word of its column; null for numbers
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record TableInputs(
    List<Feature> wanted, List<Column> columns, List<int[]> inputs, int[] starts, int length)
    implements Pixels {

  /**
   * Finds the run's columns in a table.
   *
   * @throws DataFormatException if one is missing
   */
  static TableInputs of(TableSamples samples, List<Feature> features) {
    Table table = samples.table();
    List<Column> columns = new ArrayList<>();
    List<int[]> inputs = new ArrayList<>();
    for (Feature feature : features) {
      if (table.find(feature.name()).isEmpty()) {
        throw new DataFormatException(
            "%s has no column %s, which the run needs; it has %s.",
            table.file(), feature.name(), DataSpec.listed(samples.features()));
      }
      Column column = table.column(feature.name());
      if (samples.dividing().equals(Optional.of(column))) {
        throw new DataFormatException(
            "The run learns from %s, so it cannot divide the data.", column.name());
      }
      columns.add(column);
      inputs.add(feature instanceof Feature.Category words ? inputs(words, column, table) : null);
    }
    return new TableInputs(features, columns, inputs, samples.starts(), samples.length());
  }

  private static int[] inputs(Feature.Category category, Column column, Table table) {
    if (!column.hasWords()) {
      throw new DataFormatException(
          "%s: %s has too many different words; in the run it is a category of %d.",
          table.file(), column.name(), category.values().size());
    }
    return column.dictionary().stream()
        .mapToInt(category.composed()::indexOf)
        .map(known -> known < 0 ? category.values().size() : known)
        .toArray();
  }

  @Override
  public void copy(int sample, float[] target, int offset) {
    int to = offset;
    for (int f = 0; f < wanted.size(); f++) {
      Column column = columns.get(f);
      int count = wanted.get(f).inputs() * length;
      Arrays.fill(target, to, to + count, 0);
      for (int i = 0; i < length; i++) {
        if (wanted.get(f) instanceof Feature.Number number) {
          target[to + i] = number.input(column.number(starts[sample] + i));
        } else {
          target[to + inputs.get(f)[column.word(starts[sample] + i)] * length + i] = 1;
        }
      }
      to += count;
    }
  }
}
