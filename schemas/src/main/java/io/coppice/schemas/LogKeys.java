package io.coppice.schemas;

import static io.coppice.common.Preconditions.unless;

import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.regex.Pattern;
import org.apache.commons.codec.digest.MurmurHash2;

/** Keys and partitions of records. Keys are plain text, so every tool shows them. */
public final class LogKeys {

  /** The regular expression for the names of runs, agents and partners. */
  public static final String NAME = "[a-z0-9-]{1,64}";

  /** The rule for names, as error messages state it. */
  public static final String NAME_WORDS = "1 to 64 of a-z, 0-9 and '-'";

  private static final Pattern NAME_PATTERN = Pattern.compile(NAME);

  private LogKeys() {}

  /** Whether an id is {@value #NAME_WORDS}. */
  public static boolean isName(String id) {
    return NAME_PATTERN.matcher(id).matches();
  }

  /**
   * Returns a sentence on why an id is not allowed; empty if it is.
   *
   * @param what begins the sentence, such as "Run id"
   */
  public static Optional<String> nameFault(String what, String id) {
    return unless(isName(id), "%s '%s' is not allowed: use %s.", what, id, NAME_WORDS);
  }

  /**
   * Checks the id of a run, an agent or a partner.
   *
   * @param what begins the message, such as "Run id"
   * @throws IllegalArgumentException unless the id is {@value #NAME_WORDS}
   */
  public static void checkName(String what, String id) {
    Failures.throwIf(nameFault(what, id), IllegalArgumentException::new);
  }

  /** Whether a key is a run's id, or begins with that id and a slash. False for a null key. */
  public static boolean isOfRun(String key, String runId) {
    return key != null
        && key.startsWith(runId)
        && (key.length() == runId.length() || key.charAt(runId.length()) == '/');
  }

  /** Returns the key of a join in the topic {@code agents}: {@code RUN/AGENT}. */
  public static String agent(String runId, String agentId) {
    return runId + "/" + agentId;
  }

  /**
   * Returns the key of a shard in {@code updates}, {@code aggregates} and {@code importance}:
   * {@code RUN/delta/SHARD} or {@code RUN/importance/SHARD}.
   */
  public static String shard(String runId, ShardKind kind, int shard) {
    return runId + (kind == ShardKind.DELTA ? "/delta/" : "/importance/") + shard;
  }

  /**
   * Returns the key of a shard in {@code checkpoints}: {@code RUN/SHARD}. It has no round, so that
   * compaction keeps only the newest checkpoint.
   */
  public static String checkpoint(String runId, int shard) {
    return runId + "/" + shard;
  }

  /** Partition of a topic by shard. Consecutive shards are in consecutive partitions. */
  public static int shardPartition(String runId, int shard, int partitions) {
    // Streams deals tasks out in turn, so the next partition usually avoids the run's coordinator.
    long first = runPartition(runId, partitions) + 1;
    return Math.floorMod(first + shard, partitions);
  }

  /**
   * Returns a run's partition in the topics by run. It equals that of Kafka's default partitioner
   * for the run id as key: MurmurHash2 of its UTF-8, without the sign bit.
   *
   * @param partitions the topic's number of partitions, at least 1
   */
  public static int runPartition(String runId, int partitions) {
    byte[] key = runId.getBytes(StandardCharsets.UTF_8);
    return (MurmurHash2.hash32(key, key.length) & Integer.MAX_VALUE) % partitions;
  }

  /**
   * Checks the name that a user gave to a run, an agent or a partner.
   *
   * @throws UserError if it is not allowed; the message begins with the option
   */
  public static void checkGivenName(String option, String name) {
    Failures.throwIf(nameFault(option, name), UserError::badInput);
  }
}
