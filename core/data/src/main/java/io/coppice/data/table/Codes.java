package io.coppice.data.table;

import io.coppice.data.RareValueSuppression;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Guesses whether a column holds codes, such as diagnoses. They look like measurements or
 * identifiers, but are categories.
 */
final class Codes {

  private static final Pattern SYSTEM =
      Pattern.compile(
          "((main|primary|secondary|principal|admission|discharge|diagnosis|procedure|ms|apr) )*+(icd|atc|drg|cpt|hcpcs|loinc|snomed|naics|nace|isco)( ?(\\d++|cm|gm|code))*+");
  private static final Pattern CODED =
      Pattern.compile(
          "((main|primary|secondary|principal|admission|discharge) )?(diag(nos[ei]s?)?|procedure)( ?(\\d++|code|id))*+"
              + "|(.* )?(type|kind|category|status|disposition|reason|method|mode|error|fault|(admission|referral) source) (id|code|cd)");

  /**
   * Matches codes that start with a letter, such as the diagnoses {@code I21.4} and {@code V14}.
   */
  private static final Pattern LETTERED = Pattern.compile("[A-Z]\\d[\\dA-Z.]{1,6}");

  private static final Pattern SHORT = Pattern.compile("(?=.*\\d)\\w[\\w.-]{0,17}");

  private Codes() {}

  /** Whether a column holds codes. It must have been read with its cells' text. */
  static boolean areIn(Column column) {
    String title = ColumnRole.title(column.title());
    if (column.different() <= 2 || ColumnRole.namesSeries(column.title())) {
      return false;
    }
    if (areNamedBy(title)) {
      return areShort(column)
          && (SYSTEM.matcher(title).matches()
              || column.areWhole()
              || letters(column) > 0
              || haveFavourites(column));
    }
    // Pseudonyms resemble codes. Mistaking them would harm privacy, so this needs more evidence.
    boolean isMixed = 2 * column.range().getCount() > column.filled();
    return (title.endsWith(" code")
            || (!ColumnRole.mayName(column.title())
                && letters(column) >= (isMixed ? 1 : 4)
                && column.count(LETTERED.asMatchPredicate()) >= RareValueSuppression.MIN_COUNTED))
        && areShort(column)
        && haveFavourites(column);
  }

  static boolean areNamedBy(String title) {
    return SYSTEM.matcher(title).matches() || CODED.matcher(title).matches();
  }

  private static boolean areShort(Column column) {
    return column.count(SHORT.asMatchPredicate()) >= CellMarks.NUMBERS * column.filled();
  }

  private static long letters(Column column) {
    return column.range().getCount() == column.filled()
        ? 0
        : column.dictionary().stream()
            .filter(LETTERED.asMatchPredicate())
            .map(word -> word.charAt(0))
            .distinct()
            .count();
  }

  /**
   * Whether three values are far more frequent than the median one. That is typical of codes, but
   * not of person identifiers.
   */
  private static boolean haveFavourites(Column column) {
    List<Integer> counts =
        column.counts().values().stream().sorted(Comparator.reverseOrder()).toList();
    return counts.get(2) >= Math.max(column.filled() / 50, 8 * counts.get(counts.size() / 2));
  }
}
