package io.coppice.partner;

import io.coppice.consent.Clause;
import io.coppice.data.DataKind;
import io.coppice.data.NoPeopleClaim;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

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
   * @param runsKeeper false if the owner declines to run a keeper, and so must rely on others
   * @param quorum the fewest partners in a sum without noise, if the owner has accepted that in
   *     advance
   */
  record Participation(
      List<String> partners,
      double limit,
      boolean requiresNoise,
      boolean trustsOperator,
      Optional<DataKind> data,
      boolean describesNoPeople,
      boolean runsKeeper,
      OptionalInt quorum)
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
   * At the first start with each kind of data: must runs use differential privacy? Yes is the safe
   * answer. Otherwise the operator and the other partners may reconstruct samples from the summed
   * updates. A no holds only for this kind of data.
   *
   * @param data the kind of the owner's data; empty if the owner's own code reads them
   */
  record Noise(Optional<DataKind> data) implements Question {

    /** The question for an owner whose own code reads the data. */
    public Noise() {
      this(Optional.empty());
    }
  }

  /**
   * Nothing says which samples belong to one person. Is each from a different one, or from nobody?
   * Differential privacy protects a person with several samples far less than epsilon says. After a
   * no, the partner stays out of runs with it.
   *
   * @param data the kind of the owner's data; empty if the owner's own code reads them
   */
  record OnePerPerson(Optional<DataKind> data) implements Question {}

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
   * At the first start with a custom {@code Trainer}: may the operator supply the initial weights?
   * Without differential privacy, crafted ones can make the summed updates reveal samples. A yes
   * covers no settings, and no run on the owner's files.
   */
  record OperatorWeights() implements Question {}

  /**
   * Does the owner accept everything that is new in this run? A yes accepts all clauses, and a no
   * accepts none.
   *
   * @param clauses the gravest first; empty if the owner has declined the run, and nothing else is
   *     open
   * @param data the kind of the owner's data; empty if the owner's own code reads them
   */
  record RunStart(String run, Stage stage, List<Clause> clauses, Optional<DataKind> data)
      implements Question {}

  /** What a run does with the owner's data. */
  enum Stage {
    /** It trains, or collects histograms, with differential privacy. */
    WITH_NOISE,
    /** It trains without differential privacy. */
    WITHOUT_NOISE,
    /**
     * It collects noisy histograms before a training without differential privacy. The answer also
     * covers that one training.
     */
    STATISTICS
  }

  /**
   * The owner requires differential privacy. Does it make an exception for this run? If a {@link
   * RunStart} follows, the exception counts only after a yes to that.
   *
   * @param data the kind of the owner's data; empty if the owner's own code reads them
   */
  record NoiseException(String run, Stage stage, Optional<DataKind> data) implements Question {}

  /**
   * Does the owner raise its limit for epsilon, so that this run fits into the privacy budget?
   *
   * @param limit the current limit on the total epsilon of all runs; 0 if none has been agreed yet
   * @param needed the limit that would admit this run
   */
  record Limit(String run, double limit, double needed) implements Question {}

  /**
   * Does the owner train with exactly these partners? If all their keys are verified and valid, a
   * run asks that in its {@link RunStart} instead.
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

  /** At the first start of a party without data: does it run a keeper for these partners? */
  record Keeping(List<String> partners) implements Question {}

  /**
   * Does the owner give up the protections that need Coppice's own training loop? A yes waives
   * differential privacy, but only for this script.
   */
  record OwnLoop() implements Question {}

  /**
   * May these buffers of the owner's network be sent? A buffer can hold whole samples.
   *
   * @param names the buffers that the owner has not agreed to yet
   */
  record Buffers(List<String> names) implements Question {}
}
