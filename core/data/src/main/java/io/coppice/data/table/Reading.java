package io.coppice.data.table;

/**
 * The rules by which cells are parsed and series are sorted. A partner's budgets, histories and
 * held-out rows hash the result, so a correction must not apply where it would change those hashes.
 * Partners store these names.
 */
public enum Reading {
  /** The rules of the first release. */
  FIRST,
  /**
   * It corrects Excel's dates and units, Parquet's bytes and unsigned lists, serial dates, and the
   * order of series whose time is a plain number.
   */
  SECOND;

  /** The code of the warning that a table is read otherwise than the newest rules say. */
  public static final String KEPT = "earlier-reading";
}
