/**
 * Decodes the aggregator's input, and encodes its stored state. Both halves of the topology use it.
 */
package io.coppice.aggregator.records;
