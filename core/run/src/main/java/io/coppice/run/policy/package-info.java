/** Pruning policies, found by name. docs/algorithms.md shows how to write one. */
package io.coppice.run.policy;
