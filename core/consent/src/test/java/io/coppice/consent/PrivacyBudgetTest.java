package io.coppice.consent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import io.coppice.protocol.RefusedException;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.KeeperKeys;
import io.coppice.testing.Definitions;
import io.coppice.testing.Partners;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Every call has a new budget on the same file, as after a crash. Runs have ten rounds. */
class PrivacyBudgetTest {

  private final Partners partners = new Partners("a", "b", "c");

  @TempDir private Path directory;

  private record Agent(ConsentPolicy consent) {

    void reserve(TrainingPlan run, String... ended) {
      consent
          .decide(
              run,
              new RunFacts.Data(
                  RunFacts.Start.UNCHECKED,
                  Optional.empty(),
                  Optional.empty(),
                  Set.of(ended),
                  false,
                  0,
                  LocalDate.EPOCH))
          .enforce();
    }

    void spend(TrainingPlan run, Map<String, KeeperKeys> keepers, int round) {
      consent.decide(run, new RunFacts.Update(round, keepers)).enforce();
    }
  }

  private Agent budget(String limit) {
    Terms terms =
        new Terms(
            Optional.of(new Terms.Owner("a", true, QuorumConsent.NONE, false, Set.of())),
            Terms.Runs.ALL,
            Terms.Weights.ANY,
            true,
            Optional.ofNullable(limit).map(PrivacyBudget.Limit::parse));
    ConsentPolicy owner = ConsentPolicy.of(terms, Optional.of(new PartnerHome("a", directory)));
    owner.remember(PartnerSets.Word.YES, run("r", 1).members());
    return new Agent(owner);
  }

  private TrainingPlan run(String id, double epsilon) {
    return TrainingPlan.of(
        Partners.withNoise(
            partners.makePrivate(Definitions.run(id), new TreeMap<>()).build(), epsilon),
        0);
  }

  private static Map<String, KeeperKeys> keepers(int key) {
    KeeperKeys keys = new KeeperKeys(ByteBuffer.allocate(4).putInt(0, key), null, null);
    return Map.of("a", keys, "b", keys, "c", keys);
  }

  @Test
  void aRunIsReservedWholeAndGivesBackUnusedRounds() {
    TrainingPlan first = run("tumours-1", 8);
    budget("8").reserve(first);
    assertThatThrownBy(() -> budget("8").reserve(run("tumours-2", 8)))
        .hasMessage("Run tumours-2 waits: you have not raised your limit for epsilon to 12.3.");
    budget("8").spend(first, keepers(1), 4);
    budget("8").reserve(first);
    assertThatThrownBy(() -> budget("8").reserve(run("small", 0.1)))
        .hasMessageContaining("raised your limit");

    // Half of the rounds leave epsilon 5.3.
    assertThatThrownBy(() -> budget("8").reserve(run("large", 5.4), "tumours-1"))
        .hasMessageContaining("raised your limit");
    budget("8").reserve(run("fits", 5.2), "tumours-1");
    // The operator has lied about the end.
    assertThatThrownBy(() -> budget("8").spend(first, keepers(1), 5))
        .hasMessageContaining("you allow 8");
  }

  @Test
  void aRoundCountsOnceHoweverOftenItIsSentButAReplayedRunCountsAgain() {
    TrainingPlan run = run("r", 8);
    for (int round : new int[] {0, 0, 1, 9, 9, 3}) {
      budget("8").reserve(run);
      budget("8").spend(run, keepers(1), round);
    }
    assertThatThrownBy(() -> budget("8").spend(run, keepers(2), 0)).hasMessageContaining("12.3");
    assertThatThrownBy(() -> budget("8").spend(run, keepers(1), 10))
        .hasMessageContaining("you allow 8");
    assertThatThrownBy(() -> budget("8").reserve(run("r", 1), "r"))
        .hasMessageContaining("raised your limit");
    budget("none").spend(run, keepers(2), 0);
  }

  @Test
  void aLimitOfEightLastsForAYearOfMonthlyRuns() {
    for (int month = 1; month <= 12; month++) {
      TrainingPlan run = run("month-" + month, 1.9);
      budget("8").reserve(run, "month-" + (month - 1));
      budget("8").spend(run, keepers(month), 9);
    }
    assertThatThrownBy(() -> budget("8").reserve(run("month-13", 1.9), "month-12"))
        .hasMessageContaining("raised your limit");
  }

  @Test
  void theOwnerDecides() {
    TrainingPlan bare = TrainingPlan.of(Definitions.run("bare").build(), 0);
    budget(null).reserve(bare);
    budget("8").reserve(bare);
    assertThat(directory.resolve("budget.txt")).doesNotExist();
    assertThatThrownBy(() -> budget("always").reserve(bare))
        .hasMessageContaining("differential privacy in every run");
    assertThatThrownBy(() -> budget(null).reserve(run("r", 1)))
        .hasMessageContaining("raised your limit");
    assertThatThrownBy(() -> budget("3 always").reserve(run("r", 8)))
        .hasMessageContaining("raised your limit for epsilon to 8");
    assertThat(Stream.of("0", "0.0", "-1", "NaN", "yes", "1e9", "always 3"))
        .allSatisfy(
            text ->
                assertThatThrownBy(() -> PrivacyBudget.Limit.parse(text))
                    .hasMessageContaining("no limit"));
  }

  @Test
  void anAgentThatCannotCountStaysAway() throws IOException {
    for (String line : new String[] {"r d k -0.1 5", "r d k NaN 5", "r d k 0.1"}) {
      Files.writeString(directory.resolve("budget.txt"), line);
      assertThatThrownBy(() -> budget("none").reserve(run("r", 1), "r"))
          .isInstanceOf(RefusedException.class)
          .hasMessageContaining("is damaged");
    }
    Files.write(directory.resolve("budget.txt"), new byte[] {-1, -2});
    assertThatThrownBy(() -> budget("none").reserve(run("r", 1), "r"))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("is damaged");
  }

  @Test
  void aFailingDiskHoldsTheUpdateBackButIsNoRefusal() throws IOException {
    Path filler = Files.createDirectories(directory.resolve("budget.txt.part/filler"));
    Agent agent = budget("8");
    assertThatThrownBy(() -> agent.spend(run("r", 1), keepers(1), 0))
        .isInstanceOf(UserError.class)
        .hasMessageContaining("cannot be read or written");

    Files.delete(filler);
    agent.spend(run("r", 1), keepers(1), 0);
    assertThat(directory.resolve("budget.txt")).content().contains("\nr ");
  }
}
