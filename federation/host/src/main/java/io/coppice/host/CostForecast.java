package io.coppice.host;

import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.protocol.Role;
import io.coppice.run.SizeLimit;
import io.coppice.run.TrainingPlan;
import io.coppice.run.policy.SolveRounds;
import io.coppice.run.settings.KnownNetwork;
import io.coppice.run.settings.Settings;
import io.coppice.run.view.RunCosts;
import io.coppice.run.view.RunCosts.Traffic;
import io.coppice.service.HostReport.Capacity;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Tells the operator what a large run will cost. It refuses only a run that cannot fit the host
 * even in the best case, and warns of one that may not fit.
 */
final class CostForecast {

  private static final int LARGE_PARAMETERS = 1_000_000;
  private static final long LARGE_HEAP_BYTES = 50_000_000;
  private static final double LARGE_LOG_BYTES = 1e9;

  /** The speed of a forward pass with its sums, on one core. */
  private static final double MULTIPLICATIONS_PER_SECOND = 1e10;

  private final TrainingPlan run;
  private final Optional<Capacity> host;
  private final RunCosts least;
  private final RunCosts most;

  /**
   * @param host empty if it is unknown. This process's own limits say nothing about the host's.
   */
  CostForecast(TrainingPlan run, Optional<Capacity> host) {
    this.run = run;
    this.host = host;
    this.least =
        RunCosts.least(
            run, run.lastRound() + 1, Settings.asked(run.definition().getParticipation()));
    this.most = RunCosts.most(run);
  }

  /**
   * @throws UserError if the run cannot fit the host
   */
  void check() {
    int rounds = run.lastRound() + 1;
    int patience = run.definition().getEvaluation().getPatience();
    int quorum = run.definition().getParticipation().getQuorum();
    RunCosts shortest =
        RunCosts.least(run, patience > 0 ? Math.min(patience, rounds) : rounds, quorum);
    List<Diagnostic> shortages = shortages(shortest.log(), RunCosts.leastHostHeap(run));
    if (!shortages.isEmpty()) {
      List<String> lines = new ArrayList<>(List.of("The run does not fit the host."));
      shortages.forEach(shortage -> lines.add(shortage.text()));
      costs().forEach(cost -> lines.add(cost.text()));
      throw UserError.failed("%s", String.join(System.lineSeparator(), lines));
    }
  }

  /** The costs of a large run, and warnings if a run may not fit. */
  List<Diagnostic> diagnostics() {
    List<Diagnostic> all = new ArrayList<>(costs());
    all.addAll(shortages(most.log(), RunCosts.hostHeap(run)));
    return all;
  }

  private boolean isLarge() {
    return run.layout().size() >= LARGE_PARAMETERS
        || RunCosts.agentHeap(run).total() >= LARGE_HEAP_BYTES
        || most.log() >= LARGE_LOG_BYTES;
  }

  /** Whether the run makes a user's pretrained network fit a size limit. */
  private boolean isShrunk() {
    return run.algorithm().solvesHead()
        && SizeLimit.of(run.definition()).isSet()
        && run.continuesFrom().isEmpty()
        && !KnownNetwork.isIn(run.definition());
  }

  private List<Diagnostic> costs() {
    if (!isLarge() && !isShrunk()) {
      return List.of();
    }
    List<Diagnostic> lines = new ArrayList<>();
    lines.add(
        Diagnostic.info(
            "Estimated costs of %s%s:",
            Figures.count(run.lastRound() + 1, "round"),
            least.agent().total() < most.agent().total()
                ? ", depending on how much is pruned"
                : ""));
    if (run.keepers().stream().anyMatch(Role.PARTNER::includes)) {
      lines.add(traffic("A partner with a keeper", RunCosts::keeper));
    }
    lines.add(
        traffic(run.isPrivate() ? "A partner without a keeper" : "A partner", RunCosts::agent));
    lines.add(
        Diagnostic.info(
            "  Each partner needs %s of memory, of which %s are Java's heap. Its data and any Python script need more.",
            Figures.bytes(RunCosts.partnerMemory(run)), Figures.bytes(RunCosts.partnerHeap(run))));
    if (run.algorithm().solvesHead()) {
      double work = new SolveRounds(run.definition()).multiplicationsPerImage();
      lines.add(
          Diagnostic.info(
              "  Each partner computes for about %s per 100 photos on one core of a laptop.",
              Figures.duration(Math.ceil(100 * work / MULTIPLICATIONS_PER_SECOND))));
    }
    lines.add(
        Diagnostic.info(
            "  The host needs %s of disk, and %s of memory for Java's heap.",
            range(least.log(), most.log()), Figures.bytes(RunCosts.hostHeap(run))));
    if (host.flatMap(Capacity::freeDisk).isEmpty()) {
      lines.add(
          Diagnostic.info(
              "  Check the host's %s yourself, because this command has no access to the figures.",
              host.isEmpty() ? "disk and memory" : "disk"));
    }
    if (!run.algorithm().solvesHead()) {
      lines.add(
          Diagnostic.info(
              "To save traffic and disk, use fewer --rounds, or train fewer parameters."));
    } else if (new SolveRounds(run.definition()).refits()) {
      lines.add(
          Diagnostic.info(
              "To save traffic and time, --rounds 2 leaves out the refit, which costs accuracy."));
    }

    if (run.isPrivate() && run.allPartnersKeep()) {
      lines.add(
          Diagnostic.info(
              "A partner on a thin link can decline its keeper with 'coppice join --no-keeper'. It must then trust the other keepers, who download more."));
    }
    return lines;
  }

  private Diagnostic traffic(String who, Function<RunCosts, Traffic> role) {
    Traffic low = role.apply(least);
    Traffic high = role.apply(most);
    return Diagnostic.info(
        "  %s uploads %s, and downloads %s.",
        who, range(low.up(), high.up()), range(low.down(), high.down()));
  }

  private static String range(double low, double high) {
    return (high > 1.1 * low ? Figures.bytes(low) + " to " : "") + Figures.bytes(high);
  }

  private List<Diagnostic> shortages(double disk, long heap) {
    List<Diagnostic> shortages = new ArrayList<>();
    Optional<Long> free = host.flatMap(Capacity::freeDisk);
    if (free.isPresent() && free.get() < disk) {
      shortages.add(
          Diagnostic.warning(
              "low-disk-space",
              "The run's log needs %s, but the host's disk has only %s free. Free some space, for example with 'coppice run archive RUN --out OTHER-DISK'.",
              range(least.log(), most.log()),
              Figures.bytes(free.get())));
    }
    if (isLarge() && host.isPresent() && host.get().heap() < heap) {
      long need = RunCosts.hostHeap(run);
      shortages.add(
          Diagnostic.warning(
              "low-host-memory",
              "The run needs about %s of memory, but 'coppice host' may use only %s. Restart it with more, such as with COPPICE_JAVA_OPTS=-Xmx%dg.",
              Figures.bytes(need),
              Figures.bytes(host.get().heap()),
              Math.ceilDiv(need, 1_000_000_000)));
    }
    return shortages;
  }
}
