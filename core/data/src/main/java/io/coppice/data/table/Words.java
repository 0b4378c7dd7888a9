package io.coppice.data.table;

import io.coppice.data.CellText;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.Objects;
import java.util.RandomAccess;

/**
 * The different texts of a column, in the order of their first occurrence. They share one buffer,
 * because a string and a map entry for each would take five times the memory.
 */
final class Words extends AbstractList<String> implements RandomAccess {

  /** Up to so many words keep their strings, because each row asks for its category. */
  private static final int KEPT = 128;

  /** So many characters of seven bits fit into a key. */
  private static final int PACKED = 8;

  private static final long MIXER = 0x9E3779B97F4A7C15L;

  private final StringBuilder chars = new StringBuilder();

  /** Where each word begins in {@link #chars}, and where the last one ends. */
  private int[] starts = new int[4];

  private int size;

  /** Each word's {@link #key}. */
  private long[] keys = new long[starts.length];

  /** A hash table of each word's index + 1, at most half full. */
  private int[] slots = new int[2 * starts.length];

  private String[] kept = {};

  /** The index of a word; -1 if it is new. */
  int find(CellText word) {
    return slots[slot(word, key(word))] - 1;
  }

  /** The index of a word, which is added if it is new. */
  int intern(CellText word) {
    long key = key(word);
    int slot = slot(word, key);
    return slots[slot] != 0 ? slots[slot] - 1 : add(word, key, slot);
  }

  private int add(CellText word, long key, int slot) {
    chars.append(word.array(), word.start(), word.length());
    keys[size++] = key;
    starts[size] = chars.length();
    slots[slot] = size;
    if (size + 1 == starts.length) {
      grow();
    }
    return size - 1;
  }

  /** A short word in ASCII, packed into a number. Any other word gets a negative hash. */
  private static long key(CellText word) {
    long key = 1;
    int bits = 0;
    for (int i = 0; i < word.length(); i++) {
      key = Long.rotateLeft(i < PACKED ? key : key * MIXER, 7) ^ word.charAt(i);
      bits |= word.charAt(i);
    }
    return word.length() <= PACKED && bits <= Byte.MAX_VALUE ? key : key | Long.MIN_VALUE;
  }

  private int home(long key) {
    return (int) (key * MIXER >>> Long.numberOfLeadingZeros(slots.length - 1));
  }

  /** The slot that has a word, or else the free one that would take it. */
  private int slot(CellText word, long key) {
    int slot = home(key);
    while (slots[slot] != 0
        && (keys[slots[slot] - 1] != key || (key < 0 && !isAt(slots[slot] - 1, word)))) {
      slot = (slot + 1) & (slots.length - 1);
    }
    return slot;
  }

  private boolean isAt(int index, CellText word) {
    int start = starts[index];
    boolean isSame = starts[index + 1] - start == word.length();
    for (int i = 0; isSame && i < word.length(); i++) {
      isSame = chars.charAt(start + i) == word.charAt(i);
    }
    return isSame;
  }

  private void grow() {
    starts = Arrays.copyOf(starts, 2 * starts.length);
    keys = Arrays.copyOf(keys, starts.length);
    slots = new int[2 * starts.length];
    for (int index = 0; index < size; index++) {
      int slot = home(keys[index]);
      while (slots[slot] != 0) {
        slot = (slot + 1) & (slots.length - 1);
      }
      slots[slot] = index + 1;
    }
  }

  /** The most memory that the next words can take at once, when the arrays grow. */
  long bytesToGrow() {
    return 2L * Character.BYTES * chars.capacity()
        + 2L * (Long.BYTES + 3 * Integer.BYTES) * starts.length;
  }

  /** Frees the hash table, so that no word can be found or added any more. */
  void finish() {
    keys = null;
    slots = null;
  }

  @Override
  public String get(int index) {
    Objects.checkIndex(index, size);
    if (size > KEPT) {
      return chars.substring(starts[index], starts[index + 1]);
    }
    String[] known = kept; // a race is harmless, as both threads get the same text
    if (known.length < size) {
      kept = known = new String[size];
    }
    String word = known[index];
    if (word == null) {
      known[index] = word = chars.substring(starts[index], starts[index + 1]);
    }
    return word;
  }

  @Override
  public int size() {
    return size;
  }
}
