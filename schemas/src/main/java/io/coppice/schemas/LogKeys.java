package io.coppice.schemas;

import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.regex.Pattern;
import org.apache.commons.codec.digest.MurmurHash2;

/** Keys and partitions of records. Keys are plain text, so every tool shows them. */
public final class LogKeys {

  /** What names of runs, agents and partners look like. */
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
   * Why an id is not allowed; empty if it is.
   *
   * @param what the id is, such as "Run id"
   */
  public static Optional<String> nameFault(String what, String id) {
    return isName(id)
        ? Optional.empty()
        : Optional.of(what + " '" + id + "' is not allowed: use " + NAME_WORDS + ".");
  }

  /**
   * @throws IllegalArgumentException if an id is not allowed
   */
  public static void checkName(String what, String id) {
    Failures.throwIf(nameFault(what, id), IllegalArgumentException::new);
  }

  /** Whether a key belongs to a run: it is the run id, maybe followed by a slash and more. */
  public static boolean isOfRun(String key, String runId) {
    return key != null
        && key.startsWith(runId)
        && (key.length() == runId.length() || key.charAt(runId.length()) == '/');
  }

  /** Key in {@code agents}. */
  public static String agent(String runId, String agentId) {
    return runId + "/" + agentId;
  }

  /** Key in {@code updates} and {@code aggregates}. */
  public static String shard(String runId, ShardKind kind, int shard) {
    return runId + (kind == ShardKind.DELTA ? "/delta/" : "/importance/") + shard;
  }

  /** Key in {@code checkpoints}. */
  public static String checkpoint(String runId, int shard) {
    return runId + "/" + shard;
  }

  /**
   * Partition of a topic by shard. Consecutive shards are in consecutive partitions.
   *
   * @param isSpread {@link TrainingRun#getSpread}
   */
  public static int shardPartition(String runId, boolean isSpread, int shard, int partitions) {
    // Streams deals tasks out in turn, so the next partition usually avoids the run's coordinator.
    long first = isSpread ? runPartition(runId, partitions) + 1 : 0;
    return Math.floorMod(first + shard, partitions);
  }

  /** Partition of a topic by run: Kafka's default for the run id as key. */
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
