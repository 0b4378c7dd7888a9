package io.coppice.learning.training;

/**
 * The metrics of a classifier or a regression on a test set. Those of several test sets can be
 * merged.
 */
public sealed interface Metrics permits ClassMetrics, NumberMetrics {}
