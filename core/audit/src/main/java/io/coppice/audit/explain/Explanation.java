package io.coppice.audit.explain;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import io.coppice.schemas.CloseReason;
import io.coppice.schemas.MaskOrigin;
import io.coppice.schemas.RejectReason;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/**
 * The explanation of a round. A {@code record} is a place in the log, such as {@code rounds-3@18}.
 *
 * @param lastRound the run's last round by its definition
 * @param round the explained round
 * @param mask the mask in force in the round
 * @param decision the new mask for the next round; null if there is none
 * @param decisionDue whether the definition asks for a mask decision after this round
 */
public record Explanation(
    String run,
    String network,
    String policy,
    int lastRound,
    int lastClosedRound,
    int round,
    Facts facts,
    MaskInForce mask,
    PruneFlDecision decision,
    boolean decisionDue) {

  private static final ObjectMapper JSON =
      new ObjectMapper()
          .setDefaultPropertyInclusion(JsonInclude.Include.NON_NULL)
          .registerModule(
              new SimpleModule().addSerializer(Instant.class, ToStringSerializer.instance));

  /**
   * Returns the explanation as JSON, with the record components as field names. Times are ISO 8601.
   */
  public ObjectNode json() {
    return JSON.valueToTree(this);
  }

  /**
   * Who took part.
   *
   * @param openings the first, and one more at every deadline without a quorum
   * @param unblindedBy keepers that unblinded the sum of a private run
   * @param asked the agents that were asked in any opening, in ascending order
   * @param contributions the updates in the aggregate, in ascending order of agents
   * @param rejections in ledger order, also of agents that then contributed another update
   * @param silent agents that were asked, but sent no update
   */
  public record Facts(
      List<Opening> openings,
      Closing closing,
      List<String> unblindedBy,
      List<String> asked,
      List<Contribution> contributions,
      List<Rejection> rejections,
      List<String> silent) {}

  /**
   * @param deadlineAt after this time a quorum is enough to close the round
   */
  public record Opening(
      Instant openedAt, Instant deadlineAt, List<String> participants, String record) {}

  /**
   * @param seconds since the first opening
   */
  public record Closing(Instant closedAt, CloseReason reason, double seconds, String record) {}

  /**
   * An update in the aggregate. What the agent states is null if its submission is not in the log.
   * In a private run, agents do not state loss and time.
   *
   * @param weight in the mean, in samples
   * @param share of the total weight, in (0, 1]
   * @param trainLoss mean loss of the local steps
   * @param signed whether there is a signature; {@code audit verify} checks it
   */
  public record Contribution(
      String agent,
      long weight,
      double share,
      Double trainLoss,
      Double trainSeconds,
      Long payloadBytes,
      Boolean signed,
      String record) {}

  /**
   * @param detail what was found and what was expected
   */
  public record Rejection(
      String agent, RejectReason reason, String detail, Instant rejectedAt, String record) {}

  /**
   * The mask in force.
   *
   * @param effectiveRound the first round under it
   * @param estimatedSeconds of a round under it, by the run's cost model
   * @param recomputation of the run's first mask; null for later ones, which the explanation of the
   *     round before them recomputes
   */
  public record MaskInForce(
      int version,
      int effectiveRound,
      MaskOrigin origin,
      double density,
      int activeParameters,
      double estimatedSeconds,
      Recomputation recomputation,
      String record) {}

  /**
   * A new mask, and why it is as it is.
   *
   * @param stopReason what ended the decision; null if the record lacks it, like the next three
   * @param decrease fraction of each layer's active weights that was offered for removal
   * @param objectiveBefore importance per second of a round under the mask in force; 0 if the
   *     policy has no such objective
   * @param objectiveAfter importance per second under the new mask
   * @param figures further figures of the policy (docs/log-format.md)
   * @param costModel the cost model behind the decision
   * @param bytesPerSecond the link's speed in that model; null unless agents have measured it
   * @param statedSpeeds the bytes per second that each contributor has stated, by agent
   * @param secondsBefore what it estimates for a round under the mask in force
   * @param secondsAfter what it estimates for a round under the new mask
   */
  public record PruneFlDecision(
      int version,
      Recomputation recomputation,
      double densityBefore,
      double densityAfter,
      String stopReason,
      Double decrease,
      Double objectiveBefore,
      Double objectiveAfter,
      Map<String, Double> figures,
      String costModel,
      Double bytesPerSecond,
      Map<String, Double> statedSpeeds,
      double secondsBefore,
      double secondsAfter,
      List<LayerChange> layers,
      String record) {}

  /**
   * What a decision changed in a layer. A policy that compares importance removes weights whose
   * importance per second is below the new objective, and lets those above it grow again.
   *
   * @param weights all weights of the layer
   * @param before active weights before the decision
   * @param removed weights that were active and no longer are
   * @param regrown weights that were not active and now are
   * @param secondsPerWeight what an active weight adds to a round, by the cost model
   * @param mostRemoved the highest importance per second of a removed weight; null if there is
   *     none, or the policy does not compare importance
   * @param leastRegrown the lowest of a regrown weight; null in the same cases
   */
  public record LayerChange(
      String name,
      int weights,
      int before,
      int removed,
      int regrown,
      int after,
      double secondsPerWeight,
      Double mostRemoved,
      Double leastRegrown) {}

  /**
   * Whether a published mask is the one that follows from the log.
   *
   * @param reason which fields differ, or why the mask cannot be recomputed; null if it is the same
   */
  public record Recomputation(Outcome outcome, String reason) {

    static Recomputation of(List<String> differences) {
      return differences.isEmpty()
          ? new Recomputation(Outcome.SAME, null)
          : new Recomputation(Outcome.DIFFERENT, String.join(", ", differences));
    }
  }

  /** The result of a recomputation. */
  public enum Outcome {
    /** The published mask equals the recomputed one, bit for bit. */
    SAME,
    /** The published mask is wrong. */
    DIFFERENT,
    /** The log lacks the records to recompute it. */
    IMPOSSIBLE
  }
}
