package io.coppice.data;

import java.util.HashMap;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.function.IntToLongFunction;

/** Counts how many different people have each category, in any number of columns. */
public final class PeopleCounter {

  /** The samples of each person. */
  private final int[][] people;

  private final int samples;

  public PeopleCounter(int samples, IntToLongFunction persons) {
    this.people = DenseIds.of(samples, persons).groups();
    this.samples = samples;
  }

  /**
   * Counts the people of one column.
   *
   * @param words gives each sample's category
   */
  public Map<String, Integer> count(IntFunction<String> words) {
    Map<String, Integer> ids = new HashMap<>();
    int[] idOf = new int[samples];
    for (int i = 0; i < samples; i++) {
      String word = words.apply(i);
      Integer known = ids.get(word);
      idOf[i] = known != null ? known : ids.size();
      if (known == null) {
        ids.put(word, idOf[i]);
      }
    }
    int[] counts = new int[ids.size()];
    int[] lastCounted = new int[counts.length]; // the person's number, from 1
    for (int person = 1; person <= people.length; person++) {
      for (int sample : people[person - 1]) {
        counts[idOf[sample]] += lastCounted[idOf[sample]] == person ? 0 : 1;
        lastCounted[idOf[sample]] = person;
      }
    }
    ids.replaceAll((_, id) -> counts[id]);
    return ids;
  }
}
