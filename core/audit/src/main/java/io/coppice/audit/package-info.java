/**
 * Verifies a run from its evidence. It recomputes sums, masks and checkpoints, and checks all
 * signatures.
 */
package io.coppice.audit;
