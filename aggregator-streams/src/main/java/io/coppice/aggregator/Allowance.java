package io.coppice.aggregator;

/**
 * The bytes of aggregates that one transaction of a stream thread may have. They adapt to the speed
 * of the brokers, so that fast ones need few transactions, and slow ones abort none.
 */
final class Allowance {

  private static final long FIRST_BYTES = 1 << 20;
  private static final long MAX_BYTES = 64 << 20;

  private long limit = FIRST_BYTES;
  private long claimed;

  boolean claim(long bytes) {
    boolean fits = claimed == 0 || claimed + bytes <= limit;
    if (fits) {
      claimed += bytes;
    }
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
    } else if (share < 0.1) {
      limit = Math.min(MAX_BYTES, Math.max(limit, 2 * claimed));
    }
    claimed = 0;
  }
}
