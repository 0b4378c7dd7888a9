package io.coppice.learning.data;

import io.coppice.learning.Preconditions;
import java.util.ArrayList;
import java.util.List;

/** What a person should know about data, in sentences. */
final class Notes {

  private final List<String> sentences = new ArrayList<>();

  /** Adds a sentence. */
  void add(String format, Object... values) {
    sentences.add(Preconditions.format(format, values));
  }

  void addIf(boolean applies, String format, Object... values) {
    if (applies) {
      add(format, values);
    }
  }

  List<String> list() {
    return List.copyOf(sentences);
  }
}
