package io.coppice.protocol.log;

/** Stored data is damaged, so the log cannot be read past this place. */
public final class UnreadableLogException extends RuntimeException {

  private final transient LogPosition position;
  private final String why;

  /**
   * @param position of the first record that cannot be read
   */
  public UnreadableLogException(LogPosition position, String why, Throwable cause) {
    super(position + " cannot be read: " + why, cause);
    this.position = position;
    this.why = why;
  }

  public LogPosition position() {
    return position;
  }

  public String why() {
    return why;
  }
}
