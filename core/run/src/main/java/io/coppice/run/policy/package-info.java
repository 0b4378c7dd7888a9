/**
 * The pruning policies, which decide during a run which weights stay active. Start with {@link
 * io.coppice.run.policy.MaskPolicy}; core/pruning/README.md leads to the arithmetic of each policy.
 */
package io.coppice.run.policy;
