package io.coppice.audit;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.protocol.log.LogPosition;
import io.coppice.schemas.RoundValidated;
import io.coppice.schemas.RunStopped;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The result of a verification.
 *
 * @param runId the run
 * @param rounds verified rounds
 * @param lastRound the last verified round; one before the run's first if there is none
 * @param updates updates that were counted in these rounds
 * @param rejected submissions that were rejected
 * @param aggregates shards that were recomputed
 * @param masks masks that were decided again
 * @param checkpoints shards of checkpoints that were compared with the model
 * @param updateBytes bytes of the updates that were summed
 * @param finished whether the run's end is verified
 * @param earlyEnd who has finished the run before its last round, and why; empty if nobody has
 * @param head digest of the last verified entry of the chain, in hexadecimal; of a finished run,
 *     its seal; empty if there is none
 * @param sealedRound the last round that the given seal covers; null without a seal
 * @param signedPast how much of the run its agents have signed
 * @param link how far the link to an earlier run was checked; empty if there is none
 * @param outages which partners the sums lack, and which rounds were dropped
 * @param missingNoise a warning if the sums show that a keeper has added too little noise
 * @param scores the validation scores, oldest first, from the signed sums
 * @param pending the record that the log does not hold yet; empty if none is missing
 * @param withoutVerdict submissions after the last closed round, which have no verdict
 * @param junk the {@link Junk} that was skipped after the end of a finished run
 * @param violation the first violation; empty if there is none
 */
public record Verification(
    @JsonProperty("run") String runId,
    int rounds,
    int lastRound,
    long updates,
    long rejected,
    long aggregates,
    int masks,
    @JsonProperty("checkpointShards") long checkpoints,
    long updateBytes,
    boolean finished,
    @JsonIgnore Optional<RunStopped> earlyEnd,
    String head,
    Integer sealedRound,
    SignedPast signedPast,
    @JsonIgnore Optional<String> link,
    @JsonIgnore Optional<String> outages,
    @JsonIgnore Optional<Diagnostic> missingNoise,
    @JsonIgnore List<RoundValidated> scores,
    @JsonIgnore Optional<String> pending,
    int withoutVerdict,
    @JsonIgnore List<LogPosition> junk,
    @JsonIgnore Optional<Violation> violation) {

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int NAMED_JUNK = 5;

  /** Whether there is no violation. */
  @JsonProperty
  public boolean holds() {
    return violation.isEmpty();
  }

  /**
   * Says that the agents up to a round may be invented, as a clause that follows "Not proved".
   * Empty if the given seal covers that round.
   */
  public Optional<String> unprovedIdentities(int round) {
    return sealedRound != null && sealedRound >= round
        ? Optional.empty()
        : Optional.of(
            "the agents' identities%s, because an operator can invent agents. To rule that out, get the run's seal from a partner, and pass it as --seal"
                .formatted(sealedRound == null ? "" : " after " + Figures.round(sealedRound)));
  }

  /** Appends a sentence that names the junk to a verdict, if there is any junk. */
  public String withJunk(String verdict) {
    if (junk.isEmpty()) {
      return verdict;
    }
    return "%s Ignored %s after the run's end: %s%s."
        .formatted(
            verdict,
            Figures.count(junk.size(), "junk record"),
            junk.stream().limit(NAMED_JUNK).map(String::valueOf).collect(Collectors.joining(", ")),
            junk.size() > NAMED_JUNK ? " and " + (junk.size() - NAMED_JUNK) + " more" : "");
  }

  /** The result for programs (docs/audit.md). */
  public ObjectNode json() {
    ObjectNode json = JSON.valueToTree(this);
    earlyEnd.ifPresent(
        end ->
            json.putObject("earlyEnd")
                .put("cause", end.getCause().name())
                .put("issuer", end.getIssuer())
                .put("reason", end.getReason()));
    link.ifPresent(checked -> json.put("link", checked));
    outages.ifPresent(text -> json.put("outages", text));
    missingNoise.ifPresent(warning -> json.put("missingNoise", warning.text()));
    missingNoise.ifPresent(warning -> json.putArray("diagnostics").add(warning.toJson()));
    pending.ifPresent(missing -> json.put("pending", missing));
    ArrayNode skipped = json.putArray("junk");
    junk.forEach(
        at ->
            skipped
                .addObject()
                .put("topic", at.topic().suffix())
                .put("partition", at.partition())
                .put("offset", at.offset()));
    violation.ifPresent(
        fault -> {
          ObjectNode found =
              json.putObject("violation")
                  .put("topic", fault.topic().suffix())
                  .put("partition", fault.partition());
          fault.offset().ifPresent(offset -> found.put("offset", offset));
          found.put("field", fault.field()).put("what", fault.what());
        });
    return json;
  }
}
