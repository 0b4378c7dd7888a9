/**
 * The histograms of a table, as vectors that can be summed. Its preprocessing follows from their
 * sum.
 */
package io.coppice.data.statistics;
