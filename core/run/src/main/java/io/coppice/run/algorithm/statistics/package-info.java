/**
 * Federated statistics as a run of three rounds. Its result is a table for people, and the source
 * of the columns in a training run.
 */
package io.coppice.run.algorithm.statistics;
