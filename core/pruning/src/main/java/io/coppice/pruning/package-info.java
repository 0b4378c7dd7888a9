/**
 * The arithmetic of mask decisions: PruneFL, structured pruning and the baselines. Cost models say
 * what a weight costs.
 */
package io.coppice.pruning;
