package io.coppice.common;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A warning or a note for a person. Programs decide by its severity and code, because the wording
 * may change between versions. Immutable.
 *
 * @param code the kind of a warning, such as {@code target-leakage}; {@code info} for a note
 * @param message what was found. {@link #ITEMS} marks the place of the items, if there are any
 * @param items the columns or files that share this cause
 * @param remedy what to do, unless the message says it
 */
public record Diagnostic(
    Severity severity, String code, String message, List<String> items, Optional<String> remedy) {

  /** The placeholder that {@link #text} replaces by the items. */
  public static final String ITEMS = "{items}";

  /** In characters, so that a table with a hundred columns does not fill the screen. */
  private static final int MAX_LIST_WIDTH = 130;

  /** How much attention a diagnostic needs, in ascending order. */
  public enum Severity {
    /** Explains what happens. Commands may hide it. */
    INFO,
    /** Data are lost, or a result could be wrong. */
    WARNING
  }

  public Diagnostic {
    items = List.copyOf(items);
  }

  /**
   * Creates a warning without items or remedy.
   *
   * @param code names the kind for programs, such as {@code target-leakage}
   * @param format for {@link String#format} in the root locale; taken literally if there are no
   *     arguments
   */
  public static Diagnostic warning(String code, String format, Object... arguments) {
    return new Diagnostic(
        Severity.WARNING,
        code,
        Preconditions.format(format, arguments),
        List.of(),
        Optional.empty());
  }

  /**
   * Creates a note, whose code is {@code info}. The message is formatted as in {@link #warning}.
   */
  public static Diagnostic info(String format, Object... arguments) {
    return new Diagnostic(
        Severity.INFO,
        "info",
        Preconditions.format(format, arguments),
        List.of(),
        Optional.empty());
  }

  /**
   * Creates a {@link #warning} if the finding is serious, and otherwise an {@link #info}, which
   * drops the code.
   */
  public static Diagnostic warningOrInfo(
      boolean isSerious, String code, String format, Object... arguments) {
    return isSerious ? warning(code, format, arguments) : info(format, arguments);
  }

  /** Returns a copy with further items at the end. Duplicates are dropped. */
  public Diagnostic withItems(Collection<String> more) {
    return new Diagnostic(
        severity,
        code,
        message,
        Stream.concat(items.stream(), more.stream()).distinct().toList(),
        remedy);
  }

  /**
   * Returns a copy with this advice instead of any earlier one. It is formatted as in {@link
   * #warning}.
   */
  public Diagnostic withRemedy(String format, Object... arguments) {
    return new Diagnostic(
        severity, code, message, items, Optional.of(Preconditions.format(format, arguments)));
  }

  /**
   * Returns a copy whose message starts with a subject and a colon, such as {@code "Run heart-1:
   * "}.
   */
  public Diagnostic about(String subject) {
    return new Diagnostic(severity, code, subject + ": " + message, items, remedy);
  }

  public boolean isWarning() {
    return severity == Severity.WARNING;
  }

  /** Returns the message for people, followed by the remedy. A long list of items is shortened. */
  public String text() {
    return (items.isEmpty()
            ? message
            : message.replace(ITEMS, Figures.brief(items, MAX_LIST_WIDTH)))
        + remedy.map(advice -> " " + advice).orElse("");
  }

  /** For Coppice's own commands: severity, code, the {@link #text} as message, and any items. */
  public ObjectNode toJson() {
    ObjectNode json =
        JsonNodeFactory.instance
            .objectNode()
            .put("severity", severity.name().toLowerCase(Locale.ROOT))
            .put("code", code)
            .put("message", text());
    items.forEach(item -> json.withArrayProperty("items").add(item));
    return json;
  }

  /**
   * Returns the {@link #text} for a terminal or a log file, after {@code "Warning: "} if it is one.
   */
  @Override
  public String toString() {
    return isWarning() ? "Warning: " + text() : text();
  }
}
