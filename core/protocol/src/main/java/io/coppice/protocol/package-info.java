/**
 * The rules of the log, without any training. A run is a definition and a ledger of rounds. In each
 * round, agents send vectors, and the aggregator publishes their sum. An update consists of a
 * <em>delta</em>, usually the change of the weights, and sometimes an <em>upload</em>: importance
 * for pruning, or validation sums. Both are cut into <em>shards</em> that each fit one Kafka
 * record. A signed <em>submission</em> lists the shards' digests.
 *
 * <p>Start with {@link io.coppice.protocol.RunDefinition}, then read {@code ledger.RunState}.
 */
package io.coppice.protocol;
