package io.coppice.common;

/** Parts of the commands that Coppice suggests. People copy them into their shell. */
public final class Shell {

  private static volatile boolean servesPython;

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

  /** Makes this process word its advice for the Python script that it serves. */
  public static void servePython() {
    servesPython = true;
  }

  /** The name of an option in advice: as a command takes it, or as the Python package does. */
  public static String option(String ofCommand, String ofPython) {
    return servesPython ? ofPython : ofCommand;
  }
}
