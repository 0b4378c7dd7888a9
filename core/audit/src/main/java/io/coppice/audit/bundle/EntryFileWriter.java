package io.coppice.audit.bundle;

import io.coppice.protocol.log.LogRecord;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Topic;
import java.io.BufferedOutputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Optional;
import org.apache.avro.file.DataFileWriter;
import org.apache.avro.generic.IndexedRecord;
import org.apache.avro.specific.SpecificDatumWriter;

/**
 * Writes the file of one partition, if the partition has records. Even the marker between blocks is
 * not random, so the same records always give the same bytes.
 */
final class EntryFileWriter implements AutoCloseable {

  private static final int SYNC_BYTES = 16;
  private static final int BUFFER_BYTES = 1 << 16;

  private final String runId;
  private final Topic topic;
  private final int partition;
  private final Path path;
  private final MessageDigest sha256 = ContentDigest.newSha256();
  private FileOutputStream file;
  private DataFileWriter<IndexedRecord> entries;
  private long records;
  private long first;
  private long last;

  EntryFileWriter(Path directory, String runId, Topic topic, int partition) {
    this.runId = runId;
    this.topic = topic;
    this.partition = partition;
    this.path = directory.resolve(BundleFile.name(topic, partition));
  }

  private void open(long offset) throws IOException {
    first = offset;
    file = new FileOutputStream(path.toFile());
    OutputStream out = new DigestOutputStream(new BufferedOutputStream(file, BUFFER_BYTES), sha256);
    entries = new DataFileWriter<>(new SpecificDatumWriter<IndexedRecord>(EntrySchema.of(topic)));
    byte[] name = (runId + "/" + path.getFileName()).getBytes(StandardCharsets.UTF_8);
    byte[] marker = Arrays.copyOf(ContentDigest.newSha256().digest(name), SYNC_BYTES);
    entries.create(EntrySchema.of(topic), out, marker);
  }

  /**
   * Adds a record.
   *
   * @throws IOException if it cannot be written, or is too large for a bundle
   */
  void append(LogRecord log) throws IOException {
    if (log.bytes() > ContainerReader.MAX_BLOCK_BYTES / 2) {
      throw new IOException(
          String.format(
              "%s has %d bytes; a bundle takes records of at most %d",
              log.position(), log.bytes(), ContainerReader.MAX_BLOCK_BYTES / 2));
    }
    if (file == null) {
      open(log.offset());
    }
    entries.append(EntrySchema.toEntry(log));
    last = log.offset();
    records++;
  }

  /** Writes the last block and closes the file. */
  Optional<BundleFile> finish() throws IOException {
    if (file == null) {
      return Optional.empty();
    }
    entries.flush();
    file.getFD().sync();
    close();
    return Optional.of(
        new BundleFile(
            path.getFileName().toString(),
            topic,
            partition,
            records,
            first,
            last,
            Files.size(path),
            HexFormat.of().formatHex(sha256.digest())));
  }

  @Override
  public void close() throws IOException {
    if (entries != null) {
      entries.close();
    }
  }
}
