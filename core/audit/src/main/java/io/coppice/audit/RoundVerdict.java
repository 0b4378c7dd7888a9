package io.coppice.audit;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;

/**
 * A verified round.
 *
 * @param round from 0
 * @param maskVersion the mask in force
 * @param density of that mask
 * @param contributors updates that were counted
 * @param rejected submissions that were rejected since the previous round
 * @param aggregates shards that were recomputed
 * @param voided aggregates that count as zero because their sum was out of range; only in private
 *     runs
 * @param updateBytes bytes of the updates that were summed
 * @param newDensity density of the mask that was decided after the round; null if there was none
 * @param checkpoints shards of checkpoints that were compared with the model after the round
 * @param digest the ledger's digest of the round, in hexadecimal
 */
public record RoundVerdict(
    int round,
    int maskVersion,
    double density,
    int contributors,
    int rejected,
    int aggregates,
    @JsonInclude(JsonInclude.Include.NON_DEFAULT) int voided,
    long updateBytes,
    @JsonInclude(JsonInclude.Include.NON_NULL) Double newDensity,
    @JsonProperty("checkpointShards") int checkpoints,
    String digest) {}
