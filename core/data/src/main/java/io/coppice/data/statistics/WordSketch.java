package io.coppice.data.statistics;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.random.SplitMix64;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToLongFunction;

/**
 * Counts words that nobody has listed beforehand, in a vector that can be summed: an invertible
 * Bloom lookup table (Goodrich and Mitzenmacher, 2011). The sum depends only on the total of each
 * word, so it does not tell who has the word.
 */
/*
 * A word is cut into pieces, and each piece is added to four buckets, times its rows. A bucket with
 * a single piece gives it away, and taking that piece out frees other buckets. A piece names the
 * hash of the one before it.
 */
final class WordSketch {

  private static final int HASHES = 4;
  private static final int BUCKETS_PER_HASH = 64;

  /** A piece: the hash before it, five fields of text, and its own hash. Each has three bytes. */
  private static final int FIELDS = 7;

  private static final int FIELD_BYTES = 3;
  private static final int TEXT_BYTES = (FIELDS - 2) * FIELD_BYTES;

  /** Fills up the last piece. UTF-8 never has this byte. */
  private static final byte END = -1;

  /** The most pieces that one agent adds. The sum can be read up to about 180 different ones. */
  static final int MAX_PIECES = 130;

  /** The number of pieces that all agents together may add to a shared sketch. */
  private static final int SHARED_PIECES = 160;

  /** Length of the vector. A bucket has its rows, and then the fields. */
  static final int LENGTH = HASHES * BUCKETS_PER_HASH * (1 + FIELDS);

  private WordSketch() {}

  /** The vector for the rows of some words. If they are too many, it has the most frequent ones. */
  static long[] of(Map<String, Long> words) {
    return of(frequent(words, MAX_PIECES), words::get);
  }

  /** The vector for all of these words. */
  static long[] of(Collection<String> words, ToLongFunction<String> rows) {
    long[] sketch = new long[LENGTH];
    words.forEach(
        word -> pieces(word).forEach(piece -> add(sketch, piece, rows.applyAsLong(word))));
    return sketch;
  }

  /**
   * The most frequent words that fit into an agent's part of the room.
   *
   * @param share from 0 to 1
   */
  static List<String> candidates(Map<String, Long> words, double share) {
    return frequent(words, Math.clamp((long) (share * SHARED_PIECES), 1, SHARED_PIECES));
  }

  private static List<String> frequent(Map<String, Long> words, int mostPieces) {
    List<String> frequent = new ArrayList<>();
    Set<List<Long>> added = new HashSet<>();
    for (String word : byFrequency(words)) {
      added.addAll(pieces(word));
      if (added.size() > mostPieces) {
        break;
      }
      frequent.add(word);
    }
    return frequent;
  }

  /** Whether a sum has words that cannot be read. */
  static boolean overflows(long[] total) {
    Map<String, Long> found = read(total);
    return !Arrays.equals(total, of(found.keySet(), found::get));
  }

  /** The most frequent word first. */
  static List<String> byFrequency(Map<String, Long> words) {
    return words.keySet().stream()
        .sorted(Comparator.comparing((String word) -> -words.get(word)).thenComparing(word -> word))
        .toList();
  }

  private static List<List<Long>> pieces(String word) {
    byte[] text = word.getBytes(UTF_8);
    List<List<Long>> pieces = new ArrayList<>();
    for (int at = 0; at <= text.length; ) {
      List<Long> piece = new ArrayList<>(List.of(at == 0 ? 0 : pieces.getLast().getLast()));
      while (piece.size() < FIELDS - 1) {
        long field = 0;
        for (int b = 0; b < FIELD_BYTES; b++, at++) {
          field = (field << Byte.SIZE) | Byte.toUnsignedInt(at < text.length ? text[at] : END);
        }
        piece.add(field);
      }
      piece.add(checksum(piece));
      pieces.add(piece);
    }
    return pieces;
  }

  private static long hash(List<Long> piece) {
    return SplitMix64.seed(piece.stream().limit(FIELDS - 1).mapToLong(field -> field).toArray());
  }

  private static long checksum(List<Long> piece) {
    return hash(piece) >>> (Long.SIZE - FIELD_BYTES * Byte.SIZE);
  }

  private static void add(long[] sketch, List<Long> piece, long rows) {
    for (int h = 0; h < HASHES; h++) {
      int bucket = Math.floorMod(hash(piece) >> (h * Byte.SIZE), BUCKETS_PER_HASH);
      int at = (h * BUCKETS_PER_HASH + bucket) * (1 + FIELDS);
      sketch[at] += rows;
      for (int f = 0; f < FIELDS; f++) {
        sketch[at + 1 + f] += rows * piece.get(f);
      }
    }
  }

  /** The rows of each word in a sum of vectors. If that is too full, some or all are absent. */
  static Map<String, Long> read(long[] total) {
    long[] rest = total.clone();
    Map<List<Long>, Long> pieces = new LinkedHashMap<>();
    for (int before = -1; pieces.size() > before && pieces.size() < LENGTH; ) {
      before = pieces.size();
      for (int at = 0; at < LENGTH; at += 1 + FIELDS) {
        long rows = rest[at];
        long[] sums = Arrays.copyOfRange(rest, at + 1, at + 1 + FIELDS);
        if (rows > 0 && Arrays.stream(sums).allMatch(sum -> sum % rows == 0)) {
          List<Long> piece = Arrays.stream(sums).mapToObj(sum -> sum / rows).toList();
          if (piece.getLast() == checksum(piece) && pieces.putIfAbsent(piece, rows) == null) {
            add(rest, piece, -rows);
          }
        }
      }
    }
    Map<String, Long> words = new TreeMap<>();
    join(pieces, 0, new byte[0], words);
    return words;
  }

  /** Finds the words that continue a text. Each piece is used once, even in a crafted sum. */
  private static void join(
      Map<List<Long>, Long> pieces, long hash, byte[] start, Map<String, Long> words) {
    Map<List<Long>, Long> next = new LinkedHashMap<>(pieces);
    next.keySet().removeIf(piece -> piece.getFirst() != hash);
    pieces.keySet().removeAll(next.keySet());
    next.forEach(
        (piece, rows) -> {
          byte[] text = Arrays.copyOf(start, start.length + TEXT_BYTES);
          for (int b = 0; b < TEXT_BYTES; b++) {
            int shift = (FIELD_BYTES - 1 - b % FIELD_BYTES) * Byte.SIZE;
            text[start.length + b] = (byte) (piece.get(1 + b / FIELD_BYTES) >> shift);
            if (text[start.length + b] == END) {
              words.put(new String(text, 0, start.length + b, UTF_8), rows);
              return;
            }
          }
          join(pieces, piece.getLast(), text, words);
        });
  }
}
