package io.coppice.common.user;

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
    if (!fits(further)) {
      System.gc();
      if (!fits(further)) {
        throw DataFormatException.tooLarge(where, null);
      }
    }
  }

  private static boolean fits(long further) {
    Runtime heap = Runtime.getRuntime();
    return heap.totalMemory() - heap.freeMemory() + further <= USABLE * heap.maxMemory();
  }
}
