package io.coppice.consent;

import io.coppice.run.RunDefinition;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.nio.file.Files;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What a partner has answered about sets of partners. The file is read each time, because a
 * terminal may answer for a service. The Python package shares it.
 */
public record PartnerSets(PartnerHome home) implements Agreements {

  public static final String YES = "yes";
  public static final String NO = "no";

  /** The keys were compared, but nobody trains with this set: for former partners. */
  public static final String KNOWN = "known";

  /** The relay has stopped listing these keys. Only a later "yes" brings one back. */
  public static final String GONE = "gone";

  /** The owner believes that one of these keepers is honest. */
  public static final String RELY = "rely";

  public static final String DISTRUST = "distrust";

  private static final String FILE = "sets.txt";
  private static final String NEWEST_KEYS = "partners.txt";

  public record Answer(String word, Set<Partner> partners) {

    @Override
    public String toString() {
      return partners.stream()
          .sorted(Comparator.comparing(Partner::getName))
          .map(partner -> line(partner).replace(' ', ':'))
          .collect(Collectors.joining(" ", word + " ", ""));
    }
  }

  /** Oldest first. */
  public List<Answer> answers() {
    if (!Files.exists(home.file(FILE)) && home.hasConsented()) { // from an earlier version
      return List.of(new Answer(YES, partners(home.lines(NEWEST_KEYS).stream())));
    }
    return home.lines(FILE).stream()
        .map(line -> line.split(" "))
        .map(words -> new Answer(words[0], partners(Stream.of(words).skip(1))))
        .toList();
  }

  private Set<Partner> partners(Stream<String> texts) {
    return texts
        .map(text -> TrustedKeysFile.parse(home.file(FILE) + ": ", text.replace(':', ' ')))
        .map(key -> new Partner(key.getAgentId(), key.getPublicKey()))
        .collect(Collectors.toSet());
  }

  private static String line(Partner partner) {
    return TrustedKeysFile.line(partner.getName(), Signatures.publicKey(partner.getPublicKey()));
  }

  public void add(String word, Set<Partner> partners) {
    synchronized (PartnerSets.class) {
      home.write(
          FILE,
          "Your answers about sets of partners. For each set, the last one counts.",
          Stream.concat(answers().stream(), Stream.of(new Answer(word, partners))));
      Map<String, String> newest = new TreeMap<>();
      known().forEach(partner -> newest.put(partner.getName(), line(partner)));
      home.write(
          NEWEST_KEYS, "Partners whose keys were compared by phone.", newest.values().stream());
    }
  }

  private Stream<Partner> known() {
    return answers().stream()
        .filter(answer -> answer.word.equals(YES) || answer.word.equals(KNOWN))
        .flatMap(answer -> answer.partners.stream());
  }

  /** The sets that the partner has agreed to, oldest first. */
  public List<Set<Partner>> agreed() {
    return answers().stream()
        .filter(answer -> answer.word.equals(YES))
        .map(Answer::partners)
        .toList();
  }

  @Override
  public boolean knows(Partner partner) {
    return known().anyMatch(partner::equals);
  }

  /** Keys whose partner has a newer one that the owner has agreed to. They never come back. */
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

  @Override
  public Set<Partner> retired(Set<Partner> partners) {
    Set<Partner> retired = new HashSet<>();
    for (Answer answer : answers()) {
      if (answer.word.equals(GONE)) {
        retired.addAll(answer.partners);
      } else if (answer.word.equals(YES)) {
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
    return answers().stream()
        .filter(
            answer -> answer.word.equals(GONE) && !Collections.disjoint(answer.partners, partners))
        .count();
  }

  /** Whether a "yes" could count: no key is replaced, and withdrawn ones are invited again. */
  public boolean mayAsk(Set<Partner> partners, List<String> invited) {
    return Collections.disjoint(partners, replaced())
        && joined(invited).containsAll(retired(partners));
  }

  /** The keys in the relay's list. Those who have not joined have only a name. */
  public static Set<Partner> joined(List<String> invited) {
    return invited.stream()
        .filter(line -> line.contains(" "))
        .map(line -> TrustedKeysFile.parse("", line))
        .map(agent -> new Partner(agent.getPartner(), agent.getPublicKey()))
        .collect(Collectors.toSet());
  }

  /** Retires the keys that the relay no longer lists. */
  public void noteDepartures(Supplier<String> invited, Supplier<List<RunDefinition>> runs) {
    // In this order: the owner may agree to a newcomer while the list is on its way.
    List<Partner> known = known().toList();
    retire(known, joined(invited.get().lines().toList()), runs);
  }

  /**
   * Earlier versions noted no departures. But the last "yes" shows them, unless it was for a sum or
   * a run that the log still explains.
   */
  public void noteEarlierDepartures(List<RunDefinition> runs) {
    List<Partner> known = known().toList();
    Set<Partner> last = agreed().reversed().stream().findFirst().orElse(Set.copyOf(known));
    if (runs.stream()
        .noneMatch(
            run ->
                run.isPrivate()
                    && run.partners().containsAll(last)
                    && run.definition().getPrivacy().getQuorum() <= last.size())) {
      retire(known, last, () -> runs);
    }
  }

  private void retire(
      List<Partner> known, Set<Partner> staying, Supplier<List<RunDefinition>> runs) {
    Set<Partner> gone = new HashSet<>(known);
    gone.removeAll(staying);
    gone.removeAll(retired(gone));
    gone.removeIf(partner -> runs.get().stream().anyMatch(run -> isDirect(partner, run)));
    if (!gone.isEmpty()) {
      add(GONE, gone);
    }
  }

  /** A partner next to the brokers has agents with keys of their own. No relay lists it. */
  private static boolean isDirect(Partner partner, RunDefinition run) {
    return run.definition().getTrustedKeys() != null
        && run.partners().contains(partner)
        && run.definition().getTrustedKeys().stream()
            .anyMatch(
                agent ->
                    agent.getPartner().equals(partner.getName())
                        && !agent.getPublicKey().equals(partner.getPublicKey()));
  }

  @Override
  public boolean isLost(String runId) {
    return RollbackDetector.isLost(home, runId);
  }

  @Override
  public boolean reliesOnOthers(RunDefinition run) {
    return !run.keepers().contains(home.partner());
  }

  /** Further keepers do no harm. But if one is missing, it may have been the honest one. */
  @Override
  public Optional<Boolean> toKeepers(Set<Partner> keepers) {
    return answers().reversed().stream()
        .filter(
            answer ->
                answer.word.equals(RELY)
                    ? !answer.partners.isEmpty() && keepers.containsAll(answer.partners)
                    : answer.word.equals(DISTRUST) && keepers.equals(answer.partners))
        .findFirst()
        .map(answer -> answer.word.equals(RELY));
  }

  /** A "no" counts for runs with differential privacy, too. */
  @Override
  public Optional<Boolean> toRunWithNoise(Set<Partner> partners) {
    return toRun(partners).or(() -> Agreements.super.toRunWithNoise(partners));
  }

  @Override
  public Optional<Boolean> toRun(Set<Partner> partners) {
    return answers().reversed().stream()
        .filter(answer -> answer.partners.equals(partners))
        .filter(answer -> answer.word.equals(YES) || answer.word.equals(NO))
        .findFirst()
        .map(answer -> answer.word.equals(YES));
  }

  /**
   * The operator could put this partner's name beside invented keys, or forge a run without its
   * keeper.
   */
  public boolean isOwn(RunDefinition run) {
    return run.isComputable()
        && run.isPrivate()
        && run.partnerKey(home.partner()).isPresent()
        && run.partners().stream().allMatch(this::knows)
        && (run.keepers().contains(home.partner())
            || toKeepers(Agreements.keepers(run)).orElse(false));
  }
}
