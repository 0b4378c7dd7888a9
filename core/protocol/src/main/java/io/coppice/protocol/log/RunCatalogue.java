package io.coppice.protocol.log;

import io.coppice.protocol.RunDefinition;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * All runs of a log or a bundle, each list oldest first.
 *
 * @param unreadable the runs whose definition this version cannot read, usually because a newer one
 *     has written it
 */
public record RunCatalogue(List<RunDefinition> runs, List<RefusedRun> unreadable) {

  public static final RunCatalogue EMPTY = new RunCatalogue(List.of(), List.of());

  public RunCatalogue {
    runs = runs.stream().sorted(Comparator.comparingLong(RunDefinition::since)).toList();
    unreadable = unreadable.stream().sorted(Comparator.comparingLong(RefusedRun::since)).toList();
  }

  /** The ids of all runs; the unreadable ones come last. */
  public List<String> ids() {
    return Stream.concat(
            runs.stream().map(RunDefinition::id), unreadable.stream().map(RefusedRun::id))
        .toList();
  }

  /**
   * A run by its id; the newest if the id is empty.
   *
   * @throws io.coppice.common.user.UserError if that run is unreadable
   */
  public Optional<RunDefinition> find(Optional<String> runId) {
    Optional<RunDefinition> found =
        runs.reversed().stream().filter(run -> runId.orElse(run.id()).equals(run.id())).findFirst();
    for (RefusedRun run : unreadable.reversed()) {
      if (runId.orElse(run.id()).equals(run.id())
          && found.stream().allMatch(other -> other.since() < run.since())) {
        throw run.error();
      }
    }
    return found;
  }
}
