package io.coppice.learning.data;

import io.coppice.learning.Preconditions;
import java.util.ArrayList;
import java.util.List;

/** What a person should know about data, in sentences. */
public final class Notes {

  private final List<String> sentences = new ArrayList<>();

  /** Adds a sentence. */
  public void add(String format, Object... values) {
    sentences.add(Preconditions.format(format, values));
  }

  public void addIf(boolean applies, String format, Object... values) {
    if (applies) {
      add(format, values);
    }
  }

  public List<String> list() {
    return List.copyOf(sentences);
  }
}
