package io.coppice.protocol;

import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RejectReason;
import java.util.Locale;
import java.util.Optional;

/**
 * Why a record cannot be used.
 *
 * @param field the field that is wrong; empty for the record as a whole
 * @param detail one sentence: what was found, and what was expected
 */
public record Fault(RejectReason reason, String field, String detail) {

  private static final int MAX_DETAIL_CHARS = 500;

  public Fault(RejectReason reason, String detail) {
    this(reason, "", detail);
  }

  public static Fault of(RejectReason reason, String detail, Object... arguments) {
    return new Fault(reason, String.format(Locale.ROOT, detail, arguments));
  }

  public static Fault malformed(String detail) {
    return new Fault(RejectReason.MALFORMED, detail);
  }

  /** Like {@link #of}, for checks that return an optional fault. */
  public static Optional<Fault> fault(RejectReason reason, String detail, Object... arguments) {
    return Optional.of(of(reason, detail, arguments));
  }

  public static Optional<Fault> inField(
      String field, RejectReason reason, String detail, Object... arguments) {
    return Optional.of(new Fault(reason, field, String.format(Locale.ROOT, detail, arguments)));
  }

  /** Why an id is not a valid name ({@link LogKeys#nameFault}); empty if it is valid. */
  public static Optional<Fault> ofName(String what, String id) {
    return LogKeys.nameFault(what, id).map(Fault::malformed);
  }

  /** Cuts the text of a fault to 500 characters, because it may quote megabytes of the record. */
  public static String shortened(String detail) {
    return detail.length() <= MAX_DETAIL_CHARS ? detail : detail.substring(0, MAX_DETAIL_CHARS);
  }
}
