package io.coppice.data.statistics;

import io.coppice.data.Moments;
import io.coppice.data.Vocabulary;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;

/** The values of one column at all agents together. All counts are rows. */
public sealed interface Distribution {

  String name();

  /** The number of rows, including those whose value is missing. */
  long rows();

  long missing();

  default long filled() {
    return rows() - missing();
  }

  /**
   * A column of numbers. Cells with words count as missing.
   *
   * @param counts by the value of a histogram's bin
   */
  record Numbers(String name, long rows, NavigableMap<Double, Long> counts)
      implements Distribution {

    @Override
    public long missing() {
      return rows - counts.values().stream().mapToLong(count -> count).sum();
    }

    /**
     * The lowest value that a share of the numbers does not exceed; NaN if there are none.
     *
     * @param share from 0 to 1
     */
    public double quantile(double share) {
      double rest = share * filled();
      for (var bin : counts.entrySet()) {
        rest -= bin.getValue();
        if (rest <= 0) {
          return bin.getKey();
        }
      }
      return Double.NaN;
    }

    Moments moments() {
      return Moments.of(counts);
    }
  }

  /**
   * A category, or the classes.
   *
   * @param counts by word, the most frequent one first
   */
  record Words(String name, long rows, long missing, Map<String, Long> counts)
      implements Distribution {

    /**
     * @param found "" for missing values
     * @param known spellings that stay; of other words, the most frequent spelling does
     */
    static Words of(String name, long rows, Map<String, Long> found, List<String> known) {
      List<String> spellings = new ArrayList<>(known);
      Map<String, Long> merged = new HashMap<>();
      for (String word : WordSketch.byFrequency(found)) {
        int index = new Vocabulary(spellings).indexOf(word);
        if (index < 0) {
          spellings.add(word);
        }
        merged.merge(index < 0 ? word : spellings.get(index), found.get(word), Long::sum);
      }
      merged.remove("");
      Map<String, Long> counts = new LinkedHashMap<>();
      WordSketch.byFrequency(merged).forEach(word -> counts.put(word, merged.get(word)));
      return new Words(name, rows, found.getOrDefault("", 0L), counts);
    }

    /** Rows whose word is rare at their agent, or one of too many. */
    public long other() {
      return filled() - counts.values().stream().mapToLong(count -> count).sum();
    }
  }
}
