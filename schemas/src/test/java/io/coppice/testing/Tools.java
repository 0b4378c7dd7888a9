package io.coppice.testing;

import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

/** Programs that some tests need, but not every contributor has. */
public final class Tools {

  private Tools() {}

  /** Skips the test if a tool is missing. Under CI it fails, because nobody would see the skip. */
  public static void need(boolean isInstalled, String tool) {
    String sentence = "This test needs " + tool + ".";
    assumeTrue(isInstalled || Boolean.parseBoolean(System.getenv("CI")), sentence);
    assertTrue(isInstalled, sentence);
  }
}
