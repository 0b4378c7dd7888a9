package io.coppice.common.user;

import java.lang.ref.WeakReference;

/**
 * Stops a reader before the heap is full. A partner's process ends at the first {@link
 * OutOfMemoryError}, together with its keeper, so catching that error is too late.
 */
public final class HeapGuard {

  /** The rest is for the young generation, and for the other threads. */
  private static final double USABLE = 0.8;

  private HeapGuard() {}

  /**
   * @param where what the user calls the data
   * @param further bytes that the reader will need on top of those in use
   * @throws DataFormatException if they are not available, even after a garbage collection
   */
  public static void check(String where, long further) {
    if (!hasRoom(further)) {
      throw DataFormatException.tooLarge(where, null);
    }
  }

  /**
   * Throws if something could not even fit into an empty heap.
   *
   * @param what the subject of a sentence
   * @throws UserError not an {@link IllegalArgumentException}, because the input may be valid
   */
  public static void checkPossible(String what, long bytes) {
    if (!fits(bytes)) {
      throw UserError.failed(
          "%s needs at least %,d MB of memory, but Java may use only %,d MB.",
          what, bytes / 1_000_000, Runtime.getRuntime().maxMemory() / 1_000_000);
    }
  }

  /** Whether this many more bytes are available, if necessary after a garbage collection. */
  public static boolean hasRoom(long further) {
    // Without a collection, most of what is used may be garbage, which is no reason to refuse.
    return fits(used() + further) || fits((collectGarbage() ? used() : 0) + further);
  }

  /** Returns false if the JVM ignores the request, as with {@code -XX:+DisableExplicitGC}. */
  private static boolean collectGarbage() {
    WeakReference<Object> garbage = new WeakReference<>(new Object());
    System.gc();
    return garbage.refersTo(null);
  }

  private static long used() {
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  private static boolean fits(long bytes) {
    return bytes <= USABLE * Runtime.getRuntime().maxMemory();
  }
}
