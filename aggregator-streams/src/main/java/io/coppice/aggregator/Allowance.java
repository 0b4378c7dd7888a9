package io.coppice.aggregator;

/**
 * The bytes of aggregates that one transaction of a stream thread may have. They adapt to the speed
 * of the brokers, so that fast ones need few transactions, and slow ones still commit them.
 */
final class Allowance {

  private static final long FIRST_BYTES = 1 << 20;
  private static final long MAX_BYTES = 32 << 20;

  /** Slow, because a quota lets ten seconds' worth of bytes pass at once, and then stalls. */
  private static final double GROWTH = 1.25;

  private long limit = FIRST_BYTES;
  private long claimed;
  private boolean isFull;

  boolean claim(long bytes) {
    boolean fits = claimed == 0 || claimed + bytes <= limit;
    if (fits) {
      claimed += bytes;
    }
    isFull |= !fits;
    return fits;
  }

  /**
   * Starts over for the next transaction.
   *
   * @param share of the transaction timeout that the last one took
   */
  void ended(double share) {
    if (claimed > 0 && share > 0.2) {
      limit = (long) (claimed * Math.min(0.5, 0.2 / share));
    } else if (isFull && share < 0.1) {
      limit = Math.min(MAX_BYTES, (long) (GROWTH * Math.max(limit, claimed)));
    }
    claimed = 0;
    isFull = false;
  }
}
