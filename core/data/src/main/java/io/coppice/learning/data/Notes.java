package io.coppice.learning.data;

import io.coppice.common.Preconditions;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * What a person should know about data, in sentences. A note is a warning if data are lost, or if a
 * result could be wrong. Commands may hide the other notes.
 */
public final class Notes {

  public static final String WARNING = "Warning: ";

  /** Characters, so that a table with a hundred columns does not fill the screen. */
  private static final int LONGEST_LIST = 130;

  /** One sentence that ends with a list. */
  private static final Pattern LISTING =
      Pattern.compile("((?:Warning: )?+[^:.]{20,}: )(?!.*\\. )(.*)\\.");

  /** Each with the items for its {@code %s}; none if it is complete. */
  private final Map<String, Set<String>> sentences = new LinkedHashMap<>();

  /** Adds a sentence. */
  public void add(String format, Object... values) {
    sentences.putIfAbsent(Preconditions.format(format, values), new LinkedHashSet<>());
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

  /** Adds to the list at the {@code %s} of a sentence, so that one cause gets one line. */
  public void addItem(String sentence, String item) {
    sentences.computeIfAbsent(sentence, _ -> new LinkedHashSet<>()).add(item);
  }

  public void warnItem(String sentence, String item) {
    addItem(WARNING + sentence, item);
  }

  public List<String> list() {
    List<String> all = new ArrayList<>();
    sentences.forEach(
        (sentence, items) ->
            all.add(
                items.isEmpty()
                    ? sentence
                    : Preconditions.format(sentence, brief(items, LONGEST_LIST))));
    return List.copyOf(all);
  }

  /** As many items as fit into so many characters, and the number of the others. */
  public static String brief(Collection<String> items, int width) {
    StringJoiner shown = new StringJoiner(", ");
    int rest = items.size();
    for (String item : items) {
      if (shown.length() > 0 && shown.length() + item.length() > width) {
        return Preconditions.format("%s and %,d more", shown, rest);
      }
      shown.add(item);
      rest--;
    }
    return shown.toString();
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

  /** Each note once, with the warnings last. Lists with the same introduction become one. */
  public static List<String> ordered(Stream<String> notes) {
    Map<String, String> merged = new LinkedHashMap<>();
    for (String note : notes.distinct().toList()) {
      Matcher list = LISTING.matcher(note);
      merged.merge(
          list.matches() ? list.group(1) : note,
          note,
          (first, _) -> first.substring(0, first.length() - 1) + "; " + list.group(2) + ".");
    }
    return merged.values().stream().sorted(Comparator.comparing(Notes::isWarning)).toList();
  }
}
