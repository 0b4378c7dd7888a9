package io.coppice.audit.bundle;

import static io.coppice.common.Preconditions.checkArgument;

import io.coppice.schemas.Topic;

/**
 * A file of a bundle, with the records of one partition, as the manifest lists it.
 *
 * @param name such as {@code updates-3.avro}
 * @param records number of records, at least 1
 * @param firstOffset offset of its first record
 * @param lastOffset offset of its last record
 * @param bytes length of the file
 * @param sha256 of the file, in hexadecimal
 */
public record BundleFile(
    String name,
    Topic topic,
    int partition,
    long records,
    long firstOffset,
    long lastOffset,
    long bytes,
    String sha256) {

  /**
   * Checks that the name follows from topic and partition, so that a manifest cannot name files
   * outside the bundle.
   */
  public BundleFile {
    checkArgument(
        name.equals(name(topic, partition)), "%s should be %s", name, name(topic, partition));
    checkArgument(records > 0, "%s has %d records", name, records);
    checkArgument(sha256.matches("[0-9a-f]{64}"), "'%s' is not a SHA-256 digest", sha256);
  }

  static String name(Topic topic, int partition) {
    return topic.suffix() + "-" + partition + ".avro";
  }
}
