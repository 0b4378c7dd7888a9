package io.coppice.console.tail;

import static io.coppice.console.tail.SampleRecords.RUN;
import static io.coppice.console.tail.SampleRecords.digest;
import static io.coppice.console.tail.SampleRecords.found;
import static io.coppice.console.tail.SampleRecords.ledger;
import static io.coppice.console.tail.SampleRecords.tombstone;
import static io.coppice.console.tail.SampleRecords.unreadable;
import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.Tick;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateRejected;
import java.util.List;
import org.junit.jupiter.api.Test;

class TextFormatTest {

  private static final LogRecord TICK = found(Topic.TICKS, RUN, new Tick(RUN, 5));

  @Test
  void lineHasTimePlaceKeyNameAndContent() {
    assertThat(new TextFormat(List.of(Topic.TICKS)).line(TICK).toString())
        .isEqualTo(
            "2026-03-01T10:20:30.456Z  internal.ticks-0@7     demo  Tick             round 5");
  }

  @Test
  void columnsFitTheWidestEntrySoFar() {
    TextFormat format = new TextFormat(List.of(Topic.AGENTS));
    String narrow = format.line(tombstone()).toString();
    String wide = format.line(TICK).toString();
    String narrowAgain = format.line(tombstone()).toString();
    assertThat(narrow)
        .isEqualTo(
            "2026-03-01T10:20:30.456Z  agents-0@7     demo/agent-1  Tombstone        no value:"
                + " deletes the earlier record with this key");
    assertThat(narrowAgain.indexOf("Tombstone"))
        .isEqualTo(wide.indexOf("Tick"))
        .isGreaterThan(narrow.indexOf("Tombstone"));
  }

  @Test
  void showsSizeAndReasonOfUnreadableRecords() {
    assertThat(new TextFormat(List.of()).line(unreadable()).toString())
        .isEqualTo(
            "2026-03-01T10:20:30.456Z  updates-3@7  demo/delta/3  Unreadable       1,234 bytes, not in Confluent's\\u000awire format");
  }

  @Test
  void rejectionsAreRed() {
    LogRecord rejected =
        found(
            Topic.ROUNDS,
            RUN,
            ledger(
                UpdateRejected.newBuilder()
                    .setRound(5)
                    .setAgentId("agent-1")
                    .setSubmissionDigest(digest(1))
                    .setReason(RejectReason.LATE)
                    .setDetail("Late.")
                    .build()));
    assertThat(new TextFormat(List.of()).line(rejected).toAnsi())
        .contains("\u001b[31", "UpdateRejected")
        .endsWith("submission digest 01010101, reason LATE, detail Late.");
    assertThat(new TextFormat(List.of()).line(TICK).toAnsi())
        .contains("\u001b[")
        .doesNotContain("[31");
  }
}
