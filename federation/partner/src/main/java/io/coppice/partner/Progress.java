package io.coppice.partner;

import io.coppice.protocol.relay.Traffic;
import java.util.OptionalDouble;

/**
 * How far a run has come, as one of its members sees it.
 *
 * @param round the round that is being trained, counted from 0
 * @param rounds the number of rounds in all, unless the run stops early
 * @param secondsLeft an estimate; empty in the first rounds, and while the run is stalled
 * @param traffic of this member since it found the run. It includes other runs at the same time
 * @param isResumed whether the run had trained before this member started, so that {@code traffic}
 *     lacks the earlier rounds
 */
public record Progress(
    String run,
    int round,
    int rounds,
    OptionalDouble secondsLeft,
    Traffic traffic,
    boolean isResumed) {}
