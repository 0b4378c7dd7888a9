package io.coppice.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.Place;
import io.coppice.protocol.log.RecordSource;
import io.coppice.protocol.log.RunRecords;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.ContributorsNamed;
import io.coppice.schemas.InMemoryRegistry;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateSubmitted;
import io.coppice.testing.Definitions;
import java.security.KeyPair;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import org.junit.jupiter.api.Test;

class SubmissionsTest {

  private final LogSerdes serdes = new LogSerdes(new InMemoryRegistry());
  private final KeyPair key = Signatures.newKeyPair();
  private final TrainingPlan run =
      TrainingPlan.of(
          Definitions.run("run")
              .setTrustedKeys(List.of(Definitions.trusted("a", Signatures.encode(key.getPublic()))))
              .build(),
          0);

  /** What each further poll returns. */
  private final Queue<List<UpdateSubmitted>> polls = new ArrayDeque<>();

  private final Submissions submissions =
      new Submissions(
          run, new LogReader(new Source(), _ -> {}), new RunRecords(serdes, run, _ -> {}), 0);

  @Test
  void findsTwoRoundsInOnePoll() {
    polls.add(List.of(signed(3, key), signed(4, key)));

    assertFinds(signed(3, key));
    assertFinds(signed(4, key));
  }

  @Test
  void skipsAFloodOfForgeriesAndReadsNoFurtherThanItMust() {
    List<UpdateSubmitted> flood = Collections.nCopies(10, signed(3, Signatures.newKeyPair()));
    polls.addAll(List.of(flood, List.of(signed(3, key)), flood, flood));

    assertFinds(signed(3, key));
    assertThat(polls).hasSize(2);
  }

  private void assertFinds(UpdateSubmitted wanted) {
    List<Contributor> list = List.of(new Contributor("a", 1L, ContentDigest.of(wanted)));
    var named =
        new ContributorsNamed(wanted.getRound(), CloseReason.ALL_REPORTED, list, Instant.EPOCH);
    assertThat(submissions.of(named, () -> false).values()).containsExactly(wanted);
  }

  private static UpdateSubmitted signed(int round, KeyPair signer) {
    UpdateSubmitted submission = io.coppice.testing.Submissions.of("run", round, "a");
    submission.setSignature(Signatures.sign(ContentDigest.of(submission), signer.getPrivate()));
    return submission;
  }

  private final class Source implements RecordSource {

    @Override
    public int partitions(Topic topic) {
      return 1;
    }

    @Override
    public Map<Place, Long> offsets(Collection<Place> places, long since) {
      return Map.of(new Place(Topic.SUBMISSIONS, 0), 0L);
    }

    @Override
    public Fetched fetch(Map<Place, Long> from, Duration atMost) {
      assertThat(polls).withFailMessage("The keeper would wait forever.").isNotEmpty();
      List<LogReader.Entry> entries =
          polls.remove().stream()
              .map(submission -> serdes.submissions.serialize("coppice.submissions", submission))
              .map(bytes -> new LogReader.Entry(Topic.SUBMISSIONS, 0, 0, 0, run.id(), bytes))
              .toList();
      return new Fetched(entries, from, 0);
    }

    @Override
    public void close() {}
  }
}
