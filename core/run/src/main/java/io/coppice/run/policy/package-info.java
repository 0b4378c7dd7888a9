/** Pruning policies, found by name. docs/policies.md shows how to write one. */
package io.coppice.run.policy;
