package io.coppice.run.view;

import io.coppice.protocol.log.EventLog;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.RoundOpened;
import io.coppice.schemas.UpdateRejected;
import io.coppice.schemas.UpdateSubmitted;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Who has reported in the open round, for the terminal and the web page. While the sum is being
 * unblinded, the participants are the keepers.
 *
 * @param reported participants with an update that is not rejected
 * @param rejected participants with only rejected updates; they may try again
 * @param missing participants without an update
 */
public record OpenRound(
    RoundOpened round,
    SortedSet<String> reported,
    SortedSet<String> rejected,
    SortedSet<String> missing) {

  /**
   * Reads the submissions of the open round.
   *
   * @param view must have read the run's ledger
   * @return empty if no round is open
   */
  public static Optional<OpenRound> read(EventLog log, RunView view) {
    return view.openRound()
        .map(_ -> log.submissions(view.run(), view.submissionsSince()))
        .flatMap(submissions -> of(view, submissions));
  }

  /** Like {@link #read}, for a caller that follows the submissions itself. */
  static Optional<OpenRound> of(RunView view, Collection<UpdateSubmitted> submissions) {
    Set<ByteBuffer> refused =
        view.newestRejections().stream()
            .map(UpdateRejected::getSubmissionDigest)
            .collect(Collectors.toSet());
    return view.openRound().map(round -> of(round, submissions, refused));
  }

  /**
   * @param submissions may include other rounds and agents
   * @param refused digests of rejected submissions
   */
  static OpenRound of(
      RoundOpened round, Collection<UpdateSubmitted> submissions, Set<ByteBuffer> refused) {
    SortedSet<String> reported = new TreeSet<>();
    SortedSet<String> rejected = new TreeSet<>();
    for (UpdateSubmitted submission : submissions) {
      if (submission.getRound() == round.getRound()) {
        boolean isRefused = !refused.isEmpty() && refused.contains(ContentDigest.of(submission));
        (isRefused ? rejected : reported).add(submission.getAgentId());
      }
    }
    SortedSet<String> missing = new TreeSet<>(round.getParticipants());
    reported.retainAll(missing);
    rejected.retainAll(missing);
    rejected.removeAll(reported);
    missing.removeAll(reported);
    missing.removeAll(rejected);
    return new OpenRound(round, reported, rejected, missing);
  }
}
