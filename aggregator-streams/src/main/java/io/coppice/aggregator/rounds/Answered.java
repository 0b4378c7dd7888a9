package io.coppice.aggregator.rounds;

import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.ledger.ModelRules;
import io.coppice.protocol.ledger.RunState;
import io.coppice.schemas.AgentJoined;
import io.coppice.schemas.AggregateDigests;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RunAction;
import io.coppice.schemas.RunCommand;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.StopCause;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import org.apache.avro.specific.SpecificRecord;

/**
 * Tells which inputs of a run its ledger has already answered, so that a rebuild handles only the
 * others. It first reads the whole ledger twice, and then each input in the order of its topic.
 */
final class Answered {

  private record Command(
      RunAction action, StopCause cause, String agentId, String reason, String issuer) {}

  /**
   * Identifies a judged submission. It needs {@code isForged}, because digests do not cover
   * signatures, so a forged copy has the original's digest.
   */
  private record Verdict(ByteBuffer submission, boolean isForged) {}

  private final RunState state;

  /** The timestamp of each agent's or keeper's last accepted join. */
  private final Map<String, Instant> joins = new HashMap<>();

  private final Queue<Command> commands = new ArrayDeque<>();

  /**
   * How many copies of each rejected submission the ledger has judged. Each copy gets its own
   * verdict.
   */
  private final Map<Verdict, Integer> verdicts = new HashMap<>();

  /** The submissions in the last sum. Everything before the last of them is answered. */
  private final Set<ByteBuffer> lastSummands = new HashSet<>();

  /** The submissions that keepers are asked to unblind in the open round. */
  private final Set<ByteBuffer> named = new HashSet<>();

  /** The submissions of these rounds need no verdict. */
  private final Set<Integer> droppedRounds = new HashSet<>();

  Answered(RunState state) {
    this.state = state;
  }

  /** Notes which inputs an event answers, in the first pass over the ledger. */
  void take(LedgerEvent event) {
    switch (event) {
      case LedgerEvent.Joined(var e) -> joins.put(e.getAgentId(), e.getAcceptedAt());
      case LedgerEvent.KeeperJoined(var e) -> joins.put(e.getKeeper(), e.getAcceptedAt());
      case LedgerEvent.Rejected(var e) -> {
        boolean isForged = e.getReason() == RejectReason.BAD_SIGNATURE;
        verdicts.merge(new Verdict(e.getSubmissionDigest(), isForged), 1, Integer::sum);
      }
      case LedgerEvent.Named(var e) -> named.addAll(digests(e.getContributors()));
      case LedgerEvent.Closed(var e) -> {
        named.clear();
        if (e.getDropped() == null) {
          lastSummands.clear();
          lastSummands.addAll(digests(ModelRules.summands(e)));
        } else {
          droppedRounds.add(e.getRound());
        }
      }
      case LedgerEvent.Stopped(var e) -> {
        RunAction action = e.getFinishes() ? RunAction.FINISH : RunAction.STOP;
        commands.add(new Command(action, e.getCause(), "", e.getReason(), e.getIssuer()));
      }
      case LedgerEvent.Resumed(var e) ->
          commands.add(
              new Command(RunAction.RESUME, StopCause.OPERATOR, "", e.getReason(), e.getIssuer()));
      case LedgerEvent.Excluded(var e) -> {
        RunAction action = e.getReadmitted() ? RunAction.READMIT : RunAction.EXCLUDE;
        commands.add(
            new Command(action, StopCause.OPERATOR, e.getAgentId(), e.getReason(), e.getIssuer()));
      }
      case LedgerEvent.Accepted _, LedgerEvent.Opened _, LedgerEvent.Finished _ -> {}
    }
  }

  /**
   * Counts the summed updates that also have a rejection, in the second pass over the ledger. If a
   * counted update was sent again and rejected as late, two records with its digest are answered.
   * Counting all updates in the first pass would take too much memory.
   */
  void takeAgain(LedgerEvent event) {
    if (event instanceof LedgerEvent.Closed(var closed)) {
      for (ByteBuffer summand : digests(ModelRules.summands(closed))) {
        verdicts.computeIfPresent(new Verdict(summand, false), (_, count) -> count + 1);
      }
    }
  }

  private static List<ByteBuffer> digests(List<Contributor> contributors) {
    return contributors.stream().map(Contributor::getSubmissionDigest).toList();
  }

  /**
   * Whether the next record of its topic needs no further answer.
   *
   * @param timestamp of the record, in milliseconds since the epoch
   */
  boolean covers(SpecificRecord input, long timestamp) {
    return switch (input) {
      case AgentJoined joined ->
          timestamp <= joins.getOrDefault(joined.getAgentId(), Instant.EPOCH).toEpochMilli();
      case AggregateDigests digests -> digests.getRound() < state.lastClosedRound();
      case RunCommand command -> covers(command);
      case UpdateSubmitted submission -> covers(submission);
      default -> false;
    };
  }

  /**
   * Whether a command is no later than the last one that the ledger shows. All such commands were
   * carried out or refused.
   */
  private boolean covers(RunCommand c) {
    boolean isOld = !commands.isEmpty();
    if (new Command(c.getAction(), c.getCause(), c.getAgentId(), c.getReason(), c.getIssuer())
        .equals(commands.peek())) {
      commands.remove();
    }
    return isOld;
  }

  private boolean covers(UpdateSubmitted submission) {
    ByteBuffer digest = ContentDigest.of(submission);
    Verdict forged = new Verdict(digest, true);
    if (droppedRounds.contains(submission.getRound())
        || (verdicts.containsKey(forged) && !isSigned(submission) && use(forged))) {
      return true;
    }
    boolean isOld = !lastSummands.isEmpty();
    lastSummands.remove(digest);
    return use(new Verdict(digest, false)) || isOld || named.remove(digest);
  }

  private boolean isSigned(UpdateSubmitted submission) {
    return state
        .sender(submission.getAgentId())
        .filter(sender -> Signatures.isSignedBy(submission, sender.getPublicKey()))
        .isPresent();
  }

  private boolean use(Verdict verdict) {
    boolean isThere = verdicts.containsKey(verdict);
    verdicts.computeIfPresent(verdict, (_, count) -> count == 1 ? null : count - 1);
    return isThere;
  }
}
