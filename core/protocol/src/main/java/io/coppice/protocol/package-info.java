/**
 * The rules of the log, without any training. A run is a definition and a ledger of rounds. In each
 * round, agents send vectors, and the aggregator publishes their sum. Start with {@link
 * io.coppice.protocol.RunDefinition}, then read {@code ledger.RunState}.
 */
package io.coppice.protocol;
