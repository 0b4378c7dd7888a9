package io.coppice.schemas;

import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import java.util.List;
import org.apache.kafka.common.errors.SerializationException;

/** A record uses something that a later version of Coppice has added. */
public final class NewerRecordException extends SerializationException {

  private static final int MAX_NAMED = 5;

  private final String unknown;

  /**
   * @param unknown what this version does not know; anybody may have chosen these texts
   */
  public NewerRecordException(List<?> unknown) {
    this(Figures.list(unknown.stream().map("%.80s"::formatted).toList(), MAX_NAMED));
  }

  private NewerRecordException(String unknown) {
    super("for a newer Coppice, because it uses " + PlainText.line(unknown));
    this.unknown = PlainText.line(unknown);
  }

  /** The refusal of the record's run, in one sentence. */
  public String sentence(String runId) {
    return "Run %s needs a newer Coppice, because this version does not know its %s."
        .formatted(runId, unknown);
  }
}
