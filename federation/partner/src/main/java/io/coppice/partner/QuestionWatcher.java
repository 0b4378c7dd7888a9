package io.coppice.partner;

import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.ConsentState;
import io.coppice.keeper.KeeperService;
import io.coppice.protocol.relay.RelayException;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.run.plans.TrainingPlans;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Asks the owner new consent questions. Finding them takes several requests to the relay, so it
 * looks only when the {@link Causes} have changed.
 */
final class QuestionWatcher implements Runnable {

  /** Everything whose change can lead to a new question for the owner. */
  private record Causes(
      List<String> invited,
      Set<String> openRuns,
      Set<String> refusedByKeeper,
      ConsentState consent,
      Set<ConsentPolicy.RaisedQuestion> raised) {}

  private final Connection relay;
  private final ConsentPolicy consent;
  private final KeeperService keeper;
  private final Supplier<Set<String>> openRuns;
  private final Runnable renewVoucher;

  private @Nullable Causes askedAbout;

  /** Caches the relay's list of partners until the counter {@link RelayTransport#news} changes. */
  private List<String> invited = List.of();

  private long invitedAt = -1;

  QuestionWatcher(
      Connection relay,
      ConsentPolicy consent,
      KeeperService keeper,
      Supplier<Set<String>> openRuns,
      Runnable renewVoucher) {
    this.relay = relay;
    this.consent = consent;
    this.keeper = keeper;
    this.openRuns = openRuns;
    this.renewVoucher = renewVoucher;
  }

  @Override
  public void run() {
    relay.aboutData().ask();
    try {
      Set<String> open = openRuns.get();
      long news = RelayTransport.of(relay.log().cluster()).news();
      if (news != invitedAt) {
        invited = relay.questions().invited();
        invitedAt = news;
      }
      Causes now =
          new Causes(
              invited,
              open,
              open.stream().filter(keeper::refuses).collect(Collectors.toSet()),
              consent.state(),
              consent.raisedQuestions());
      if (!now.equals(askedAbout)) {
        relay
            .questions()
            .askAbout(
                TrainingPlans.joinable(relay.log()).stream()
                    .filter(run -> open.contains(run.id()))
                    .toList());
        askedAbout = now;
      }
    } catch (RelayException e) {
      renewVoucher.run(); // shows whether this partner is still invited
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
