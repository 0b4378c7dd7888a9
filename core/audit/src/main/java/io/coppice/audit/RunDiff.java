package io.coppice.audit;

import static io.coppice.learning.Preconditions.checkArgument;

import io.coppice.audit.RoundReader.Round;
import io.coppice.run.RunDefinition;
import io.coppice.run.log.EvidenceSource;
import io.coppice.schemas.AggregateShard;
import io.coppice.schemas.Contributor;
import java.util.List;
import java.util.Optional;
import java.util.function.IntConsumer;

/**
 * Finds the first round in which the masks or aggregates of two runs differ. Trusts both logs;
 * {@code audit verify} checks them. Memory holds one round of each run.
 */
public final class RunDiff {

  /**
   * How far two runs are equal.
   *
   * @param equalRounds number of equal rounds, including initial pruning
   * @param contributorsFrom the first round with other contributors or weights; null if there is
   *     none. It does not make runs different
   * @param difference the first difference; null if there is none as far as both runs go
   * @param firstEnd why the first run has no further round; null if there may be one
   * @param secondEnd the same of the second run
   */
  public record Result(
      int equalRounds,
      Integer contributorsFrom,
      Difference difference,
      String firstEnd,
      String secondEnd) {}

  /**
   * Where two runs differ.
   *
   * @param in {@code masks}, {@code aggregates} or {@code importance}
   * @param shard index of the aggregate's shard; null for masks
   */
  public record Difference(int round, String in, Integer shard) {}

  private RunDiff() {}

  /**
   * Compares two runs, whose logs may be the same one.
   *
   * @param progress receives the number of every equal round
   * @throws IllegalArgumentException if the runs cannot be compared
   */
  public static Result compare(
      EvidenceSource firstLog,
      RunDefinition firstRun,
      EvidenceSource secondLog,
      RunDefinition secondRun,
      IntConsumer progress) {
    checkArgument(
        firstRun.layout().equals(secondRun.layout())
            && firstRun.shards().equals(secondRun.shards())
            && firstRun.firstRound() == secondRun.firstRound(),
        "The runs cannot be compared: their network, shard-values or initial pruning differ.");
    int equalRounds = 0;
    Integer contributorsFrom = null;
    Difference difference = null;
    try (RoundReader first = new RoundReader(firstLog, firstRun);
        RoundReader second = new RoundReader(secondLog, secondRun)) {
      Optional<Round> one = first.next();
      Optional<Round> other = second.next();
      while (one.isPresent() && other.isPresent() && difference == null) {
        int round = one.get().number();
        if (contributorsFrom == null
            && !contributors(one.get()).equals(contributors(other.get()))) {
          contributorsFrom = round;
        }
        difference = difference(one.get(), other.get());
        if (difference == null) {
          equalRounds++;
          progress.accept(round);
          one = first.next();
          other = second.next();
        }
      }
      return new Result(
          equalRounds,
          contributorsFrom,
          difference,
          first.end().orElse(null),
          second.end().orElse(null));
    }
  }

  private static List<List<?>> contributors(Round round) {
    List<Contributor> contributors = round.closed().getContributors();
    return contributors.stream().<List<?>>map(c -> List.of(c.getAgentId(), c.getWeight())).toList();
  }

  /** The first difference of two rounds; null if they are equal. */
  private static Difference difference(Round one, Round other) {
    if (!one.mask().getLayers().equals(other.mask().getLayers())) {
      return new Difference(one.number(), "masks", null);
    }
    Difference deltas = difference(one.number(), "aggregates", one.deltas(), other.deltas());
    return deltas == null
        ? difference(one.number(), "importance", one.uploads(), other.uploads())
        : deltas;
  }

  private static Difference difference(
      int round, String in, List<AggregateShard> one, List<AggregateShard> other) {
    for (int s = 0; s < Math.max(one.size(), other.size()); s++) {
      if (s >= one.size()
          || s >= other.size()
          || !one.get(s).getValues().equals(other.get(s).getValues())) {
        return new Difference(round, in, s);
      }
    }
    return null;
  }
}
