package io.coppice.run.privacy;

import io.coppice.run.RunDefinition;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.ShardKind;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Converts the values of a private run to whole numbers. Random numbers only cancel exactly in a
 * sum that wraps.
 *
 * @param unit the value of the number 1, a power of two
 * @param bytesPerValue 4 or 8
 * @param limit largest number in a sum. It leaves half of all numbers unused, so a sum in which
 *     random numbers remain is out of range
 */
public record FixedPoint(double unit, int bytesPerValue, long limit) {

  /** Uploads span many orders of magnitude, so they get 64 bits. */
  private static final double UPLOAD_UNIT = 0x1p-32;

  private static final long UPLOAD_LIMIT = 1L << 62;
  private static final long DELTA_LIMIT = 1L << 30;

  /**
   * With differential privacy, an agent's numbers stay below 2^24. So a float holds them without
   * rounding.
   */
  private static final int EXACT_SHARES = 64;

  /** Exact sums have whole numbers already. */
  public static final FixedPoint EXACT = new FixedPoint(1, Long.BYTES, UPLOAD_LIMIT);

  /** The conversion for a run. */
  public static FixedPoint of(RunDefinition run, ShardKind kind) {
    return run.hasExactSums() ? EXACT : of(kind, deltaUnit(run));
  }

  /** The conversion for a closed round. */
  public static FixedPoint of(RoundClosed closed, ShardKind kind) {
    return of(kind, closed.getUnit());
  }

  private static FixedPoint of(ShardKind kind, double deltaUnit) {
    return kind == ShardKind.DELTA
        ? new FixedPoint(deltaUnit, Integer.BYTES, DELTA_LIMIT)
        : new FixedPoint(UPLOAD_UNIT, Long.BYTES, UPLOAD_LIMIT);
  }

  /** The smallest power of two with which the updates of all trusted agents stay in the limit. */
  public static double deltaUnit(RunDefinition run) {
    if (run.hasExactSums()) {
      return EXACT.unit;
    }
    double range = run.definition().getPrivacy().getRange();
    double largest =
        run.hasDifferentialPrivacy()
            ? range * Math.max(agents(run), EXACT_SHARES) + RecordPrivacy.room(run)
            : range * agents(run);
    double least = largest / DELTA_LIMIT;
    double power = Math.scalb(1.0, Math.getExponent(least));
    return power < least ? 2 * power : power;
  }

  private static int agents(RunDefinition run) {
    return run.definition().getTrustedKeys().size();
  }

  /**
   * The numbers of an update, rounded to the nearest, ties to even. Each agent may use its share of
   * the limit; larger values are clipped.
   *
   * @param values a whole vector
   */
  ByteBuffer encode(RunDefinition run, float[] values, int from, int count) {
    long most = limit / agents(run);
    ByteBuffer out = ByteBuffer.allocate(count * bytesPerValue).order(ByteOrder.LITTLE_ENDIAN);
    for (int i = from; i < from + count; i++) {
      long number = Math.clamp((long) Math.rint(values[i] / unit), -most, most);
      if (bytesPerValue == Integer.BYTES) {
        out.putInt((int) number);
      } else {
        out.putLong(number);
      }
    }
    return out.flip();
  }
}
