package io.coppice.partner;

import io.coppice.consent.RunConsent;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** What only the owner of the data can decide. Each question takes a yes or a no. */
public sealed interface Question {

  /**
   * Do the other partners confirm their key fingerprints by phone? Without this check, the operator
   * could impersonate them.
   *
   * @param former partners who have left, and whose models later runs may continue
   */
  record KeyCheck(List<Key> partners, List<Key> former) implements Question {

    /**
     * @param words the fingerprint of a partner's public key
     * @param isReadHere whether this owner can vouch for the key, and so reads it out to the others
     */
    public record Key(String partner, String words, boolean isReadHere) {}
  }

  /**
   * At the first start: does the owner train with these partners, under secure aggregation? Without
   * a {@code Trainer}, a yes also covers summed validation metrics, and the default settings for
   * tables.
   *
   * @param limit the epsilon of all runs together; 0 if the first run with differential privacy
   *     will ask for one
   * @param trustsOperator whether runs without differential privacy may have any settings and
   *     weights
   * @param hasTrainer whether the owner's own code reads the data
   */
  record Participation(
      List<String> partners,
      double limit,
      boolean requiresNoise,
      boolean trustsOperator,
      boolean hasTrainer)
      implements Question {}

  /** After a withdrawal: may runs use the data again, as the owner had agreed before? */
  record Renewal() implements Question {}

  /**
   * For the owner of a table, at the first start: do runs need differential privacy? Yes is the
   * safe answer. After a no, readers of the log may rebuild rows.
   */
  record Noise() implements Question {}

  /**
   * Does the owner confirm {@code people: none} in its data.yaml, which it may have copied from
   * somebody else? Runs without differential privacy may then reveal the data of single machines.
   */
  record NoPeople() implements Question {}

  /**
   * For the owner of a trainer, at the first start: may the operator bring the initial weights, and
   * choose the settings? Without differential privacy, crafted ones can make the summed updates
   * reveal samples.
   */
  record OperatorWeights() implements Question {}

  /**
   * Does the owner take part in this run, which has no differential privacy?
   *
   * @param isStatistics whether it has only the noisy histograms before such a run. A yes then also
   *     covers one training with the default settings
   * @param concerns why it needs a yes
   * @param settings those that differ from the defaults, such as {@code training.batch 5000}
   * @param preprocessing present if a yes also covers a new one
   */
  record Recipe(
      String run,
      boolean isStatistics,
      List<RunConsent.Concern> concerns,
      List<String> settings,
      Optional<Preprocessing> preprocessing)
      implements Question {}

  /**
   * Does the owner train this run's unusual or unverified network? A crafted one could be slow on
   * one person's data, and differential privacy does not hide the response time.
   *
   * @param hasUnverifiedWeights whether the operator may have chosen the initial weights
   * @param settings the keys of those with unusual values, such as {@code model.network}
   */
  record Network(String run, boolean hasUnverifiedWeights, List<String> settings)
      implements Question {}

  /**
   * Does the owner raise its limit for epsilon, so that this run fits into the privacy budget?
   *
   * @param limit for all runs together; 0 if the owner has allowed none so far
   * @param needed the new limit
   */
  record Limit(String run, double limit, double needed) implements Question {}

  /**
   * Does the owner train with exactly these partners?
   *
   * @param differences for each earlier set, the partners whose data a comparison of sums would
   *     show
   * @param keys present if a yes also confirms new keys
   * @param returning partners whose keys were withdrawn, and are back
   */
  record NewPartners(
      List<String> partners,
      List<List<String>> differences,
      Optional<KeyCheck> keys,
      List<String> returning)
      implements Question {}

  /**
   * Does the owner, who runs no keeper in this run, trust those of other partners? Keepers hold the
   * secrets of secure aggregation, so all of them together could read its updates.
   */
  record Keepers(String run, List<String> keepers) implements Question {}

  /**
   * May a run turn the data into inputs in a new way? Each way lets the operator learn more.
   *
   * @param changes against the most similar preprocessing that the owner has agreed to
   * @param file describes all of it
   */
  record Preprocessing(String run, List<String> changes, Path file) implements Question {}
}
