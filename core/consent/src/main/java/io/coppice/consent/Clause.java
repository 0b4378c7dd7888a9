package io.coppice.consent;

import java.nio.file.Path;
import java.util.List;

/**
 * One thing that a data owner must accept before a run starts. The operator defines the run, and
 * the partners are the organisations that train in it. The gravest clauses are declared first.
 */
public sealed interface Clause {

  /**
   * The run has no differential privacy, and may continue while some of these partners are away.
   * Comparing sums with and without the owner can then show its update to every reader of the log.
   * A yes holds for all runs with the same members.
   *
   * @param quorum the fewest partners in a sum
   */
  record Quorum(int quorum, List<String> partners) implements Clause {}

  /**
   * The operator may have crafted the initial weights. Without differential privacy, they can make
   * a sum show single samples. With it, they can make the response time reveal a person.
   */
  record UnverifiedWeights() implements Clause {}

  /**
   * The run has a new set of partners, all with keys that the owner has verified. A yes holds for
   * all runs with exactly this set.
   *
   * @param differences for each set agreed earlier, the partners who were added or removed.
   *     Comparing the two sets' summed updates would expose their contribution
   */
  record OtherPartners(List<String> partners, List<List<String>> differences) implements Clause {}

  /**
   * The owner is not one of the run's keepers, who hold the secrets of secure aggregation. If all
   * of them collude, they can read the owner's updates. A yes holds for all runs with these
   * keepers.
   */
  record Keepers(List<String> keepers) implements Clause {}

  /**
   * The run has settings that the owner's consent does not cover. With differential privacy, these
   * are only settings that are newer than the consent. A yes also holds for the runs that continue
   * it.
   *
   * @param risks the known ways in which those settings reveal more
   */
  record UnusualSettings(List<RunConsent.Change> changes, List<Recipe.Risk> risks)
      implements Clause {}

  /**
   * The run has differential privacy, and a network that could be slow on one person's data. The
   * noise does not hide the response time.
   *
   * @param settings the names of the settings with unusual values, such as {@code model.network}
   */
  record UnusualNetwork(List<String> settings) implements Clause {}

  /**
   * The run uses the same data once more.
   *
   * @param concern {@code FRESH_START}, {@code BURST} or {@code RECOUNT}
   */
  record Repetition(RunConsent.Concern concern) implements Clause {}

  /**
   * The run preprocesses the data in a new way, which lets the operator learn more about them. A
   * yes holds for all runs with this preprocessing.
   *
   * @param changes the differences from the most similar preprocessing that the owner has agreed to
   * @param file the file that describes the whole preprocessing, in the partner's directory
   */
  record Preprocessing(List<String> changes, Path file) implements Clause {}
}
