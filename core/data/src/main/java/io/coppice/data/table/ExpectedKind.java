package io.coppice.data.table;

import java.util.Arrays;

/** The type as which a table's owner expects runs to read a column. */
public enum ExpectedKind {
  NUMBERS("numbers"),
  WORDS("categories"),
  /** Either numeric or categorical: there are too few distinct numbers or filled cells to tell. */
  CODES("either kind"),
  UNREAD("not read"),
  /** The table lacks the column, as data.yaml declares. */
  MISSING("missing");

  /** With more different numbers, a column holds measurements. */
  private static final int FEW = 20;

  private final String text;

  ExpectedKind(String text) {
    this.text = text;
  }

  /** The text for this kind on the form where the owner consents to training. */
  public String text() {
    return text;
  }

  /**
   * The kind from the {@link AgreedSchema} or the declared schema, or else a guess from these rows.
   */
  public static ExpectedKind of(Column column, int[] rows) {
    if (column.agreed().isPresent()) {
      return column.agreed().get().kind();
    }
    if (column.isDeclared(ColumnSchema.Kind.NUMBER)
        || column.isDeclared(ColumnSchema.Kind.CATEGORY)) {
      return column.isNumber() ? ExpectedKind.NUMBERS : ExpectedKind.WORDS;
    }
    double[] numbers = column.numbers(rows);
    long texts = Arrays.stream(rows).filter(column::isText).count();
    if (2 * texts > rows.length) {
      return ExpectedKind.WORDS;
    }
    return numbers.length > texts
            && !column.holdsCodes()
            && Arrays.stream(numbers).distinct().limit(FEW + 1).count() > FEW
        ? ExpectedKind.NUMBERS
        : ExpectedKind.CODES;
  }
}
