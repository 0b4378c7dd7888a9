/**
 * Checks and sums the shards of updates, one partition each. Sums follow the order of offsets, so a
 * replay gives the same bits.
 */
package io.coppice.aggregator.shards;
