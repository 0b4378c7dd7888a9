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
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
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
    /**
     * The owner has said no to a {@link ConsentForm} that listed these partners or keepers among
     * other things. It is asked about them again, but no option or file may answer instead.
     */
    PASSED_OVER,
    /**
     * A newer {@link PartnerList} has other partners or keepers. The earlier yes to these then
     * holds only for the runs that have begun.
     */
    SUPERSEDED,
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

  /** The keys that the owner has verified, oldest first. */
  Stream<Partner> known() {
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

  /**
   * For each set that the owner has agreed to, the names of the partners with data that are only in
   * that set or only in this one.
   */
  public List<List<String>> differences(Set<Partner> members) {
    Set<Partner> now = Role.PARTNER.among(members);
    return agreed().stream()
        .map(Role.PARTNER::among)
        .map(
            before ->
                Stream.concat(before.stream(), now.stream())
                    .filter(partner -> before.contains(partner) != now.contains(partner)))
        .map(changed -> changed.map(Partner::getName).sorted().distinct().toList())
        .filter(changed -> !changed.isEmpty())
        .distinct()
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
   * Whether the owner trusts these keepers; empty if unanswered. Trust in a set covers its
   * supersets, but no subset, which might lack the one honest keeper.
   */
  public Optional<Boolean> toKeepers(Set<Partner> keepers) {
    return toKeepers(keepers, false);
  }

  /**
   * @param isExact whether trust in a set covers only that set
   */
  Optional<Boolean> toKeepers(Set<Partner> keepers, boolean isExact) {
    return answers.reversed().stream()
        .filter(answer -> answer.word == Word.RELY || answer.word == Word.DISTRUST)
        .filter(
            answer ->
                answer.word == Word.RELY && !isExact
                    ? !answer.partners.isEmpty() && keepers.containsAll(answer.partners)
                    : keepers.equals(answer.partners))
        .findFirst()
        .map(answer -> answer.word == Word.RELY);
  }

  /** The keepers that the owner has trusted last, and still trusts; empty if there are none. */
  Optional<Set<Partner>> newestKeepers() {
    return answers.reversed().stream()
        .map(Answer::partners)
        .filter(keepers -> toKeepers(keepers, true).orElse(false))
        .findFirst();
  }

  /** Whether the owner has ever distrusted these keepers, alone or together with others. */
  boolean hasDistrusted(Set<Partner> keepers) {
    return answers.stream()
        .anyMatch(answer -> answer.word == Word.DISTRUST && answer.partners.containsAll(keepers));
  }

  /** Whether a declined form has listed this set, with whichever keepers without data. */
  boolean wasPassedOver(Set<Partner> members) {
    Set<Partner> withData = Role.PARTNER.among(members);
    return answers.stream()
        .filter(answer -> answer.word == Word.PASSED_OVER)
        .anyMatch(
            answer ->
                (withData.isEmpty() ? answer.partners : Role.PARTNER.among(answer.partners))
                    .equals(withData.isEmpty() ? members : withData));
  }

  /** Returns a copy in which each yes so far is {@link Word#SUPERSEDED}. */
  PartnerSets superseding() {
    PartnerSets changed = this;
    for (Answer answer : answers) {
      if ((answer.word == Word.YES || answer.word == Word.RELY)
          && !changed.isSuperseded(answer.word, answer.partners)) {
        changed = changed.with(Word.SUPERSEDED, answer.partners);
      }
    }
    return changed;
  }

  /**
   * @param yes {@link Word#YES} or {@link Word#RELY}
   */
  boolean isSuperseded(Word yes, Set<Partner> partners) {
    return answers.lastIndexOf(new Answer(Word.SUPERSEDED, partners))
        > answers.lastIndexOf(new Answer(yes, partners));
  }

  /**
   * Returns the answers since the last yes to a set was superseded; none if that yes still holds.
   *
   * @param yes {@link Word#YES} or {@link Word#RELY}
   */
  PartnerSets sinceSuperseded(Word yes, Set<Partner> partners) {
    return new PartnerSets(
        answers.stream()
            .skip(answers.lastIndexOf(new Answer(yes, partners)) + 1)
            .dropWhile(answer -> !answer.equals(new Answer(Word.SUPERSEDED, partners)))
            .toList());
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
