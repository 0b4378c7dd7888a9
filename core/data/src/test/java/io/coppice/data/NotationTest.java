package io.coppice.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.random.SplitMix64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class NotationTest {

  private static final String UNIT = "(?:[%$€£¥₹\\s\\u00a0\\u202f]|CHF|EUR|GBP|USD)*+";
  private static final List<String> PIECES =
      List.of(
          "0",
          "1",
          "7",
          "05",
          "42",
          "000",
          "123",
          "850",
          "9007199254740993",
          ".",
          ".",
          ",",
          ",",
          " ",
          "'",
          "’",
          "\u00a0",
          "-",
          "+",
          "\u2212",
          "e",
          "E",
          "e-3",
          "%",
          "$",
          "EUR",
          "CHF",
          "<",
          "≥",
          "=",
          "(",
          ")",
          "true",
          "False",
          "x",
          "/");

  /** The grammar of a number, without parentheses and truth values. */
  private static Pattern grammar(String decimal, String thousands) {
    return Pattern.compile(
        "(?:[<>≤≥]=?)?UNIT([-+\u2212]?)UNIT([1-9]\\d{0,2}(?:MARK\\d{2,3})*MARK\\d{3}|\\d*)(?:[POINT](\\d*))?([eE][-+]?\\d{1,3})?UNIT"
            .replace("UNIT", UNIT)
            .replace("MARK", "[" + thousands + " '’\\u00a0\\u202f]")
            .replace("POINT", decimal));
  }

  private static double expected(Pattern grammar, String text) {
    if (text.startsWith("(") && text.endsWith(")")) {
      return -expected(grammar, text.substring(1, text.length() - 1));
    }
    Matcher parts = grammar.matcher(text);
    if (!parts.matches()) {
      return text.equalsIgnoreCase("true") ? 1 : text.equalsIgnoreCase("false") ? 0 : Double.NaN;
    }
    String whole = parts.group(2).replaceAll("\\D", "");
    String decimals = Objects.toString(parts.group(3), "");
    double value =
        Double.parseDouble("0" + whole + "." + decimals + Objects.toString(parts.group(4), ""));
    boolean isNegative = !parts.group(1).isEmpty() && !parts.group(1).equals("+");
    return (whole + decimals).isEmpty() ? Double.NaN : isNegative ? -value : value;
  }

  @Test
  void readsExactlyItsGrammar() {
    Map<Notation, Pattern> grammars =
        Map.of(Notation.POINT, grammar(".", ","), Notation.COMMA, grammar(",", "."));
    SplitMix64 random = new SplitMix64(1);
    int numbers = 0;
    for (int i = 0; i < 100_000; i++) {
      String text =
          IntStream.rangeClosed(0, random.nextInt(6))
              .mapToObj(
                  _ -> PIECES.get(random.nextInt(random.nextInt(2) == 0 ? 14 : PIECES.size())))
              .collect(Collectors.joining());
      for (Notation notation : Notation.values()) {
        Double wanted = expected(grammars.get(notation), text);
        assertThat((Object) notation.exact(text)).as("%s in %s", text, notation).isEqualTo(wanted);
        numbers += wanted.isNaN() ? 0 : 1;
      }
    }
    assertThat(numbers).isGreaterThan(40_000); // the texts are not mostly junk
  }
}
