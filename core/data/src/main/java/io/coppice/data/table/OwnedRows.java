package io.coppice.data.table;

import java.util.Arrays;
import java.util.BitSet;

/** Rows of a table with the person of each, for the rules that count people. */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
public record OwnedRows(int[] rows, long[] persons) {

  /**
   * All rows of some samples. A row of overlapping windows belongs to one of them, because a single
   * reading would otherwise count as five.
   *
   * @param starts the first row of each sample of the table
   * @param persons the person of each of {@code samples}
   */
  public static OwnedRows of(int[] starts, int length, int[] samples, long[] persons) {
    BitSet covered = new BitSet();
    long[] byRow = new long[Arrays.stream(starts).max().orElse(0) + length];
    for (int i = 0; i < samples.length; i++) {
      int start = starts[samples[i]];
      covered.set(start, start + length);
      Arrays.fill(byRow, start, start + length, persons[i]);
    }
    int[] rows = new int[covered.cardinality()];
    long[] owners = new long[rows.length];
    for (int i = 0, row = -1; i < rows.length; i++) {
      rows[i] = row = covered.nextSetBit(row + 1);
      owners[i] = byRow[row];
    }
    return new OwnedRows(rows, owners);
  }
}
