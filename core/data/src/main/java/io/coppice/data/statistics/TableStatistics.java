package io.coppice.data.statistics;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataSpec;
import io.coppice.data.Feature;
import io.coppice.data.Labels;
import io.coppice.data.MissingValues;
import io.coppice.data.Moments;
import io.coppice.data.Notes;
import io.coppice.data.PiecewiseLinearEncoding;
import io.coppice.data.Proposal;
import io.coppice.data.RareValueSuppression;
import io.coppice.data.Target;
import io.coppice.data.Vocabulary;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The tables of all agents, column by column.
 *
 * @param asked as in {@link StatisticsQuery}
 * @param unread the columns that an agent lacks or does not read; its rows count as missing
 * @param overflowed the columns with more words than a sum has room for
 */
public record TableStatistics(
    DataSpec asked,
    List<Distribution> columns,
    Distribution label,
    List<String> unread,
    List<String> overflowed) {

  /** Each agent rounds its own to a multiple of five. */
  public long rows() {
    return label.rows();
  }

  /** What the figures of some columns leave out, in sentences. */
  public List<Diagnostic> caveats() {
    Notes notes = new Notes();
    notes.warnIf(
        !unread.isEmpty(),
        "agent-lacks-columns",
        "An agent lacks or does not read %s, so its rows are counted as missing there.",
        DataSpec.listed(unread));
    notes.warnIf(
        !overflowed.isEmpty(),
        "too-many-categories",
        "There are too many categories in %s, so only each agent's most frequent ones are shown.",
        DataSpec.listed(overflowed));
    return notes.list();
  }

  /** The label, and then the other columns. */
  public List<Distribution> all() {
    return Stream.concat(Stream.of(label), columns.stream()).toList();
  }

  /**
   * Columns, words, knots and class shares for training. Partners repeat this to check a
   * definition.
   *
   * @throws DataFormatException if no column is left, or the number to predict never differs
   */
  public Proposal proposal() {
    Notes notes = new Notes();
    caveats().forEach(notes::add);
    List<Distribution> useful = columns.stream().filter(column -> fault(column).isEmpty()).toList();
    List<String> ignored = new ArrayList<>(asked.ignored());
    List<String> reasons = new ArrayList<>();
    List<String> others = new ArrayList<>();
    for (Distribution column : columns) {
      if (fault(column).isPresent()) {
        ignored.add(column.name());
        reasons.add(column.name() + " (" + fault(column).get() + ")");
      } else if (column instanceof Distribution.Words words && words.other() > 0) {
        others.add("%s (%,d rows)".formatted(words.name(), words.other()));
      }
    }
    if (useful.isEmpty() || (label instanceof Distribution.Numbers && fault(label).isPresent())) {
      throw new DataFormatException(
          "%s",
          ("The statistics found no column whose values differ between groups of five people. "
                  + Notes.paragraph(caveats()))
              .strip());
    }
    notes.warnIf(
        !reasons.isEmpty(),
        "unusable-in-statistics",
        "The statistics show that these columns cannot be used for training: %s.",
        DataSpec.listed(reasons));
    notes.addIf(
        !others.isEmpty(),
        "Categories that are rare at their agent were merged into 'other': %s.",
        DataSpec.listed(others));
    List<Feature> features = useful.stream().map(column -> feature(column, useful.size())).toList();
    DataSpec spec =
        DataSpec.ofColumns(asked.label(), features, ignored)
            .withLabelGaps(asked.labelGaps())
            .withInterval(asked.interval());
    DataSpec labelled =
        switch (label) {
          case Distribution.Numbers numbers ->
              spec.predicting(
                  new Target(
                      numbers.moments().mean(),
                      numbers.moments().deviation(),
                      asked.target().map(Target::unit).orElse("")));
          case Distribution.Words words -> withClasses(spec, words, notes);
        };
    return new Proposal(labelled, notes.list());
  }

  /** Why nothing can be learnt from a column. */
  private Optional<String> fault(Distribution column) {
    if (unread.contains(column.name())) {
      return Optional.of("not every agent reads it");
    }
    if (column.filled() == 0) {
      return Optional.of("no agent has five people with a value");
    }
    if (column instanceof Distribution.Words words
        && (StatisticsQuery.declared(asked, words.name()).isPresent()
            ? words.counts().isEmpty()
            : 2 * words.other() > words.filled())) {
      return Optional.of("its categories are too rare or too many");
    }
    boolean isConstant =
        switch (column) {
          case Distribution.Numbers numbers -> numbers.counts().size() == 1;
          case Distribution.Words words -> words.counts().containsValue(words.rows());
        };
    return isConstant ? Optional.of("no agent has five people who differ") : Optional.empty();
  }

  /** The words that were counted. If a sum had no room for all, also those of the schema. */
  private Stream<String> categories(Distribution.Words words) {
    List<String> counted = List.copyOf(words.counts().keySet());
    List<String> listed =
        StatisticsQuery.declared(asked, words.name())
            .map(Feature.Category::values)
            .filter(
                values ->
                    !values.equals(StatisticsQuery.ANY)
                        && (overflowed.contains(words.name())
                            || counted.size() >= WordSketch.MAX_PIECES - 1))
            .orElse(List.of());
    return Stream.concat(
        counted.stream(), listed.stream().filter(Predicate.not(new Vocabulary(counted)::contains)));
  }

  private Feature feature(Distribution column, int columns) {
    Feature question =
        asked.columns().stream()
            .filter(one -> one.name().equals(column.name()))
            .findFirst()
            .orElseThrow();
    return switch (column) {
      case Distribution.Words words ->
          new Feature.Category(
              words.name(),
              categories(words).sorted(Labels.BY_NUMBER_OR_NAME).toList(),
              question instanceof Feature.Category category ? category.gaps() : List.of(),
              false);
      case Distribution.Numbers numbers -> {
        Feature.Number counted =
            new Feature.Number(
                numbers.name(),
                numbers.moments().mean(),
                numbers.moments().deviation(),
                OptionalDouble.empty(),
                PiecewiseLinearEncoding.of(numbers.counts(), numbers.missing(), columns));
        yield switch (question) {
          case Feature.Number number -> counted.describedAs(number);
          case Feature.Category category ->
              counted.withGaps(MissingValues.with(category.gaps()).codes());
        };
      }
    };
  }

  /** The classes of the first table stay, because the model is tested on it. */
  private DataSpec withClasses(DataSpec spec, Distribution.Words found, Notes notes) {
    Map<String, Long> counts = new TreeMap<>(Labels.BY_NUMBER_OR_NAME);
    counts.putAll(found.counts());
    List<String> rare = asked.classes().stream().filter(name -> !counts.containsKey(name)).toList();
    long each = Math.max(RareValueSuppression.MIN_PEOPLE, found.other() / Math.max(1, rare.size()));
    rare.forEach(name -> counts.put(name, each));
    notes.warnIf(
        !rare.isEmpty(),
        "class-not-counted",
        "Class %s is too rare at each agent to appear in the statistics, so %,d rows are assumed.",
        DataSpec.listed(rare),
        each);
    notes.addIf(
        rare.isEmpty() && found.other() > 0,
        "The class shares exclude %,d rows, because their class is rare at their agent.",
        found.other());
    double all = counts.values().stream().mapToDouble(count -> count).sum();
    return spec.with(
        List.copyOf(counts.keySet()),
        counts.values().stream().map(count -> Moments.rounded(count / all, 3)).toList());
  }
}
