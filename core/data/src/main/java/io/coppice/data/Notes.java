package io.coppice.data;

import io.coppice.common.Diagnostic;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Collects notes and warnings about data. Those that differ only in the columns or files they list
 * are merged.
 */
public final class Notes {

  /** The affected columns or files, by the diagnostic without them. */
  private final Map<Diagnostic, Set<String>> itemsByCause = new LinkedHashMap<>();

  public void add(Diagnostic note) {
    Diagnostic cause =
        new Diagnostic(note.severity(), note.code(), note.message(), List.of(), note.remedy());
    itemsByCause.computeIfAbsent(cause, _ -> new LinkedHashSet<>()).addAll(note.items());
  }

  public void add(String format, Object... values) {
    add(Diagnostic.info(format, values));
  }

  public void addIf(boolean applies, String format, Object... values) {
    if (applies) {
      add(format, values);
    }
  }

  public void warn(String code, String format, Object... values) {
    add(Diagnostic.warning(code, format, values));
  }

  public void warnIf(boolean applies, String code, String format, Object... values) {
    if (applies) {
      warn(code, format, values);
    }
  }

  /**
   * Adds an item, such as a column name, to the list that replaces {@code %s} in the sentence.
   * Items with the same sentence share one note.
   */
  public void addItem(String sentence, String item) {
    add(Diagnostic.info(sentence, Diagnostic.ITEMS).withItems(List.of(item)));
  }

  public void warnItem(String code, String sentence, String item) {
    add(Diagnostic.warning(code, sentence, Diagnostic.ITEMS).withItems(List.of(item)));
  }

  public List<Diagnostic> list() {
    return itemsByCause.entrySet().stream()
        .map(cause -> cause.getKey().withItems(cause.getValue()))
        .toList();
  }

  /** Merges notes that have the same cause, and sorts warnings last. */
  public static List<Diagnostic> ordered(Stream<Diagnostic> notes) {
    Notes merged = new Notes();
    notes.sorted(Comparator.comparing(Diagnostic::severity)).forEachOrdered(merged::add);
    return merged.list();
  }

  /** The texts as one paragraph, for the message of an error. */
  public static String paragraph(List<Diagnostic> notes) {
    return String.join(" ", notes.stream().map(Diagnostic::text).toList());
  }
}
