package io.coppice.data.table.reading;

import io.coppice.data.table.TableOptions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The lines at the beginning of a file.
 *
 * @param width the usual number of cells in a line
 * @param share the fraction of the lines that have this width
 */
record FileSample(Lines source, List<Line> lines, int width, double share) {
  /** A first line for Excel: {@code sep=;}. */
  static final Pattern SEPARATOR = Pattern.compile("(?i)sep=.?");

  /** The comma comes after others, because it may be a decimal mark. */
  private static final List<Character> SEPARATORS = List.of('\t', ';', '|', ',', TextFile.BLANK);

  /** A separator that never occurs, to read whole lines. */
  private static final char NONE = '\u0001';

  private static final int SAMPLE = 1000;

  /** A wide table has a sample of fewer lines, because a thousand would fill the memory. */
  private static final int SAMPLE_BYTES = 16_000_000;

  private static final long CELL_BYTES = 48;

  /** Share of the lines that must have the same number of cells. */
  private static final double REGULAR = 0.9;

  /** Whether a separator cuts the lines regularly, and not in the middle of quoted texts. */
  boolean isRegular() {
    Stream<Line> torn =
        lines.stream().filter(line -> line.cells().stream().anyMatch(CsvRecords::hasOddQuotes));
    return width > 1 && share >= REGULAR && torn.count() <= (1 - REGULAR) * lines.size();
  }

  static FileSample of(Lines source) throws IOException {
    List<Line> lines = new ArrayList<>();
    try (Stream<Line> all = source.read()) {
      long size = 0;
      Iterator<Line> rest = all.iterator();
      while (lines.size() < SAMPLE && size < SAMPLE_BYTES && rest.hasNext()) {
        lines.add(rest.next());
        size += (CELL_BYTES - 1) * lines.getLast().size() + lines.getLast().length();
      }
    }
    Map<Integer, Integer> counts = new TreeMap<>(Comparator.reverseOrder());
    lines.forEach(line -> counts.merge(line.size(), 1, Integer::sum));
    int most = counts.keySet().stream().max(Comparator.comparing(counts::get)).orElse(0);
    int count = counts.getOrDefault(most, 0);
    int width =
        lines.stream().filter(line -> line.size() == most).mapToInt(Line::width).max().orElse(0);
    // Some tools leave out the separators of empty cells at the end.
    int first = lines.isEmpty() ? 0 : lines.getFirst().width();
    if (first > width && counts.get(first) != null && counts.get(first) > 2) {
      width = first;
    }
    return new FileSample(source, lines, width, count / (double) Math.max(1, lines.size()));
  }

  /** The first lines of a text file, cut at the separator that suits them best. */
  static FileSample of(TextFile file, TableOptions options) throws IOException {
    if (options.separator().isPresent()) {
      return FileSample.of(file.lines(options.separator().get().charAt(0)));
    }
    FileSample whole = FileSample.of(file.lines(NONE));
    if (!whole.lines().isEmpty()) {
      String first = whole.lines().getFirst().cells().getFirst();
      if (first.length() > 4 && SEPARATOR.matcher(first).lookingAt()) {
        return FileSample.of(file.lines(first.charAt(4)));
      }
    }
    List<FileSample> samples = new ArrayList<>();
    for (char separator : SEPARATORS) {
      FileSample sample = FileSample.of(file.lines(separator));
      if (sample.isRegular()) {
        return sample;
      }
      samples.add(sample);
    }
    return samples.stream()
        .filter(sample -> sample.width() > 1)
        .max(Comparator.comparing(FileSample::share))
        .orElse(whole);
  }
}
