package io.coppice.common;

/** The version, as the build wrote it. */
public final class CoppiceVersion {

  private CoppiceVersion() {}

  /** The version, such as 0.1.0. */
  public static String read() {
    return Resources.text(CoppiceVersion.class, "/coppice-version.txt").strip();
  }
}
