/** Metrics about runs, rounds and shards. They never influence a result. */
package io.coppice.aggregator.observe;
