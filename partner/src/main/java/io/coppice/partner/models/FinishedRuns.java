package io.coppice.partner.models;

import io.coppice.audit.Lineage;
import io.coppice.audit.Violation;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.card.ModelCard;
import io.coppice.run.RunDefinition;
import io.coppice.run.RunModel;
import io.coppice.run.log.KafkaEvidence;
import io.coppice.run.log.Log;
import io.coppice.run.log.UnreadableLogException;
import io.coppice.run.user.UserError;
import io.coppice.run.view.Assessment;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.run.view.TrainedModels;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Hands over the verified model of each run that a partner has trained with: once, also after a
 * restart.
 */
final class FinishedRuns {

  private static final String FILE = "models.txt";

  /** The last evaluation comes after the end of a run, unless it has no test data. */
  private static final Duration LAST_TEST = Duration.ofMinutes(15);

  private static final Duration FIRST_TEST = Duration.ofSeconds(30);

  /** What to do with a model. */
  interface Taker {
    void take(RunView view, String series, ModelCard card) throws IOException;
  }

  private final PartnerHome home;
  private final Log log;
  private final Consumer<String> say;

  FinishedRuns(PartnerHome home, Log log, Consumer<String> say) {
    this.home = home;
    this.log = log;
    this.say = say;
  }

  boolean isOwn(RunDefinition run) {
    return home.sets().isOwn(run, home.partner());
  }

  private static String key(RunDefinition run) {
    return run.id() + " " + run.definition().getCreatedAt();
  }

  /**
   * Takes new models, oldest first. What it reads from the log does not depend on the partner's
   * data.
   *
   * @return false if a model is still to come
   */
  boolean takeNew(Taker taker) throws InterruptedException {
    List<RunDefinition> all = log.runs();
    List<String> done = home.lines(FILE);
    List<RunView> ended =
        RunView.of(log, all.stream().filter(run -> !done.contains(key(run)) && isOwn(run)).toList())
            .stream()
            .filter(view -> view.finished().isPresent())
            .toList();
    // After a long absence, a run that has beaten its start stands for all before that start.
    Set<String> beaten =
        ended.stream()
            .filter(
                view ->
                    !view.isArchived()
                        && view.bestRound().isPresent()
                        && Assessment.of(view).level() == Assessment.Level.FINE)
            .flatMap(view -> view.run().lineage(all).stream().skip(2))
            .collect(Collectors.toSet());
    Set<String> waiting = new HashSet<>();
    for (RunView view : ended) {
      RunDefinition run = view.run();
      String series = run.lineage(all).getLast();
      boolean counts =
          view.lastClosedRound() >= 0 && !view.isArchived() && !beaten.contains(run.id());
      Duration wait = view.expectsVerdict() ? LAST_TEST : FIRST_TEST;
      if (counts
          && (waiting.contains(series) || mayGrow(view, wait) || !take(view, series, taker))) {
        waiting.add(series);
      } else {
        home.write(
            FILE,
            "Runs whose models were considered.",
            Stream.concat(home.lines(FILE).stream(), Stream.of(key(run))));
      }
    }
    return waiting.isEmpty();
  }

  private static boolean mayGrow(RunView view, Duration wait) {
    Duration since =
        Duration.between(view.finished().orElseThrow().getFinishedAt(), Instant.now()).abs();
    return !view.isComplete() && since.compareTo(wait) < 0;
  }

  /** Returns false if it should be tried again. */
  private boolean take(RunView view, String series, Taker taker) throws InterruptedException {
    RunDefinition run = view.run();
    Assessment assessment = Assessment.of(view);
    int round = view.bestRound().map(RoundProgress::round).orElse(view.lastClosedRound());
    assessment.line().ifPresent(line -> say.accept(run.id() + ": " + line));
    // The model that a run began with must not return after its owner has gone back from it.
    if (assessment.level() == Assessment.Level.USELESS
        || !run.algorithm().predictsAfter(run, round)
        || (round < 0 && new ModelStore(home).bestOf(series).isPresent())) {
      say.accept("Run " + run.id() + " gives you no new model.");
      return true;
    }
    try {
      taker.take(view, series, fetch(view, round));
    } catch (Violation e) {
      if (mayGrow(view, LAST_TEST)) {
        return false; // its last mask may still come
      }
      say.accept(
          "Run %s is NOT verified, so you do not get its model: %s"
              .formatted(run.id(), e.getMessage()));
    } catch (IllegalArgumentException e) {
      say.accept("The model of %s cannot be used here: %s".formatted(run.id(), e.getMessage()));
    } catch (IOException | UnreadableLogException e) {
      say.accept(
          "The model of %s cannot be stored yet: %s".formatted(run.id(), UserError.sentence(e)));
      return false;
    }
    return true;
  }

  private ModelCard fetch(RunView view, int round) throws InterruptedException {
    RunDefinition run = view.run();
    if (!run.keepers().contains(home.partner())) { // it must not download the others' updates
      return card(view, TrainedModels.best(log, view))
          .verified(
              "Not verified here: you rely on the operator, and on the keepers "
                  + String.join(", ", run.keepers())
                  + ".");
    }
    try (KafkaEvidence evidence = KafkaEvidence.live(log, run)) {
      return card(view, Lineage.model(evidence, run, round, Optional.empty(), 1))
          .verified(
              round < 0
                  ? "Not verified here: the run began with these weights."
                  : "The common model was recomputed here from the signed updates.");
    }
  }

  private ModelCard card(RunView view, RunModel model) {
    return ModelCard.of(TrainedModels.of(log, view.run(), model), log, view);
  }
}
