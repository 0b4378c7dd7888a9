package io.coppice.consent;

import io.coppice.protocol.Role;
import io.coppice.protocol.RunDefinition;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The history of a data owner's decisions on which organisations ("partners") to train with, and
 * which to trust as keepers. <em>Keepers</em> jointly unmask the sums of secure aggregation, so at
 * least one must be honest. A public key that was replaced or withdrawn is called <em>retired</em>.
 * Immutable.
 *
 * @param answers the decisions and key withdrawals, oldest first
 */
public record PartnerSets(List<Answer> answers) {

  /** The decision or event that is recorded for a set of partners. */
  public enum Word {
    YES,
    NO,
    /**
     * The owner has verified these keys of former partners, without agreeing to train with them.
     */
    KNOWN,
    /**
     * These keys were withdrawn. A key becomes valid again only if a later {@link #YES} includes
     * it.
     */
    GONE,
    /** The owner believes that one of these keepers is honest. */
    RELY,
    DISTRUST,
    /** The consent was stored by an older version of Coppice, so the owner is asked again. */
    EXPIRED
  }

  record Answer(Word word, Set<Partner> partners) {

    Answer {
      Objects.requireNonNull(word);
      partners = Set.copyOf(partners);
    }
  }

  /** Reads what {@link #line} has written. */
  static Partner partner(String line) {
    TrustedKey key = TrustedKeysFile.parse("", line);
    return new Partner(key.getAgentId(), key.getPublicKey());
  }

  /** Returns a partner's name and its public key in Base64, with a space between them. */
  static String line(Partner partner) {
    return TrustedKeysFile.line(partner.getName(), Signatures.publicKey(partner.getPublicKey()));
  }

  PartnerSets with(Word word, Set<Partner> partners) {
    return new PartnerSets(
        Stream.concat(answers.stream(), Stream.of(new Answer(word, partners))).toList());
  }

  /**
   * Records the partners from a service's options as agreed. Known keys that are not listed count
   * as withdrawn.
   */
  PartnerSets withList(Set<Partner> listed) {
    Set<Partner> gone = missingFrom(listed);
    PartnerSets rest = gone.isEmpty() ? this : with(Word.GONE, gone);
    return isAgreed(listed) ? rest : rest.with(Word.YES, listed);
  }

  /** A line with the newest known key of each partner. */
  Stream<String> newestKeys() {
    Map<String, String> newest = new TreeMap<>();
    known().forEach(partner -> newest.put(partner.getName(), line(partner)));
    return newest.values().stream();
  }

  private Stream<Partner> known() {
    return answers.stream()
        .filter(answer -> answer.word == Word.YES || answer.word == Word.KNOWN)
        .flatMap(answer -> answer.partners.stream());
  }

  /** Returns every set of partners that the owner has ever agreed to train with, oldest first. */
  public List<Set<Partner>> agreed() {
    return answers.stream()
        .filter(answer -> answer.word == Word.YES)
        .map(Answer::partners)
        .toList();
  }

  public boolean knows(Partner partner) {
    return known().anyMatch(partner::equals);
  }

  /**
   * Returns the keys for which the owner has accepted a newer key of the same partner. They stay
   * invalid for good.
   */
  private Set<Partner> replaced() {
    List<Partner> keys = known().distinct().toList();
    return agreed().stream()
        .flatMap(Set::stream)
        .flatMap(
            newer ->
                keys.stream()
                    .limit(Math.max(0, keys.indexOf(newer)))
                    .filter(older -> older.getName().equals(newer.getName())))
        .collect(Collectors.toSet());
  }

  /**
   * Whether all keepers of a run have replaced or withdrawn keys. Those may be stolen, so the run
   * could be forged.
   */
  public boolean hasOnlyRetiredKeepers(RunDefinition run) {
    Set<Partner> keepers = keepers(run);
    return run.isPrivate() && retired(keepers).equals(keepers);
  }

  boolean hasReplaced(Set<Partner> partners) {
    return !Collections.disjoint(partners, replaced());
  }

  /** Returns the given partners whose keys were replaced or withdrawn. Such keys stay known. */
  public Set<Partner> retired(Set<Partner> partners) {
    Set<Partner> retired = new HashSet<>();
    for (Answer answer : answers) {
      if (answer.word == Word.GONE) {
        retired.addAll(answer.partners);
      } else if (answer.word == Word.YES) {
        retired.removeAll(answer.partners);
      }
    }
    retired.addAll(replaced());
    retired.retainAll(partners);
    return retired;
  }

  public boolean isAgreed(Set<Partner> partners) {
    return toRun(partners).orElse(false) && retired(partners).isEmpty();
  }

  /** How often one of these partners has left. */
  public long departures(Set<Partner> partners) {
    return answers.stream()
        .filter(
            answer -> answer.word == Word.GONE && !Collections.disjoint(answer.partners, partners))
        .count();
  }

  /**
   * Whether the owner may be asked to accept these partners. None may have a replaced key, and any
   * with a withdrawn key must have rejoined according to {@code invited}.
   */
  public boolean mayAsk(Set<Partner> partners, List<String> invited) {
    return !hasReplaced(partners) && joined(invited).containsAll(retired(partners));
  }

  /**
   * Parses the list of invited partners from the relay, the gateway to Kafka. It skips those who
   * have not joined, whose lines have no public key yet.
   */
  public static Set<Partner> joined(List<String> invited) {
    return invited.stream()
        .filter(line -> line.contains(" "))
        .map(line -> TrustedKeysFile.parse("", line))
        .map(agent -> new Partner(agent.getPartner(), agent.getPublicKey()))
        .collect(Collectors.toSet());
  }

  /** Returns the known keys that are missing from {@code staying} and are not retired yet. */
  Set<Partner> missingFrom(Set<Partner> staying) {
    Set<Partner> gone = known().collect(Collectors.toCollection(HashSet::new));
    gone.removeAll(staying);
    gone.removeAll(retired(gone));
    return gone;
  }

  /**
   * Whether a partner connects to Kafka directly, so that the relay does not list it. Its agents
   * then have keys of their own.
   */
  static boolean isDirect(Partner partner, TrainingPlan run) {
    return run.definition().getTrustedKeys() != null
        && run.members().contains(partner)
        && run.definition().getTrustedKeys().stream()
            .anyMatch(
                agent ->
                    agent.getPartner().equals(partner.getName())
                        && !agent.getPublicKey().equals(partner.getPublicKey()));
  }

  /**
   * Whether the owner trusts these keepers; empty if unanswered. Trust in a set covers its
   * supersets, but no subset, which might lack the one honest keeper.
   */
  public Optional<Boolean> toKeepers(Set<Partner> keepers) {
    return answers.reversed().stream()
        .filter(
            answer ->
                answer.word == Word.RELY
                    ? !answer.partners.isEmpty() && keepers.containsAll(answer.partners)
                    : answer.word == Word.DISTRUST && keepers.equals(answer.partners))
        .findFirst()
        .map(answer -> answer.word == Word.RELY);
  }

  /** Whether the last answer about these partners was no, with whichever keepers without data. */
  boolean hasDeclined(Set<Partner> partners) {
    return answers.reversed().stream()
        .filter(answer -> answer.word == Word.YES || answer.word == Word.NO)
        .filter(answer -> Role.PARTNER.among(answer.partners).equals(partners))
        .findFirst()
        .filter(answer -> answer.word == Word.NO)
        .isPresent();
  }

  public Optional<Boolean> toRun(Set<Partner> partners) {
    return answers.reversed().stream()
        .filter(answer -> answer.partners.equals(partners))
        .filter(answer -> Set.of(Word.YES, Word.NO, Word.EXPIRED).contains(answer.word))
        .findFirst()
        .filter(answer -> answer.word != Word.EXPIRED)
        .map(answer -> answer.word == Word.YES);
  }

  /**
   * Whether this partner can trust a run as one that it takes part in. The owner must have verified
   * all partners' keys, and must either run a keeper or trust the run's keepers. Finding the
   * partner's name is not enough, because the run could be forged.
   */
  public boolean isOwn(TrainingPlan run, String partner) {
    return run.hasLayers()
        && run.isPrivate()
        && run.partnerKey(partner).isPresent()
        && run.members().stream().allMatch(this::knows)
        && (run.keepers().contains(partner) || toKeepers(keepers(run)).orElse(false));
  }

  /** The keepers of a run, with their keys. */
  public static Set<Partner> keepers(RunDefinition run) {
    return run.members().stream()
        .filter(partner -> run.keepers().contains(partner.getName()))
        .collect(Collectors.toSet());
  }

  /** The partners' names, sorted and joined for a message. */
  public static String names(Collection<Partner> partners) {
    return partners.stream().map(Partner::getName).sorted().collect(Collectors.joining(", "));
  }
}
