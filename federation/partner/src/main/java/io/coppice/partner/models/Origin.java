package io.coppice.partner.models;

import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.StoredJson;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The result of verifying where a run's initial weights come from. It is stored, because the
 * records that prove it may be archived later. Its key is the digest of the run's definition,
 * because run ids can repeat after a backup is restored.
 *
 * @param series the id of the first run in its chain of retrainings
 * @param trust the strongest trust assumption that any run in that chain needs
 */
record Origin(String series, Trust trust) {

  /** Whom the owner must trust for the weights, from the weakest assumption to the strongest. */
  enum Trust {
    NOBODY("Its initial weights were traced back to a seed or the pretrained MobileNet."),
    KEEPERS("For the links to earlier runs, you rely on the signatures of their keepers."),
    OWNER("It descends from weights that you accepted when asked, or with 'coppice model use'."),
    OPERATOR(
        "It descends from unverified weights from the operator, which you have chosen to trust.");

    final String sentence;

    Trust(String sentence) {
      this.sentence = sentence;
    }
  }

  Origin needing(Trust more) {
    return more.compareTo(trust) > 0 ? new Origin(series, more) : this;
  }

  /**
   * Reads a run's origin; empty if it is missing or damaged, or rests on trust in the operator that
   * the owner has revoked.
   *
   * @throws UserError if it needs a newer Coppice
   */
  static Optional<Origin> read(PartnerHome home, String definition) {
    String name = PartnerFiles.ORIGINS + "/" + definition;
    List<String> lines = home.lines(name);
    boolean isKnown = Stream.of(Trust.values()).map(Trust::name).anyMatch(lines::contains);
    if (lines.size() > 2 || (lines.size() == 2 && !isKnown && lines.getLast().matches("[A-Z_]+"))) {
      throw StoredJson.needsNewer(home.file(name), lines.getLast());
    }
    return Stream.of(Trust.values())
        .filter(trust -> lines.size() == 2 && lines.getLast().equals(trust.name()))
        .filter(trust -> trust != Trust.OPERATOR || home.trustsOperatorWeights())
        .map(trust -> new Origin(lines.getFirst(), trust))
        .findAny();
  }

  /** Whether any stored origin belongs to this chain of retrainings. */
  static boolean hasSeries(PartnerHome home, String series) {
    return Stream.ofNullable(home.file(PartnerFiles.ORIGINS).toFile().list())
        .flatMap(Stream::of)
        .filter(name -> !name.endsWith(".part"))
        .flatMap(definition -> read(home, definition).stream())
        .anyMatch(origin -> origin.series.equals(series));
  }

  void write(PartnerHome home, String definition) {
    synchronized (Origin.class) { // concurrent writes would use the same temporary file
      home.subdirectory(PartnerFiles.ORIGINS);
      home.write(
          PartnerFiles.ORIGINS + "/" + definition,
          "The series of a run, and whom you trust for its initial weights.",
          Stream.of(series, trust));
    }
  }
}
