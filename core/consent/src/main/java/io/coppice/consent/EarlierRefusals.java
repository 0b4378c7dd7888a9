package io.coppice.consent;

import io.coppice.consent.PartnerSets.Word;
import io.coppice.protocol.relay.NoiseTerms.Need;
import io.coppice.schemas.Partner;
import java.time.LocalDate;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reads a data owner's refusals from the text files of older Coppice versions, so that an upgrade
 * never loses one. Consent is not migrated; the owner is asked again.
 */
final class EarlierRefusals {

  private EarlierRefusals() {}

  /**
   * Reads whether the owner required differential privacy. An old waiver is ignored, because it is
   * a form of consent.
   */
  static Optional<Need> noise(PartnerHome home) {
    return home.lines(PartnerFiles.EARLIER_NOISE).stream()
        .map(String::strip)
        .filter(answer -> !answer.equals("no"))
        .map(answer -> answer.equals("yes") ? Need.REQUIRED : Need.UNANSWERED)
        .findFirst();
  }

  /**
   * Reads the decisions on which organisations to train with. Old consent is marked as expired
   * instead of dropped, because it records which public keys were replaced.
   */
  static PartnerSets sets(PartnerHome home) {
    PartnerSets sets = new PartnerSets(List.of());
    for (String line : home.lines(PartnerFiles.EARLIER_SETS)) {
      String[] words = line.split(" ");
      Word word = Word.valueOf(words[0].toUpperCase(Locale.ROOT));
      Set<Partner> partners =
          Stream.of(words)
              .skip(1)
              .map(key -> PartnerSets.partner(key.replace(':', ' ')))
              .collect(Collectors.toSet());
      sets =
          switch (word) {
            case RELY -> sets;
            case YES -> sets.with(word, partners).with(Word.EXPIRED, partners);
            default -> sets.with(word, partners);
          };
    }
    return sets;
  }

  /**
   * If the old file has any decision about a run without differential privacy, the next training
   * from scratch needs the owner's consent.
   */
  static RunConsent runs(PartnerHome home) {
    String decided = "(YES|NO|USUAL)\t\\S+\t(FRESH|CONTINUED)\t.*";
    if (home.lines(PartnerFiles.EARLIER_RUNS).stream().noneMatch(line -> line.matches(decided))) {
      return RunConsent.EMPTY;
    }
    return new RunConsent(
        Map.of(
            PartnerFiles.EARLIER_RUNS,
            new RunConsent.Entry(
                RunConsent.Answer.USUAL,
                "",
                RunConsent.Kind.FRESH,
                LocalDate.EPOCH,
                "",
                Set.of(),
                Map.of(),
                List.of(),
                Optional.empty())));
  }
}
