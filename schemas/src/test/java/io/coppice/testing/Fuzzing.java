package io.coppice.testing;

/** Seed and size of the tests that mutate records. {@code .ci/run} changes both. */
public final class Fuzzing {

  public static final long SEED = Long.getLong("coppice.fuzz.seed", 20260102);

  /** Factor on the number of random cases. A test that uses it has the tag {@code random}. */
  public static final int SCALE = Integer.getInteger("coppice.fuzz.scale", 1);

  private Fuzzing() {}
}
