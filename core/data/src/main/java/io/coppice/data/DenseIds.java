package io.coppice.data;

import java.util.function.IntToLongFunction;

/**
 * Maps the distinct keys of samples to consecutive ids from 0, in the order of their first
 * occurrence. It uses arrays, because a map of boxed keys would take five times the memory.
 *
 * @param ids the id of each sample's key
 * @param count the number of distinct keys
 */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
record DenseIds(int[] ids, int count) {

  static DenseIds of(int size, IntToLongFunction key) {
    int[] ids = new int[size];
    long[] keys = new long[size];
    int bits = Integer.SIZE - Integer.numberOfLeadingZeros(size + size / 2 + 1);
    int[] slots = new int[1 << bits]; // a hash table of id + 1, at most two thirds full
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
