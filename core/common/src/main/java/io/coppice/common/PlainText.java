package io.coppice.common;

import java.util.function.IntPredicate;
import java.util.stream.Collectors;

/** Text from outside, with control characters as text: {@code \u001b} instead of Escape. */
public final class PlainText {

  /** The zero-width non-joiner and joiner. Persian and emoji are spelt with them. */
  private static final String JOINERS = "\u200c\u200d";

  private PlainText() {}

  /** The text in one line. It cannot control a terminal or look like more lines. */
  public static String line(String text) {
    return of(text, "");
  }

  /** Escapes control characters as {@link #line} does, but keeps line breaks and tabs. */
  public static String lines(String text) {
    return of(text, "\n\t");
  }

  private static String of(String text, String allowed) {
    IntPredicate isEscaped = c -> isControl(c) && allowed.indexOf(c) < 0 && JOINERS.indexOf(c) < 0;
    if (text.codePoints().noneMatch(isEscaped)) {
      return text;
    }
    return text.codePoints()
        .mapToObj(c -> isEscaped.test(c) ? String.format("\\u%04x", c) : Character.toString(c))
        .collect(Collectors.joining());
  }

  private static boolean isControl(int character) {
    return switch (Character.getType(character)) {
      case Character.CONTROL,
          Character.FORMAT,
          Character.LINE_SEPARATOR,
          Character.PARAGRAPH_SEPARATOR,
          Character.SURROGATE ->
          true;
      default -> false;
    };
  }
}
