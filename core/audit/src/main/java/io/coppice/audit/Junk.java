package io.coppice.audit;

import io.coppice.protocol.log.LogPosition;
import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.RecordSerde;
import io.coppice.schemas.Topic;
import java.util.ArrayList;
import java.util.List;

/**
 * Collects junk: records that no reader can decode, whatever schemas it knows. A finished run
 * tolerates junk after the last record that it needs in a partition.
 */
/*
 * Only the bytes decide. The operator controls the registry, and the author of a bundle writes the
 * text of LogRecord.fault, so either could make a real record look undecodable.
 */
final class Junk {

  private final List<LogPosition> found = new ArrayList<>();

  /**
   * Whether a record is junk. A tombstone is not, and neither is a record with the key of a
   * checkpoint's shard, because compaction would delete a real record in their favour.
   */
  static boolean is(LogRecord record) {
    return record.raw() != null
        && !RecordSerde.namesSchema(record.raw())
        && !(record.topic() == Topic.CHECKPOINTS && record.key().matches("[^/]+/\\d+"));
  }

  /** Notes a record if it is junk, and returns whether it is. */
  boolean take(LogRecord record) {
    return is(record)
        && found.add(new LogPosition(record.topic(), record.partition(), record.offset()));
  }

  List<LogPosition> positions() {
    return List.copyOf(found);
  }

  /**
   * Checks that an unfinished run has no junk, because the run may need further records.
   *
   * @throws Violation at the first junk
   */
  void checkNone() {
    if (!found.isEmpty()) {
      LogPosition first = found.getFirst();
      throw Violation.gone(
          first.topic(),
          first.partition(),
          first.offset(),
          "The record is junk, and the run is not finished.");
    }
  }
}
