package io.coppice.learning.training;

/** How good a model's answers are. Those of several test sets can be added up. */
public sealed interface Metrics permits ClassMetrics, NumberMetrics {}
