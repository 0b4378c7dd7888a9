/**
 * Federated statistics of tables: histograms and word counts as vectors that can be summed. The
 * columns, words, knots and class shares of a definition follow from the sums.
 */
package io.coppice.data.statistics;
