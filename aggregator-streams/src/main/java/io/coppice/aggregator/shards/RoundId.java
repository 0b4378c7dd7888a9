package io.coppice.aggregator.shards;

/** One round of one run. */
record RoundId(String runId, int round) {}
