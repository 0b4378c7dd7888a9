package io.coppice.serving;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.Figures;
import io.coppice.common.WholeFile;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.HeapGuard;
import io.coppice.common.user.UserError;
import io.coppice.data.table.prediction.TextRecords;
import io.coppice.partner.Export;
import io.coppice.schemas.SchemaRegistry.RegistryException;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.ListOffsetsResult.ListOffsetsResultInfo;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

/**
 * Writes the committed rows of a topic into a file of JSON lines. It always reads from the
 * beginning, because tombstones expire, and an incremental reader could miss an erasure. The file's
 * time of modification is that of the newest record.
 */
public record TopicSnapshot(OwnTopic topic, Rows rows, Path file) implements Export {

  /** What the keys of a topic mean. A wrong guess would train on outdated rows, or lose rows. */
  public enum Rows {
    /** Each key identifies a row, and its last record counts. */
    latest,
    /**
     * Each record is a row. Its key only names a source, such as the machine that a reading comes
     * from.
     */
    all
  }

  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration MAX_SILENCE = Duration.ofSeconds(30);

  @Override
  public Outcome renew(Consumer<Diagnostic> say) throws InterruptedException {
    int partitions;
    try {
      partitions = topic.describe().partitions();
    } catch (UserError failure) {
      // The previous snapshot is not deleted, because the topic's name may just be mistyped.
      boolean isGone = Failures.root(failure) instanceof UnknownTopicOrPartitionException;
      return new Outcome(Optional.of(failure), isGone);
    }
    TopicRows found = new TopicRows(topic, rows, partitions);
    try {
      long records = read(found, partitions, say);
      List<byte[]> table = found.table();
      write(table, found.newest());
      found.warnings().forEach(say);
      say.accept(
          Diagnostic.info(
              "Wrote %s to %s, from %s of %s with %s.",
              Figures.count(table.size(), "row"),
              file,
              Figures.count(records, "record"),
              topic.name(),
              Figures.count(found.deletedKeys(), "deleted key")));
      return new Outcome(Optional.empty(), false);
    } catch (UserError failure) {
      boolean isOutage =
          failure.mayCome()
              || failure.getCause() instanceof KafkaException
              || failure.getCause() instanceof ExecutionException
              || failure.getCause() instanceof RegistryException;
      boolean isOutdated = !isOutage || hasRow(found::mayHaveErased);
      if (isOutdated && Files.exists(file)) {
        discard(say);
      }
      return new Outcome(Optional.of(failure), isOutdated);
    }
  }

  /** Reads up to the offsets at which the partitions end now, and returns the count of records. */
  private long read(TopicRows found, int count, Consumer<Diagnostic> say)
      throws InterruptedException {
    List<TopicPartition> partitions =
        IntStream.range(0, count)
            .mapToObj(number -> new TopicPartition(topic.name(), number))
            .toList();
    Map<TopicPartition, ListOffsetsResultInfo> written = topic.ends(partitions);
    try (KafkaConsumer<byte[], byte[]> consumer = topic.newReader(Map.of())) {
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      Map<TopicPartition, Long> ends = consumer.endOffsets(partitions, MAX_SILENCE);
      long left = left(consumer, ends);
      say.accept(
          Diagnostic.info("Reading %s of %s ...", Figures.count(left, "offset"), topic.name()));
      checkRetention(
          partitions.stream().anyMatch(partition -> consumer.position(partition) > 0), say);
      long records = 0;
      // Compaction and transactions leave holes, so the last offset may have no record.
      for (long heardAt = System.nanoTime(); left > 0; ) {
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(POLL)) {
          if (record.offset() < ends.get(new TopicPartition(topic.name(), record.partition()))) {
            found.add(record);
            records++;
          }
        }
        HeapGuard.check("The topic " + topic.name(), 0);
        long before = left;
        left = left(consumer, ends);
        if (left < before) {
          heardAt = System.nanoTime();
        } else if (System.nanoTime() - heardAt > MAX_SILENCE.toNanos()) {
          throw new TimeoutException("The brokers have stopped answering.");
        }
      }
      checkTransactions(written, consumer.endOffsets(partitions, MAX_SILENCE), say);
      return records;
    } catch (RegistryException | DataFormatException e) {
      throw UserError.failed(e, "%s", UserError.sentence(e));
    } catch (KafkaException e) {
      throw topic.refusal(e);
    }
  }

  private static long left(KafkaConsumer<?, ?> consumer, Map<TopicPartition, Long> ends) {
    return ends.keySet().stream()
        .mapToLong(
            partition ->
                Math.max(0, ends.get(partition) - consumer.position(partition, MAX_SILENCE)))
        .sum();
  }

  /**
   * Warns about open transactions that hide records. It counts only those that outlast the reading,
   * because a busy writer always has one open.
   */
  private void checkTransactions(
      Map<TopicPartition, ListOffsetsResultInfo> writtenBefore,
      Map<TopicPartition, Long> stableNow,
      Consumer<Diagnostic> say) {
    long heldBack =
        stableNow.entrySet().stream()
            .mapToLong(
                end -> Math.max(0, writtenBefore.get(end.getKey()).offset() - end.getValue()))
            .sum();
    if (heldBack > 0) {
      say.accept(
          Diagnostic.warning(
              "open-transaction",
              "An open transaction holds back %s of %s, so the snapshot may lack the newest rows"
                  + " and erasures.",
              Figures.count(heldBack, "offset"),
              topic.name()));
    }
  }

  private void checkRetention(boolean startsLate, Consumer<Diagnostic> say)
      throws InterruptedException {
    String policy = topic.cleanupPolicy();
    if (rows == Rows.latest && startsLate && !policy.equals("compact")) {
      say.accept(
          Diagnostic.warning(
              "rows-expired",
              "Retention has removed the oldest records of %s, so rows may be missing. A topic that"
                  + " holds a table needs cleanup.policy=compact.",
              topic.name()));
    } else if (rows == Rows.all && policy.contains("compact")) {
      say.accept(
          Diagnostic.warning(
              "outdated-rows",
              "%s is compacted, so its keys seem to be rows, and --rows all also keeps outdated"
                  + " ones. Use --rows latest.",
              topic.name()));
    }
  }

  private void write(List<byte[]> table, Instant newest) {
    try {
      WholeFile.writeSecret(
          file,
          part -> {
            try (OutputStream out = new BufferedOutputStream(Files.newOutputStream(part))) {
              for (byte[] row : table) {
                out.write(row);
                out.write('\n');
              }
            }
            Files.setLastModifiedTime(part, FileTime.from(newest));
          });
    } catch (IOException e) {
      throw UserError.failed(e, "The snapshot cannot be written to %s: %s.", file, e.getMessage());
    }
  }

  /** Whether any row of the previous snapshot matches. */
  private boolean hasRow(Predicate<Map<String, Object>> isWanted) {
    try (Stream<String> lines = Files.lines(file, ISO_8859_1)) {
      return lines
          .filter(line -> !line.isBlank())
          .map(line -> TextRecords.json(line.getBytes(ISO_8859_1)))
          .anyMatch(isWanted);
    } catch (IOException | DataFormatException _) {
      return false; // nobody could train on an unreadable snapshot
    }
  }

  /**
   * Deletes the previous snapshot. Otherwise a later process would train on it, although it may
   * hold erased rows.
   */
  private void discard(Consumer<Diagnostic> say) {
    try {
      WholeFile.delete(file);
      say.accept(
          Diagnostic.info(
              "Deleted the previous snapshot %s, because it may hold erased rows.", file));
    } catch (IOException _) {
      say.accept(
          Diagnostic.warning(
              "erased-rows-remain",
              "%s cannot be deleted, and may hold erased rows. It must not be used for training.",
              file));
    }
  }
}
