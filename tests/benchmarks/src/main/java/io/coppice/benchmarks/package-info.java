/** Measures aggregation, keepers, models and the relay. docs/performance.md has the results. */
package io.coppice.benchmarks;
