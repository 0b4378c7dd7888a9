package io.coppice.keeper;

import static java.util.stream.Collectors.toSet;

import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.RunRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * Finds the submissions that a ledger entry names. It reads them only then, and holds at most one
 * poll of others: anybody may write submissions, and they must not fill the keeper's memory.
 */
final class Submissions implements AutoCloseable {

  private static final Duration POLL = Duration.ofMillis(100);

  private final TrainingPlan run;
  private final RunRecords records;
  private final LogReader reader;

  /** The rest of the last poll, which may hold submissions of later rounds. */
  private final Queue<LogReader.Entry> unread = new ArrayDeque<>();

  /**
   * @param since timestamp in milliseconds; older submissions are not needed
   */
  Submissions(TrainingPlan run, LogReader reader, RunRecords records, long since) {
    this.run = run;
    this.records = records;
    this.reader = reader;
    int partition = LogKeys.runPartition(run.id(), reader.partitions(Topic.SUBMISSIONS));
    reader.followSince(
        List.of(Topic.SUBMISSIONS), partition, since - RunDefinition.CLOCK_SLACK_MILLIS);
  }

  /**
   * Reads on until all submissions of the contributors are found, signed with their keys. Call it
   * for one round after the other.
   *
   * @param stopped ends the search
   * @return by digest; incomplete if it was stopped
   */
  Map<ByteBuffer, UpdateSubmitted> of(ContributorsNamed named, BooleanSupplier stopped) {
    Set<ByteBuffer> wanted =
        named.getContributors().stream().map(Contributor::getSubmissionDigest).collect(toSet());
    Map<ByteBuffer, UpdateSubmitted> found = new HashMap<>();
    while (found.size() < wanted.size() && !stopped.getAsBoolean()) {
      if (unread.isEmpty()) {
        reader.poll(POLL).stream()
            .filter(entry -> run.id().equals(entry.key()))
            .forEach(unread::add);
      } else {
        records
            .submission(unread.remove())
            .ifPresent(
                submission -> {
                  ByteBuffer digest = ContentDigest.of(submission);
                  if (wanted.contains(digest) && isSigned(submission)) {
                    found.put(digest, submission);
                  }
                });
      }
    }
    return found;
  }

  /**
   * A digest does not cover the signature, so a forged submission may have that of a genuine one.
   */
  private boolean isSigned(UpdateSubmitted submission) {
    return run.trustedKey(submission.getAgentId())
        .filter(key -> Signatures.isSignedBy(submission, key))
        .isPresent();
  }

  @Override
  public void close() {
    reader.close();
  }
}
