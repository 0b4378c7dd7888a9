package io.coppice.partner;

import io.coppice.consent.RunConsent;
import io.coppice.data.DataKind;
import io.coppice.data.NoPeopleClaim;
import io.coppice.planner.Recipe.Risk;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * A yes-or-no consent question for the owner of a partner's data. Partners are the organisations
 * that train together, and the operator is the party that hosts and starts their training runs.
 */
public sealed interface Question {

  /**
   * Do the other partners confirm their key fingerprints by phone? Without this check, the operator
   * could impersonate them.
   *
   * @param former partners who have left, and whose models later runs may continue
   */
  record KeyCheck(List<Key> partners, List<Key> former) implements Question {

    /**
     * One partner's key, to be compared on the phone.
     *
     * @param words the fingerprint of the public key, spelled as words
     * @param isReadHere whether this owner can vouch for the key, and so reads it out to the others
     */
    public record Key(String partner, String words, boolean isReadHere) {}
  }

  /**
   * At the first start: does the owner agree to train with these partners, under secure
   * aggregation? For data with columns, that includes the answer to {@link Columns}.
   *
   * @param limit the maximum total epsilon of all runs; 0 if the owner will be asked at the first
   *     run with differential privacy
   * @param trustsOperator whether runs without differential privacy may have any settings and
   *     weights
   * @param data the kind of the owner's data; empty if the owner's own code reads them
   * @param describesNoPeople whether the owner has confirmed {@link NoPeople}
   */
  record Participation(
      List<String> partners,
      double limit,
      boolean requiresNoise,
      boolean trustsOperator,
      Optional<DataKind> data,
      boolean describesNoPeople)
      implements Question {}

  /**
   * The owner has consented for other data, and now has a table or a time series. Does it agree to
   * share noisy histograms of its columns, and summed validation metrics? For a table, it also
   * agrees to the default training settings of tables.
   */
  record Columns(DataKind data) implements Question {}

  /**
   * After the owner has withdrawn consent: may runs use the data again, as the owner had agreed
   * before?
   */
  record Renewal() implements Question {}

  /**
   * At the first start with tabular data: must runs use differential privacy? Yes is the safe
   * answer. Otherwise the operator and the other partners may reconstruct rows from the summed
   * updates.
   */
  record Noise() implements Question {}

  /**
   * Does the owner confirm that its rows describe no people? Its data.yaml says {@code people:
   * none}, but may have been copied from somebody else. Once confirmed, runs without differential
   * privacy may reveal the data of a single source, such as one machine's sensor readings.
   *
   * @param waivesNoise whether a yes also makes differential privacy optional while the declaration
   *     stays, so that {@link Noise} is not asked
   */
  record NoPeople(NoPeopleClaim claim, boolean waivesNoise) implements Question {}

  /**
   * At the first start with a custom {@code Trainer}: may the operator supply the initial weights,
   * and choose the settings? Without differential privacy, malicious choices can make the summed
   * updates reveal samples.
   */
  record OperatorWeights() implements Question {}

  /**
   * Does the owner take part in this run, which has no differential privacy?
   *
   * @param isStatistics whether the run only collects noisy histograms to prepare such a training
   *     run. The consent then also covers one training run with the default settings
   * @param concerns the reasons why the run needs explicit consent
   * @param settings the settings that differ from the defaults
   * @param risks the known ways in which those settings reveal more
   * @param data the kind of the owner's data; empty if the owner's own code reads them
   * @param preprocessing the run's new preprocessing, if the owner is asked to approve that too
   */
  record Recipe(
      String run,
      boolean isStatistics,
      List<RunConsent.Concern> concerns,
      List<RunConsent.Change> settings,
      List<Risk> risks,
      Optional<DataKind> data,
      Optional<Preprocessing> preprocessing)
      implements Question {}

  /**
   * Does the owner train this run's unusual or unverified network? A crafted one could be slow on
   * one person's data, and differential privacy does not hide the response time.
   *
   * @param hasUnverifiedWeights whether the operator may have chosen the initial weights
   * @param settings the names of the settings with unusual values, such as {@code model.network}
   */
  record Network(String run, boolean hasUnverifiedWeights, List<String> settings)
      implements Question {}

  /**
   * Does the owner raise its limit for epsilon, so that this run fits into the privacy budget?
   *
   * @param limit the current limit on the total epsilon of all runs; 0 if none has been agreed yet
   * @param needed the limit that would admit this run
   */
  record Limit(String run, double limit, double needed) implements Question {}

  /**
   * Does the owner train with exactly these partners?
   *
   * @param differences for each set of partners agreed earlier, the partners who were added or
   *     removed. Comparing the two sets' summed updates would expose their contribution
   * @param keys the new key fingerprints, if the owner is asked to confirm those too
   * @param returning the partners whose keys were withdrawn earlier, but are listed again
   */
  record NewPartners(
      List<String> partners,
      List<List<String>> differences,
      Optional<KeyCheck> keys,
      List<String> returning)
      implements Question {}

  /**
   * Does the owner trust this run's keepers, although it is not one of them? Keepers are the
   * partners who hold the secrets of secure aggregation. If all of them collude, they can read the
   * owner's updates.
   */
  record Keepers(String run, List<String> keepers) implements Question {}

  /**
   * May runs without differential privacy continue while some of these partners are away? Comparing
   * sums with and without the owner can then show its update to every reader of the log.
   *
   * @param quorum the fewest partners in a sum
   */
  record Quorum(String run, int quorum, List<String> partners) implements Question {}

  /** At the first start of a party without data: does it run a keeper for these partners? */
  record Keeping(List<String> partners) implements Question {}

  /**
   * May a run preprocess the data in a new way? Each new preprocessing lets the operator learn more
   * about the same data.
   *
   * @param changes the differences from the most similar preprocessing that the owner has agreed to
   * @param file the file that describes the whole preprocessing
   */
  record Preprocessing(String run, List<String> changes, Path file) implements Question {}

  /** Does the owner give up the protections that need Coppice's own training loop? */
  record OwnLoop() implements Question {}

  /**
   * May these buffers of the owner's network be sent? A buffer can hold whole samples.
   *
   * @param names the buffers that the owner has not agreed to yet
   */
  record Buffers(List<String> names) implements Question {}
}
