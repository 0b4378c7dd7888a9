package io.coppice.audit;

import io.coppice.audit.ClosedRound.Rejection;
import io.coppice.protocol.Fault;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.ledger.Admission;
import io.coppice.protocol.ledger.Agent;
import io.coppice.protocol.ledger.ModelRules;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Basis;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.Digests;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Finds and checks the submissions that the ledger names. The coordinator judges submissions in
 * order. So when a round closes, each one up to the last contributor's must have a verdict.
 */
final class SubmissionVerifier implements AutoCloseable {

  private final TrainingPlan run;
  private final PeekingCursor records;

  /** Submissions without a verdict so far, by offset. */
  private final TreeMap<Long, Submission> waiting = new TreeMap<>();

  /** Digests that the ledger has named since the previous round. */
  private final Set<ByteBuffer> claimed = new HashSet<>();

  /** Rounds whose admitted updates have no verdict, because their sum was given up. */
  private final Set<Integer> dropped = new HashSet<>();

  /** The rejections that were matched with an {@linkplain #isEarly early} submission. */
  private final List<EarlyMatch> rejectedEarly = new ArrayList<>();

  /** When the first round opened, in milliseconds; 0 until a round has closed. */
  private long firstOpenedAt;

  /**
   * @param fits whether the rejection would also fit another submission
   */
  private record EarlyMatch(Submission early, Predicate<Submission> fits) {}

  private record Submission(LogRecord record, UpdateSubmitted value, ByteBuffer digest) {}

  SubmissionVerifier(EvidenceSource source, TrainingPlan run) {
    this.run = run;
    this.records = PeekingCursor.ofRun(source, run, Topic.SUBMISSIONS);
  }

  /**
   * Verifies what the ledger says about submissions up to a closed round.
   *
   * @param admission the rules for the round's submissions
   * @return the submissions of contributors and keepers, by sender
   * @throws Violation at the first contradiction
   */
  Map<String, UpdateSubmitted> verify(ClosedRound round, Admission admission) {
    firstOpenedAt = round.firstOpenedAt();
    claimed.clear();
    List<Contributor> summands = ModelRules.summands(round.closed());
    summands.forEach(summand -> claimed.add(summand.getSubmissionDigest()));
    verify(round.rejections(), round.agents(), limit(round));
    Map<String, UpdateSubmitted> contributed = new HashMap<>();
    long last = -1;
    int contributors = round.closed().getContributors().size();
    for (int i = 0; i < summands.size(); i++) {
      String field =
          i < contributors ? "contributors[" + i + "]" : "unblindings[" + (i - contributors) + "]";
      Submission submission = verify(round, summands.get(i), field, admission);
      contributed.put(submission.value().getAgentId(), submission.value());
      last = Math.max(last, submission.record().offset());
    }
    if (round.closed().getDropped() != null) {
      dropped.add(round.round());
    }
    waiting.headMap(last).values().removeIf(this::isDropped);
    checkNobodyWasPassedOver(round, last);
    return contributed;
  }

  /** Verifies the rejections after the last closed round. */
  void verifyTrailing(List<Rejection> rejections, Map<String, Agent> agents) {
    claimed.clear();
    verify(rejections, agents, Long.MAX_VALUE);
  }

  /** Reads to the end and counts the submissions without a verdict in the ledger. */
  int countWithoutVerdict() {
    while (records.peek().isPresent()) {
      read();
    }
    waiting.values().removeIf(submission -> isDropped(submission) || isEarly(submission));
    return waiting.size();
  }

  /**
   * Whether a submission was written before the first round opened. The coordinator may have
   * ignored it, because the run was still unknown.
   */
  private boolean isEarly(Submission submission) {
    return submission.record().timestamp() < firstOpenedAt;
  }

  private boolean isDropped(Submission submission) {
    return dropped.contains(submission.value().getRound());
  }

  private void verify(List<Rejection> rejections, Map<String, Agent> agents, long until) {
    rejections.forEach(rejection -> claimed.add(rejection.rejected().getSubmissionDigest()));
    for (Rejection rejection : rejections) {
      verify(rejection, agents.get(rejection.rejected().getAgentId()), until);
    }
  }

  private void verify(Rejection rejection, Agent agent, long until) {
    UpdateRejected rejected = rejection.rejected();
    Submission submission = taken(rejected, agent, until).orElse(null);
    if (submission == null) {
      checkNotReplaced(
          rejected.getAgentId(), rejected.getRound(), rejected.getSubmissionDigest(), agent);
      throw Violation.at(
          rejection.record(),
          "submissionDigest",
          "The log does not have the rejected submission of agent %s.",
          rejected.getAgentId());
    }
    if (isEarly(submission)) {
      rejectedEarly.add(
          new EarlyMatch(
              submission,
              other -> other.digest().equals(submission.digest()) && fits(rejected, agent, other)));
    }
    if (submission.value().getRound() != rejected.getRound()
        || !submission.value().getAgentId().equals(rejected.getAgentId())) {
      throw Violation.at(
          rejection.record(),
          "agentId",
          "The submission at " + submission.record().position() + " has another agent or round.");
    }
    if (rejected.getReason() == RejectReason.BAD_SIGNATURE
        && agent != null
        && isSigned(submission.value(), agent)) {
      throw Violation.at(
          rejection.record(),
          "reason",
          "The submission at " + submission.record().position() + " has a valid signature.");
    }
  }

  private Submission verify(
      ClosedRound round, Contributor contributor, String field, Admission admission) {
    String agentId = contributor.getAgentId();
    ByteBuffer digest = contributor.getSubmissionDigest();
    Agent agent = round.agents().get(agentId);
    Optional<Submission> signed = take(digest, limit(round), s -> isSigned(s.value(), agent));
    Submission submission = signed.or(() -> take(digest, limit(round), any -> true)).orElse(null);
    if (submission == null) {
      checkNotReplaced(agentId, round.round(), digest, agent);
      throw round.violation(
          field + ".submissionDigest",
          "The log does not have this submission of agent %s.",
          agentId);
    }
    UpdateSubmitted value = submission.value();
    if (!value.getAgentId().equals(agentId) || value.getRound() != round.round()) {
      throw round.violation(
          field + ".submissionDigest",
          "The submission at %s is of agent %s and round %d.",
          submission.record().position(),
          value.getAgentId(),
          value.getRound());
    }
    if (value.getWeight() != contributor.getWeight()) {
      throw round.violation(
          field + ".weight",
          "The weight is %d, but the agent submitted %d (%s).",
          contributor.getWeight(),
          value.getWeight(),
          submission.record().position());
    }
    if (signed.isEmpty()) {
      throw Violation.at(
          submission.record(),
          "signature",
          "The update was counted, but agent " + value.getAgentId() + " did not sign it.");
    }
    boolean unblinds = run.keepers().contains(value.getAgentId());
    if (unblinds && !value.getUnblinds().equals(round.named())) {
      throw Violation.at(
          submission.record(), "unblinds", "It must be the digest of the list of contributors.");
    }
    Optional<Fault> fault = admission.statement(value, agent.getMaxWeight());
    if (fault.isPresent()) {
      throw round.violation(
          field,
          "The submission at %s should have been rejected: %s",
          submission.record().position(),
          fault.get().detail());
    }
    if (!unblinds) {
      checkBasis(round.closed(), submission, admission);
    }
    return submission;
  }

  /**
   * Checks that a submission's basis, the signed statement of what the agent trained from, matches
   * the log.
   */
  private static void checkBasis(RoundClosed closed, Submission submission, Admission admission) {
    Basis basis = submission.value().getBasis();
    String agentId = submission.value().getAgentId();
    Optional<Fault> other = admission.start(basis, closed.getPreviousDigest());
    if (other.isPresent()) {
      throw Violation.at(
          submission.record(),
          "basis",
          "Agent %s did not train from this log: %s",
          agentId,
          other.get().detail());
    }
    ByteBuffer deltas = closed.getDeltasDigest();
    boolean isBlinded = submission.value().getBlinding() != null; // then it signs the whole model
    if (!isBlinded && basis.getDeltas().hasRemaining() && !basis.getDeltas().equals(deltas)) {
      throw Violation.at(
          submission.record(),
          "basis.deltas",
          "Agent %s read another aggregate of round %d.",
          agentId,
          closed.getRound() - 1);
    }
  }

  private static boolean isSigned(UpdateSubmitted submission, Agent agent) {
    return Signatures.isSignedBy(submission, agent.getPublicKey());
  }

  /** The time after which submissions cannot belong to the round. */
  private static long limit(ClosedRound round) {
    return round.record().timestamp() + RunDefinition.CLOCK_SLACK_MILLIS;
  }

  /**
   * Takes the submission that a rejection names, preferring one whose signature fits the rejection.
   * Digests do not cover signatures, so a forged and a genuine submission may share a digest.
   */
  private Optional<Submission> taken(UpdateRejected rejected, Agent agent, long until) {
    ByteBuffer digest = rejected.getSubmissionDigest();
    return take(digest, until, s -> fits(rejected, agent, s))
        .or(() -> take(digest, until, any -> true));
  }

  /** Whether a submission is signed as its rejection implies. */
  private static boolean fits(UpdateRejected rejected, Agent agent, Submission submission) {
    // A sender that has not joined yet has no key, so its signature was not checked.
    return agent == null
        || rejected.getReason() == RejectReason.NOT_A_PARTICIPANT
        || isSigned(submission.value(), agent)
            != (rejected.getReason() == RejectReason.BAD_SIGNATURE);
  }

  /** Takes the submission with a digest. Reads on if necessary, but not beyond a time. */
  private Optional<Submission> take(ByteBuffer digest, long until, Predicate<Submission> wanted) {
    Predicate<Submission> isMeant =
        submission -> submission.digest().equals(digest) && wanted.test(submission);
    for (Iterator<Submission> found = waiting.values().iterator(); found.hasNext(); ) {
      Submission submission = found.next();
      if (isMeant.test(submission)) {
        found.remove();
        return Optional.of(submission);
      }
    }
    while (records.peek().filter(record -> record.timestamp() <= until).isPresent()) {
      Optional<Submission> read = read();
      if (read.filter(isMeant).isPresent()) {
        waiting.remove(read.get().record().offset());
        return read;
      }
    }
    return Optional.empty();
  }

  /**
   * Reads the next submission into {@link #waiting}. Returns empty for an unreadable or misplaced
   * record, which anybody may write and which gets no verdict.
   */
  private Optional<Submission> read() {
    LogRecord record = records.next().orElseThrow();
    if (!(record.value() instanceof UpdateSubmitted value)
        || !value.getRunId().equals(run.id())
        || !run.id().equals(record.key())
        || !LogKeys.isName(value.getAgentId())) {
      return Optional.empty();
    }
    Submission submission = new Submission(record, value, ContentDigest.of(value));
    waiting.put(record.offset(), submission);
    return Optional.of(submission);
  }

  /**
   * Explains why a submission was not found: another one may be in its place.
   *
   * @throws Violation if there is such a submission
   */
  private void checkNotReplaced(String agentId, int round, ByteBuffer digest, Agent agent) {
    List<Submission> candidates =
        waiting.values().stream()
            .filter(s -> s.value().getAgentId().equals(agentId) && !claimed.contains(s.digest()))
            .toList();
    for (Submission candidate : candidates) {
      if (candidate.value().getRound() == round) {
        boolean signed = agent != null && isSigned(candidate.value(), agent);
        throw Violation.at(
            candidate.record(),
            signed ? "" : "signature",
            "This is not what agent %s submitted for round %d; the ledger has digest %s..., this"
                + " has %s...%s",
            agentId,
            round,
            Digests.brief(digest),
            Digests.brief(candidate.digest()),
            signed ? "." : ", and the signature is wrong.");
      }
    }
    for (Submission candidate : candidates) {
      if (candidate.value().getRound() < round) {
        throw replayed(candidate);
      }
    }
  }

  private void checkNobodyWasPassedOver(ClosedRound round, long last) {
    rejectedEarly.removeIf(match -> passRejectionToCopy(match, last));
    for (Submission submission : waiting.headMap(last).values()) {
      if (isEarly(submission)) {
        continue;
      }
      if (submission.value().getRound() != round.round()) {
        throw replayed(submission);
      }
      throw round.violation(
          "contributors",
          "Agent %s had submitted (%s), but was neither counted nor rejected.",
          submission.value().getAgentId(),
          submission.record().position());
    }
  }

  /**
   * Moves a rejection from an early submission to a later copy that has no verdict. The coordinator
   * must have ignored the early one and rejected the copy. Returns whether there is such a copy.
   */
  private boolean passRejectionToCopy(EarlyMatch match, long last) {
    Optional<Submission> copy =
        waiting.headMap(last).values().stream()
            .filter(other -> !isEarly(other) && match.fits.test(other))
            .findFirst();
    if (copy.isPresent()) {
      waiting.remove(copy.get().record().offset());
      waiting.put(match.early.record().offset(), match.early);
    }
    return copy.isPresent();
  }

  private static Violation replayed(Submission submission) {
    return Violation.at(
        submission.record(),
        "round",
        "The ledger has no verdict on this submission of agent %s for round %d.",
        submission.value().getAgentId(),
        submission.value().getRound());
  }

  @Override
  public void close() {
    records.close();
  }
}
