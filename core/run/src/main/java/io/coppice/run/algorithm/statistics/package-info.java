/** Federated histograms as a run of one round. Its result gives a table's preprocessing. */
package io.coppice.run.algorithm.statistics;
