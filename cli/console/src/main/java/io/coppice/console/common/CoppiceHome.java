package io.coppice.console.common;

import java.nio.file.Path;

/** Files that come with Coppice: data, and the programs that it is compared with. */
public final class CoppiceHome {

  private CoppiceHome() {}

  /**
   * A path below the directory of the launcher, or below the current one if there is no launcher.
   */
  public static Path resolve(String first, String... more) {
    return Path.of(System.getProperty("coppice.home", ".")).resolve(Path.of(first, more));
  }
}
