package io.coppice.partner;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** What only the owner of the data can decide. Each question takes a yes or a no. */
public sealed interface Question {

  /**
   * Do the other partners read out the same words by phone? Otherwise the operator could invent
   * them.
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

  /** On the first day: does the owner take part in the private runs of these partners? */
  record Participation(List<String> partners) implements Question {}

  /** On the first day: may the operator bring weights? Crafted ones can make a sum show samples. */
  record OperatorWeights() implements Question {}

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

  /** Does the owner rely on the keepers of other partners? Together they can read its updates. */
  record Keepers(String run, List<String> keepers) implements Question {}

  /**
   * May a run turn the data into inputs in a new way? Each way lets the operator learn more.
   *
   * @param changes against the most similar preprocessing that the owner has agreed to
   * @param file describes all of it
   */
  record Preprocessing(String run, List<String> changes, Path file) implements Question {}
}
