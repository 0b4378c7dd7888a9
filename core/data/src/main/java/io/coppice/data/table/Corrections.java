package io.coppice.data.table;

import io.coppice.data.Feature;
import io.coppice.data.Notes;
import io.coppice.data.Vocabulary;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Map;
import java.util.Set;
import java.util.function.UnaryOperator;

/**
 * Applies to one table what the second {@link Reading} corrects, unless its owner keeps the first.
 * Models and schemas that expect the first reading's cells still get them.
 */
public final class Corrections {

  private final Reading reading;
  private final Notes notes;
  private final Set<String> withheld = new HashSet<>();

  /** The serial numbers of the dates that the first reading takes for numbers. */
  private final Map<String, String> serials = new HashMap<>();

  Corrections(Reading reading, Notes notes) {
    this.reading = reading;
    this.notes = notes;
  }

  /**
   * Whether to make a correction; if not, the owner is warned. Ask only where the readings differ.
   *
   * @param subject names what would be corrected
   */
  public boolean allow(String subject) {
    if (reading == Reading.FIRST && withheld.add(subject)) {
      notes.warnItem(
          Reading.KEPT,
          "This is still read as before your upgrade, so that your privacy records recognise the same rows: %s. 'coppice data check' shows how a new partner would read it.",
          subject);
    }
    return reading != Reading.FIRST;
  }

  public void noteSerial(String date, String serial) {
    serials.put(date, serial);
  }

  Notes notes() {
    return notes;
  }

  boolean hasSerials() {
    return !serials.isEmpty();
  }

  /** The serial number of a corrected date. Any other text stays as it is. */
  String serial(String text) {
    return serials.getOrDefault(text, text);
  }

  /** A column with the cells of the first reading, where only those fit a model's feature. */
  public Column undoFor(Feature feature, Column column) {
    UnaryOperator<String> undo = this::serial;
    if (feature instanceof Feature.Category category) {
      Vocabulary known = new Vocabulary(category.values());
      undo = word -> !known.contains(word) && known.contains(first(word)) ? first(word) : word;
    } else if (serials.isEmpty()) {
      return column;
    }
    return column.dictionary().stream().map(undo).toList().equals(column.dictionary())
        ? column
        : column.translated(undo);
  }

  private String first(String word) {
    return word.startsWith("0x") && word.length() % 2 == 0 && word.matches("0x[0-9a-f]+")
        ? new String(HexFormat.of().parseHex(word.substring(2)), StandardCharsets.UTF_8).strip()
        : serial(word);
  }
}
