package io.coppice.aggregator.task;

import io.coppice.aggregator.observe.Telemetry;
import io.coppice.aggregator.records.InputRecords;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.TopicCatalogue.Sizing;
import java.util.function.Supplier;

/**
 * What all tasks of an aggregator instance need.
 *
 * @param prefix start of all topic names
 * @param sizing the topics' actual partitions and record size
 * @param histories creates a reader for one thread
 */
public record TaskSetup(
    String prefix,
    LogSerdes serdes,
    Sizing sizing,
    Supplier<? extends History> histories,
    Pacing pacing,
    Telemetry telemetry) {

  /** The size of the largest value that fits into a topic together with a key and an envelope. */
  public int maxValueBytes() {
    return sizing.recordBytes() - InputRecords.ENVELOPE_BYTES;
  }
}
