/**
 * Rebuilds the model as a fold over the log: {@code model(r + 1) = model(r) + meanDelta(r)},
 * restricted by the mask. Agents, the pruning service, evaluators and the audit all use this code,
 * so their models are identical bit by bit.
 */
package io.coppice.run.model;
