package io.coppice.partner.trainer;

import io.coppice.consent.CohortHistory;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.protocol.RefusedException;
import io.coppice.run.settings.DisclosureLimits;
import io.coppice.schemas.AbsenceReason;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Prevents differencing attacks on a {@link Trainer}'s samples, which are known only by their
 * hashes. A <em>cohort</em> is the set of samples that a run uses. Any two cohorts must be equal or
 * differ in many samples: see {@link CohortHistory}.
 */
final class HashedCohorts {

  private static final int MIN = DisclosureLimits.MIN_SAMPLES;
  private static final Pattern NAME = Pattern.compile("[0-9a-f]{16}-\\d+");
  private static final SecureRandom SECRET = new SecureRandom();

  private final PartnerHome home;
  private final CohortHistory history = new CohortHistory(MIN, Stream.of());

  /**
   * Maps a sample's number in {@link #history} to its name in the file. The name is the sample's
   * hash, plus a counter that tells duplicates apart.
   */
  private final Map<Integer, String> names = new HashMap<>();

  private final BitSet last = new BitSet();
  private final int known;

  /** For each of the trainer's current samples, its number in {@link #history}. */
  private final int[] numbers;

  HashedCohorts(PartnerHome home, long[] hashes) {
    this.home = home;
    // Each line lists the samples added or removed since the previous cohort.
    for (String line : home.lines(PartnerFiles.TRAINER_SAMPLES)) {
      Stream.of(line.split(" ")).mapToInt(this::number).forEach(last::flip);
      history.add(last);
    }
    known = names.size();
    Map<Long, Integer> copies = new HashMap<>();
    numbers =
        LongStream.of(hashes)
            .mapToObj(
                hash ->
                    HexFormat.of().toHexDigits(hash) + "-" + copies.merge(hash, 1, Integer::sum))
            .mapToInt(this::number)
            .toArray();
  }

  /**
   * Returns the indices of the samples that are safe to use in a run with secure aggregation, but
   * without differential privacy.
   */
  int[] choose(Notifier say) {
    BitSet chosen = history.choose(bits(IntStream.range(0, numbers.length)), SECRET);
    int waiting = numbers.length - chosen.cardinality();
    if (waiting > 0) {
      say.info(
          "%d of your %d samples wait until at least %d change at once, because comparing sums could otherwise reveal one.",
          waiting, numbers.length, MIN);
    } else if (2 * chosen.get(0, known).cardinality()
        < Math.min(numbers.length, last.cardinality())) {
      say.info(
          "Most of your samples count as new. If you have only scaled them differently, the really new ones cannot be found: change at least %d at once.",
          MIN);
    }
    return IntStream.range(0, numbers.length).filter(i -> chosen.get(numbers[i])).toArray();
  }

  /** Adds a cohort to the history file. Call it before training on the cohort, and at most once. */
  void remember(int[] cohort) {
    BitSet change = bits(IntStream.of(cohort));
    if (history.add(change)) {
      change.xor(last);
      List<String> lines = new ArrayList<>(home.lines(PartnerFiles.TRAINER_SAMPLES));
      lines.add(change.stream().mapToObj(names::get).sorted().collect(Collectors.joining(" ")));
      home.write(PartnerFiles.TRAINER_SAMPLES, String.join("\n", lines) + "\n");
    }
  }

  private BitSet bits(IntStream samples) {
    return samples.map(i -> numbers[i]).collect(BitSet::new, BitSet::set, BitSet::or);
  }

  private int number(String name) {
    if (!NAME.matcher(name).matches()) {
      throw new RefusedException(
          AbsenceReason.DATA,
          "%s is damaged, or needs a newer Coppice. Upgrade, or restore it from your newest backup.",
          home.file(PartnerFiles.TRAINER_SAMPLES));
    }
    int number = history.number(name, name);
    names.put(number, name);
    return number;
  }
}
