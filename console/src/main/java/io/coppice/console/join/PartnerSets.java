package io.coppice.console.join;

import io.coppice.run.privacy.Agreements;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.nio.file.Files;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What a partner has answered about sets of partners. The file is read each time, because a
 * terminal may answer for a service. The Python package shares it.
 */
record PartnerSets(PartnerHome home) implements Agreements {

  static final String YES = "yes";
  static final String NO = "no";

  /** The keys were compared, but nobody trains with this set: for former partners. */
  static final String KNOWN = "known";

  private static final String FILE = "sets.txt";
  private static final String NEWEST_KEYS = "partners.txt";

  record Answer(String word, Set<Partner> partners) {

    @Override
    public String toString() {
      return partners.stream()
          .sorted(Comparator.comparing(Partner::getName))
          .map(partner -> line(partner).replace(' ', ':'))
          .collect(Collectors.joining(" ", word + " ", ""));
    }
  }

  /** Oldest first. */
  List<Answer> answers() {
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

  void add(String word, Set<Partner> partners) {
    home.write(
        FILE,
        "Your answers about sets of partners. For each set, the last one counts.",
        Stream.concat(answers().stream(), Stream.of(new Answer(word, partners))));
    Map<String, String> newest = new TreeMap<>();
    known().forEach(partner -> newest.put(partner.getName(), line(partner)));
    home.write(
        NEWEST_KEYS, "Partners whose keys were compared by phone.", newest.values().stream());
  }

  private Stream<Partner> known() {
    return answers().stream()
        .filter(answer -> answer.word.equals(YES) || answer.word.equals(KNOWN))
        .flatMap(answer -> answer.partners.stream());
  }

  /** The sets that the partner has agreed to, oldest first. */
  List<Set<Partner>> agreed() {
    return answers().stream()
        .filter(answer -> answer.word.equals(YES))
        .map(Answer::partners)
        .toList();
  }

  @Override
  public boolean knows(Partner partner) {
    return known().anyMatch(partner::equals);
  }

  /** A "no" counts for runs with noise, too. */
  @Override
  public Optional<Boolean> toRunWithNoise(Set<Partner> partners) {
    return toRun(partners).or(() -> Agreements.super.toRunWithNoise(partners));
  }

  @Override
  public Optional<Boolean> toRun(Set<Partner> partners) {
    return answers().reversed().stream()
        .filter(answer -> answer.partners.equals(partners) && !answer.word.equals(KNOWN))
        .findFirst()
        .map(answer -> answer.word.equals(YES));
  }
}
