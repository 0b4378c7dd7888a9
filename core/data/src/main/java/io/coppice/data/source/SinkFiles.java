package io.coppice.data.source;

import io.coppice.data.DataFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Finds the files that Kafka's sink connectors and Spark write. Together they are one table. */
final class SinkFiles {

  /**
   * Files without rows: temporary files, markers such as {@code _SUCCESS}, and Kafka's keys and
   * headers.
   */
  private static final String NO_ROWS = "(?s)[_+].*|.*[._]tmp(\\..*)?|.*\\.(keys|headers)\\..*";

  /**
   * File names of sink connectors ({@code topic+partition+offset}) and of Spark ({@code part-N}).
   */
  private static final String WRITTEN = "(?s).*\\+\\d+\\+\\d+\\..*|part-\\d+.*";

  private SinkFiles() {}

  static boolean hasNoRows(Path entry) {
    return entry.getFileName().toString().matches(NO_ROWS);
  }

  /** The files that an entry of a directory adds to the table; none if no connector wrote it. */
  static List<Path> at(Path entry) {
    return below(entry, false).toList();
  }

  private static Stream<Path> below(Path entry, boolean isInPartition) {
    String name = entry.getFileName().toString();
    if (hasNoRows(entry)) {
      return Stream.empty();
    }
    if (Files.isDirectory(entry)) {
      boolean isPartition = name.matches("[\\w.-]+=.*");
      return isPartition || name.matches("[\\d-]+|train|test")
          ? DataFiles.children(entry).stream().flatMap(child -> below(child, isPartition))
          : Stream.empty();
    }
    String ending = Formats.ending(entry);
    boolean hasRows =
        ending.equals("avro")
            || (ending.matches("json|jsonl|ndjson") && name.matches(WRITTEN))
            || (isInPartition && Formats.isTable(entry));
    return hasRows ? Stream.of(entry) : Stream.empty();
  }
}
