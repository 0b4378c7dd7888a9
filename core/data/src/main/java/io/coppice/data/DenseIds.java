package io.coppice.data;

import java.util.function.IntToLongFunction;

/**
 * Numbers the different keys of some samples from 0, in the order of their first occurrence. For a
 * million samples, a map of boxed keys would take five times the memory.
 *
 * @param ids by sample
 * @param count of different keys
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record DenseIds(int[] ids, int count) {

  static DenseIds of(int size, IntToLongFunction key) {
    int[] ids = new int[size];
    long[] keys = new long[size];
    int bits = Integer.SIZE + 1 - Integer.numberOfLeadingZeros(size);
    int[] slots = new int[1 << bits]; // an id plus one; at most half are in use
    int count = 0;
    for (int i = 0; i < size; i++) {
      long own = key.applyAsLong(i);
      int slot = (int) (own * 0x9E3779B97F4A7C15L >>> (Long.SIZE - bits));
      while (slots[slot] != 0 && keys[slots[slot] - 1] != own) {
        slot = (slot + 1) & (slots.length - 1);
      }
      if (slots[slot] == 0) {
        keys[count++] = own;
        slots[slot] = count;
      }
      ids[i] = slots[slot] - 1;
    }
    return new DenseIds(ids, count);
  }

  /** For each id, its first sample. */
  int[] firsts() {
    int[] firsts = new int[count];
    for (int i = ids.length - 1; i >= 0; i--) {
      firsts[ids[i]] = i;
    }
    return firsts;
  }

  /** For each id, its samples. */
  int[][] groups() {
    int[] sizes = new int[count];
    for (int id : ids) {
      sizes[id]++;
    }
    int[][] groups = new int[count][];
    for (int i = ids.length - 1; i >= 0; i--) {
      int id = ids[i];
      if (groups[id] == null) {
        groups[id] = new int[sizes[id]];
      }
      groups[id][--sizes[id]] = i;
    }
    return groups;
  }
}
