package io.coppice.audit.explain;

import io.coppice.audit.explain.Explanation.Closing;
import io.coppice.audit.explain.Explanation.Contribution;
import io.coppice.audit.explain.Explanation.Facts;
import io.coppice.audit.explain.Explanation.Opening;
import io.coppice.audit.explain.Explanation.Rejection;
import io.coppice.protocol.ledger.LedgerEvent;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.DroppedSum;
import io.coppice.schemas.LedgerEntry;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.RoundClosed;
import io.coppice.schemas.Topic;
import io.coppice.schemas.Unblinding;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** The records of one closed round, and the masks before and after it. */
final class RoundRecords {

  /**
   * @param place such as {@code masks-3@18}
   */
  record Found<T>(String place, T value) {}

  private final List<Opening> openings = new ArrayList<>();
  private final List<Rejection> rejections = new ArrayList<>();
  private final Map<ByteBuffer, Found<UpdateSubmitted>> submissions = new HashMap<>();
  private Found<RoundClosed> closed;
  private Found<MaskPublished> mask;
  private Found<MaskPublished> nextMask;

  /**
   * @throws IllegalStateException if the log lacks the round's end or its mask
   */
  RoundRecords(EvidenceSource source, TrainingPlan run, int round) {
    source.forEach(run, run.ledger(), LedgerEntry.class, (at, entry) -> take(at, entry, round));
    if (closed == null) {
      throw new IllegalStateException(
          "The ledger of run " + run.id() + " does not close round " + round + ".");
    }
    Set<ByteBuffer> wanted =
        closed.value().getContributors().stream()
            .map(Contributor::getSubmissionDigest)
            .collect(Collectors.toSet());
    source.forEach(
        run,
        Topic.SUBMISSIONS,
        UpdateSubmitted.class,
        (at, submission) -> {
          if (submission.getRound() == round && wanted.contains(ContentDigest.of(submission))) {
            submissions.putIfAbsent(
                ContentDigest.of(submission), new Found<>(at.position(), submission));
          }
        });
    source.forEach(run, Topic.MASKS, MaskPublished.class, (at, found) -> take(at, found, round));
    if (mask == null) {
      throw new IllegalStateException(
          "The log does not hold the mask of round " + round + " of run " + run.id() + ".");
    }
  }

  private void take(LogRecord at, LedgerEntry entry, int round) {
    switch (LedgerEvent.of(entry)) {
      case LedgerEvent.Opened(var opened) when opened.getRound() == round ->
          openings.add(
              new Opening(
                  opened.getOpenedAt(),
                  opened.getDeadlineAt(),
                  opened.getParticipants(),
                  at.position()));
      case LedgerEvent.Rejected(var rejected) when rejected.getRound() == round ->
          rejections.add(
              new Rejection(
                  rejected.getAgentId(),
                  rejected.getReason(),
                  rejected.getDetail(),
                  Instant.ofEpochMilli(at.timestamp()),
                  at.position()));
      case LedgerEvent.Closed(var end) when end.getRound() == round && closed == null ->
          closed = new Found<>(at.position(), end);
      default -> {} // another round, or nothing about a round
    }
  }

  private void take(LogRecord at, MaskPublished found, int round) {
    if (found.getVersion() == closed.value().getMaskVersion() && mask == null) {
      mask = new Found<>(at.position(), found);
    }
    if (found.getEffectiveRound() == round + 1 && nextMask == null) {
      nextMask = new Found<>(at.position(), found);
    }
  }

  /** The mask in force in the round. */
  Found<MaskPublished> mask() {
    return mask;
  }

  /** The mask that takes effect in the next round; empty if the mask stays. */
  Optional<Found<MaskPublished>> nextMask() {
    return Optional.ofNullable(nextMask);
  }

  List<Contributor> contributors() {
    return closed.value().getContributors();
  }

  /** What a contributor submitted; empty if the log does not have it. */
  private Optional<Found<UpdateSubmitted>> submission(Contributor contributor) {
    return Optional.ofNullable(submissions.get(contributor.getSubmissionDigest()));
  }

  Facts facts() {
    TreeSet<String> asked = new TreeSet<>();
    openings.forEach(opening -> asked.addAll(opening.participants()));
    DroppedSum dropped = closed.value().getDropped();
    TreeSet<String> silent = new TreeSet<>(dropped == null ? asked : dropped.getSilentKeepers());
    contributors().forEach(contributor -> silent.remove(contributor.getAgentId()));
    rejections.forEach(rejection -> silent.remove(rejection.agent()));
    long total = contributors().stream().mapToLong(Contributor::getWeight).sum();
    Instant end = closed.value().getClosedAt();
    Instant start = openings.isEmpty() ? end : openings.getFirst().openedAt();
    return new Facts(
        openings,
        new Closing(
            end,
            closed.value().getReason(),
            Duration.between(start, end).toMillis() / 1e3,
            closed.place()),
        closed.value().getUnblindings().stream().map(Unblinding::getKeeper).toList(),
        List.copyOf(asked),
        contributors().stream().map(contributor -> contribution(contributor, total)).toList(),
        rejections,
        List.copyOf(silent));
  }

  private Contribution contribution(Contributor contributor, long total) {
    Optional<Found<UpdateSubmitted>> found = submission(contributor);
    Optional<UpdateSubmitted> stated = found.map(Found::value);
    Optional<UpdateSubmitted> open = stated.filter(update -> update.getBlinding() == null);
    return new Contribution(
        contributor.getAgentId(),
        contributor.getWeight(),
        (double) contributor.getWeight() / total,
        open.map(UpdateSubmitted::getTrainLoss).orElse(null),
        open.map(UpdateSubmitted::getTrainSeconds).orElse(null),
        stated.map(UpdateSubmitted::getPayloadBytes).orElse(null),
        stated.map(update -> update.getSignature().hasRemaining()).orElse(null),
        found.map(Found::place).orElse(null));
  }
}
