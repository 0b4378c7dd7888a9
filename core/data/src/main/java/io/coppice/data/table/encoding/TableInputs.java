package io.coppice.data.table.encoding;

import static io.coppice.common.Numbers.floats;

import io.coppice.common.Figures;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Bounds;
import io.coppice.data.Feature;
import io.coppice.data.Microaggregation;
import io.coppice.data.Notes;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.Samples;
import io.coppice.data.Vocabulary;
import io.coppice.data.table.Column;
import io.coppice.data.table.OwnedRows;
import io.coppice.data.table.Table;
import io.coppice.data.table.TableSamples;
import io.coppice.data.table.checks.MappingAdvice;
import io.coppice.data.table.checks.OutlierCheck;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.IntStream;

/**
 * Encodes a table's samples as network inputs, with the run's preprocessing. Categories become
 * one-hot vectors, and numbers are scaled or get a piecewise-linear encoding.
 *
 * @param columns the table's columns, in the order of {@code wanted}
 * @param inputs for each categorical column and each row of a window, the one-hot index of each
 *     value; null for numbers
 * @param encodings for each column of numbers, its inputs; null for categories
 * @param rounding the functions that round raw numbers for privacy before they are encoded, by the
 *     position of each number's first input
 */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
public record TableInputs(
    Table table,
    List<Feature> wanted,
    List<Column> columns,
    List<List<int[]>> inputs,
    List<NumberInputs> encodings,
    Map<Integer, DoubleUnaryOperator> rounding,
    int[] starts,
    int length)
    implements Samples {

  /**
   * Finds the run's columns in a table.
   *
   * @throws DataFormatException if one is missing
   */
  static TableInputs of(TableSamples samples, List<Feature> features) {
    Table table = samples.table();
    List<Column> columns = new ArrayList<>();
    List<List<int[]>> inputs = new ArrayList<>();
    for (Feature feature : features) {
      Column column = MappingAdvice.require(samples, feature, features);
      if (samples.dividing().equals(Optional.of(column))) {
        throw new DataFormatException(
            "%s is a feature of the run, so it cannot also divide the data among agents.",
            column.name());
      }
      column = table.readAs(column, feature);
      columns.add(column);
      inputs.add(
          feature instanceof Feature.Category words
              ? Collections.nCopies(samples.length(), inputs(words, column, table))
              : null);
    }
    List<NumberInputs> encodings =
        features.stream()
            .map(f -> f instanceof Feature.Number number ? new NumberInputs(number) : null)
            .toList();
    return new TableInputs(
        table, features, columns, inputs, encodings, Map.of(), samples.starts(), samples.length());
  }

  private static int[] inputs(Feature.Category category, Column column, Table table) {
    if (!column.hasWords()) {
      throw new DataFormatException(
          "%s: %s has too many different values; the run expects %d categories.",
          table.file(), column.name(), category.values().size());
    }
    Vocabulary words = new Vocabulary(category.values());
    return column.dictionary().stream()
        .mapToInt(words::indexOf)
        .map(input -> input < 0 ? category.values().size() : input)
        .toArray();
  }

  @Override
  public Samples withoutRareValues(int[] samples, long[] persons, Notes notes) {
    String counted = table.options().people().isPresent() ? "samples" : "people";
    List<List<int[]>> merged = new ArrayList<>(inputs);
    for (int f = 0; f < wanted.size(); f++) {
      if (wanted.get(f) instanceof Feature.Category category) {
        merged.set(f, new ArrayList<>());
        boolean mayName = table.mayHavePseudonyms(columns.get(f));
        if (mayName) {
          notes.warnItem(
              "codes-as-pseudonyms",
              "These numbers could be pseudonyms, so all are treated as 'other': %s. If they are codes, add 'schema: {COLUMN: category}' to data.yaml.",
              category.name());
        }
        long changed = 0;
        for (int i = 0; i < length; i += places()) {
          OwnedRows owned = rowsAt(i, samples, persons);
          int[] known = inputs.get(f).get(i);
          int[] found =
              Arrays.stream(owned.rows())
                  .map(columns.get(f)::word)
                  .map(word -> known[word])
                  .toArray();
          int[] moves =
              moves(found, mayName ? new long[found.length] : owned.persons(), category.inputs());
          int[] moved = Arrays.stream(known).map(input -> moves[input]).toArray();
          merged.get(f).addAll(Collections.nCopies(places(), moved));
          changed += Arrays.stream(found).filter(input -> moves[input] != input).count();
        }
        if (changed > 0) {
          notes.addItem(
              "For privacy, categories of too few "
                  + counted
                  + " are replaced by 'other' or by the most frequent one: %s.",
              category.name() + " (" + Figures.count(changed, "cell") + ")");
        }
      }
    }
    notes.addIf(
        wanted.stream().anyMatch(Feature.Number.class::isInstance),
        "For privacy, numbers are rounded to values that at least five %s share%s.",
        counted,
        places() < length ? " at the same place of a window" : "");
    for (int f = 0; f < wanted.size() && places() < length; f++) {
      if (wanted.get(f) instanceof Feature.Number) {
        OutlierCheck.noteCutPeaks(columns.get(f), starts, length, samples, persons, notes);
      }
    }
    return rounded(merged, samples, persons);
  }

  /** How many places of a window count together; {@link RareValueSuppression} says why. */
  private int places() {
    return table.options().people().isPresent() ? length : 1;
  }

  /** The rows whose values count together with those at this place of a window. */
  private OwnedRows rowsAt(int place, int[] samples, long[] persons) {
    return places() > 1
        ? OwnedRows.of(starts, length, samples, persons)
        : new OwnedRows(Arrays.stream(samples).map(s -> starts[s] + place).toArray(), persons);
  }

  /**
   * Rounds numbers to values that at least five people share. Rounding precedes a piecewise-linear
   * encoding, because the difference between two adjacent bins could otherwise isolate one person.
   */
  private Samples rounded(List<List<int[]>> words, int[] samples, long[] persons) {
    Map<Integer, Microaggregation> levels = new HashMap<>();
    Map<Integer, DoubleUnaryOperator> cells = new HashMap<>();
    int position = 0;
    for (int f = 0; f < wanted.size(); f++) {
      for (int i = 0; i < length && wanted.get(f) instanceof Feature.Number number; i += places()) {
        OwnedRows owned = rowsAt(i, samples, persons);
        float[] values = new float[owned.rows().length];
        for (int r = 0; r < values.length; r++) {
          float cell = columns.get(f).number(owned.rows()[r]);
          values[r] = roundsCells(number) ? cell : encodings.get(f).first(cell);
        }
        IntStream shared = IntStream.range(position + i, position + i + places());
        if (roundsCells(number)) {
          DoubleUnaryOperator round = rounding(number, values, owned.persons());
          shared.forEach(input -> cells.put(input, round));
        } else {
          Microaggregation grid = new Microaggregation(values, owned.persons());
          shared.forEach(input -> levels.put(input, grid));
        }
      }
      position += wanted.get(f).inputs() * length;
    }
    return new Rounded(
        new TableInputs(table, wanted, columns, words, encodings, cells, starts, length), levels);
  }

  /**
   * The rounding of one column. Far-off missing-value codes such as 999 are decoded first, so that
   * they do not become real values. Other codes apply after rounding, so that a malicious run
   * cannot use them to single out a person.
   */
  private static DoubleUnaryOperator rounding(
      Feature.Number number, float[] cells, long[] persons) {
    Bounds common = Bounds.of(i -> cells[i], persons).orElse(Bounds.NONE).widened();
    DoubleUnaryOperator decoded =
        cell -> cell < common.low() || cell > common.high() ? number.value((float) cell) : cell;
    return decoded.andThen(
        Microaggregation.ofCells(
            floats(cells.length, i -> decoded.applyAsDouble(cells[i])), persons));
  }

  /**
   * Names a sample by file and line if the rows were sorted, because its position would mislead.
   */
  @Override
  public String name(int sample) {
    return table.isReordered() ? table.line(starts[sample] + length - 1) : String.valueOf(sample);
  }

  @Override
  public String channelName(int channel) {
    return table.file()
        + ": "
        + wanted.stream()
            .flatMap(feature -> Collections.nCopies(feature.inputs(), feature.name()).stream())
            .toList()
            .get(channel);
  }

  /**
   * Takes the medians of rounded cells only. An outlying median makes the partner refuse the run,
   * and others must not learn an exact value from that refusal.
   */
  @Override
  public Map<Integer, Double> mediansBehindRamps(int[] samples) {
    Map<Integer, Double> medians = new HashMap<>();
    int channel = 0;
    for (int f = 0; f < wanted.size(); f++) {
      DoubleUnaryOperator round = rounding.get(channel * length);
      if (round != null && wanted.get(f) instanceof Feature.Number number && number.isScaled()) {
        double[] sorted =
            Arrays.stream(samples)
                .map(sample -> starts[sample])
                .mapToDouble(columns.get(f)::number)
                .map(round)
                .map(cell -> number.value((float) cell))
                .filter(Double::isFinite)
                .sorted()
                .toArray();
        double median = sorted.length == 0 ? number.mean() : sorted[sorted.length / 2];
        medians.put(channel, (median - number.mean()) / number.deviation());
      }
      channel += wanted.get(f).inputs();
    }
    return medians;
  }

  @Override
  public List<BitSet> flags(int[] samples) {
    return table.columns().stream()
        .filter(
            column ->
                column.areWhole() && column.range().getMin() == 0 && column.range().getMax() == 1)
        .map(
            column ->
                IntStream.range(0, samples.length)
                    .filter(s -> column.number(starts[samples[s]]) == 1)
                    .collect(BitSet::new, BitSet::set, BitSet::or))
        .toList();
  }

  /**
   * Whether cells must be rounded, because knots or missing-value codes could single out people by
   * their exact values.
   */
  private static boolean roundsCells(Feature.Number number) {
    return number.ramps().isPresent() || !number.gaps().isEmpty();
  }

  /** The one-hot index of a categorical feature, in one row of a sample's window. */
  private int input(int sample, int feature, int row) {
    return inputs.get(feature).get(row)[columns.get(feature).word(starts[sample] + row)];
  }

  /**
   * Maps the one-hot indices of rare categories to "other", or to the most frequent one if "other"
   * is rare, too. All zeros would not hide them: the bias gradient minus those of all categories
   * would isolate these people.
   */
  private static int[] moves(int[] found, long[] persons, int inputs) {
    int other = inputs - 1;
    int[] before = people(found, persons, inputs);
    int[] moves =
        IntStream.range(0, inputs)
            .map(i -> before[i] < RareValueSuppression.MIN_PEOPLE ? other : i)
            .toArray();
    int[] after =
        people(Arrays.stream(found).map(input -> moves[input]).toArray(), persons, inputs);
    if (after[other] >= RareValueSuppression.MIN_PEOPLE) {
      return moves;
    }
    int largest = IntStream.range(0, inputs).reduce(other, (a, b) -> after[b] > after[a] ? b : a);
    return Arrays.stream(moves).map(input -> input == other ? largest : input).toArray();
  }

  /** How many people have each input. */
  private static int[] people(int[] found, long[] persons, int inputs) {
    int[] counts = new int[inputs];
    IntStream.range(0, found.length)
        .mapToObj(i -> Map.entry(found[i], persons[i]))
        .distinct()
        .forEach(pair -> counts[pair.getKey()]++);
    return counts;
  }

  @Override
  public void copy(int sample, float[] target, int offset) {
    int to = offset;
    for (int f = 0; f < wanted.size(); f++) {
      Column column = columns.get(f);
      NumberInputs encoding = encodings.get(f);
      if (wanted.get(f) instanceof Feature.Number number) {
        for (int i = 0; i < length; i++) {
          float cell = column.number(starts[sample] + i);
          DoubleUnaryOperator round = rounding.isEmpty() ? null : rounding.get(to - offset + i);
          // Round first, so that the run's missing-value codes cannot single out a person.
          cell = number.value(round == null ? cell : (float) round.applyAsDouble(cell));
          encoding.write(cell, target, to + i, length);
        }
        to += encoding.size() * length;
      } else {
        int count = wanted.get(f).inputs() * length;
        Arrays.fill(target, to, to + count, 0);
        for (int i = 0; i < length; i++) {
          target[to + input(sample, f, i) * length + i] = 1;
        }
        to += count;
      }
    }
  }
}
