package io.coppice.run.view;

import java.util.Optional;

/**
 * Figures of a closed round.
 *
 * @param round from 0; -1 for the initial model
 * @param contributors number of admitted updates
 * @param rejected number of rejected updates
 * @param verdict the evaluation of the model after the round; empty if there is none yet
 * @param mask the mask of the next round
 * @param bytesUp bytes of the records that all agents sent since their previous updates
 * @param bytesDown the same for the records that they read. Neither counts keepers or network
 *     protocols
 * @param seconds time since the previous round closed, without time in which the run was stopped or
 *     all agents were gone
 * @param estimatedSeconds estimate by the definition's cost model, under the next mask
 * @param trainSeconds mean time of local training
 */
public record RoundProgress(
    int round,
    int contributors,
    int rejected,
    Optional<MetricsSummary> verdict,
    MaskSize mask,
    long bytesUp,
    long bytesDown,
    double seconds,
    double estimatedSeconds,
    double trainSeconds) {}
