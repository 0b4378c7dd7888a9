/**
 * Trains the same task with several pruning policies. It tabulates their accuracy, time and
 * traffic.
 */
package io.coppice.experiments.compare;
