package io.coppice.common;

/** Parts of the commands that Coppice suggests. People copy them into their shell. */
public final class Shell {

  private Shell() {}

  /** The coppice command, as the user has typed it. */
  public static String coppice() {
    return quoted(System.getProperty("coppice.command", "coppice"));
  }

  /** A value as one word. */
  public static String quoted(Object value) {
    String text = value.toString();
    return text.matches("[\\p{L}\\p{N}_./:,~+-]+") ? text : "'" + text.replace("'", "'\\''") + "'";
  }
}
