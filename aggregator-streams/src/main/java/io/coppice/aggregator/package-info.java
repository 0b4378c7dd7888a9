/**
 * The Kafka Streams application that aggregates updates. It wires shard sums and round coordination
 * into one topology.
 */
package io.coppice.aggregator;
