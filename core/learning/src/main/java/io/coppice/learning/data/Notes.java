package io.coppice.learning.data;

import io.coppice.learning.Preconditions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * What a person should know about data, in sentences. A note is a warning if data are lost, or if a
 * result could be wrong. Commands may hide the other notes.
 */
public final class Notes {

  public static final String WARNING = "Warning: ";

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

  public void warn(String format, Object... values) {
    add(WARNING + format, values);
  }

  public void warnIf(boolean applies, String format, Object... values) {
    addIf(applies, WARNING + format, values);
  }

  /** Adds a sentence whose {@code %s} lists what has one cause, unless nothing does. */
  public void addAbout(String format, List<String> items) {
    addIf(!items.isEmpty(), format, DataSpec.listed(items));
  }

  public void warnAbout(String format, List<String> items) {
    addAbout(WARNING + format, items);
  }

  public List<String> list() {
    return List.copyOf(sentences);
  }

  public static boolean isWarning(String note) {
    return note.startsWith(WARNING);
  }

  /** Says what a note is about. A warning still starts like one. */
  public static String about(String subject, String note) {
    return isWarning(note)
        ? WARNING + subject + ": " + note.substring(WARNING.length())
        : subject + ": " + note;
  }

  /** Each note once, with the warnings last. */
  public static List<String> ordered(Stream<String> notes) {
    return notes.distinct().sorted(Comparator.comparing(Notes::isWarning)).toList();
  }
}
