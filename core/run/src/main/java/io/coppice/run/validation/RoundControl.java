package io.coppice.run.validation;

import io.coppice.run.RunDefinition;
import io.coppice.schemas.MaskPublished;
import io.coppice.schemas.PruningPolicy;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * How the next round of a {@linkplain RunDefinition#usesValidation steered} run trains. It travels
 * in the figures of a mask, so keepers and audit recompute it like any other mask decision.
 *
 * @param width neurons in each hidden layer
 * @param rate factor on the scheduled learning rate, from 0 to 1; 0 ends the run
 * @param sums of the round before; empty if they say nothing
 */
public record RoundControl(
    int width, double rate, Validity validity, Optional<ValidationSums> sums) {

  /** The network whose width can change. */
  public static final String NETWORK = "elastic";

  // What owners agree to. A run beyond these limits needs a yes of its own.
  public static final int MAX_WIDTH = 128;
  public static final double MAX_LEARNING_RATE = 0.5;
  public static final int MAX_ROUNDS = 50;

  /** The narrowest network that a budget may ask for. Its half is trained, too. */
  public static final int MIN_WIDTH = 4;

  /** The limits on width, learning rate and rounds, as text for the consent form. */
  public static final String LIMITS =
      "up to %d neurons per layer, a learning rate of up to %s, and up to %d rounds"
          .formatted(MAX_WIDTH, MAX_LEARNING_RATE, MAX_ROUNDS);

  /** The width may change in this share of the rounds. The rest is for settling. */
  private static final double SIZING_SHARE = 0.6;

  /** What a round's validation sums were worth. */
  public enum Validity {
    VALID,
    /** A partner has too few people to hold some out. */
    TOO_FEW,
    /** Honest agents cannot have sent them. */
    IMPOSSIBLE;

    /** As a mask's {@code stopReason}. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }

    /** The inverse of {@link #word}; empty for the reasons of other policies. */
    public static Optional<Validity> named(String word) {
      return Stream.of(values()).filter(one -> one.word().equals(word)).findAny();
    }
  }

  /** Reads a mask. Whatever it claims, width and rate stay within the definition's limits. */
  public static RoundControl of(RunDefinition run, MaskPublished mask) {
    Map<String, Double> figures = new HashMap<>();
    // No decision stands behind the first mask, so nobody has verified its figures.
    mask.getFigures().stream()
        .filter(_ -> mask.getVersion() > 0)
        .filter(figure -> Double.isFinite(figure.getValue()))
        .forEach(figure -> figures.put(figure.getName(), figure.getValue()));
    PruningPolicy limits = run.definition().getPruning();
    String reason = mask.getDecision() == null ? "" : mask.getDecision().getStopReason();
    ValidationSums sums =
        new ValidationSums(
            figures.getOrDefault("agents", 0.0).intValue(),
            figures.getOrDefault("error", 0.0),
            figures.getOrDefault("half_error", 0.0),
            figures.getOrDefault("guess_error", 0.0));
    return new RoundControl(
        Math.clamp(
            figures.getOrDefault("width", (double) limits.getWidth()).longValue(),
            2,
            limits.getMaxWidth()),
        Math.clamp(figures.getOrDefault("rate", 1.0), 0, 1),
        Validity.named(reason).orElse(Validity.VALID),
        Optional.of(sums).filter(found -> found.guessError() > 0));
  }

  /** The figures that {@link #of} reads. */
  public Map<String, Double> figures() {
    Map<String, Double> figures = new HashMap<>(Map.of("width", (double) width, "rate", rate));
    sums.ifPresent(
        found ->
            figures.putAll(
                Map.of(
                    "agents",
                    (double) found.agents(),
                    "error",
                    found.error(),
                    "half_error",
                    found.halfError(),
                    "guess_error",
                    found.guessError())));
    return figures;
  }

  /** Whether a mask of any run says that no further round should open. */
  public static boolean ends(RunDefinition run, MaskPublished mask) {
    return run.usesValidation() && of(run, mask).rate == 0;
  }

  /** Whether the width may still change after a round. */
  public static boolean maySize(RunDefinition run, int round) {
    return !run.prunesNothing() && round < SIZING_SHARE * run.definition().getRounds();
  }
}
