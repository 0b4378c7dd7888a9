package io.coppice.protocol.log;

import io.coppice.protocol.log.IgnoredRecord.Reason;
import java.util.Locale;

/** A record is invalid; readers skip it. */
public final class UnfitRecordException extends Exception {

  /** Longer messages are cut, because a message may quote megabytes from an invalid record. */
  private static final int MAX_DETAIL_CHARS = 500;

  private final Reason reason;

  /**
   * @param detail one sentence, a format for {@link String#format}
   */
  public UnfitRecordException(Reason reason, String detail, Object... arguments) {
    // No stack trace: it is never shown, and a flood of invalid records must stay cheap.
    super(shortened(String.format(Locale.ROOT, detail, arguments)), null, false, false);
    this.reason = reason;
  }

  private static String shortened(String detail) {
    return detail.length() <= MAX_DETAIL_CHARS ? detail : detail.substring(0, MAX_DETAIL_CHARS);
  }

  public Reason reason() {
    return reason;
  }
}
