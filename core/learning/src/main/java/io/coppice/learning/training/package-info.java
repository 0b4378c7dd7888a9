/**
 * Local SGD, the clipped gradients of DP-SGD, initial pruning and evaluation. Each works on one
 * data set.
 *
 * <p>A model is a mask plus one flat array of its active parameters. In <em>layout order</em>, its
 * tensors follow each other as the {@code ParameterLayout} lists them. A <em>mask</em> says which
 * weights are <em>active</em>, that is, not pruned. A <em>record</em> is what differential privacy
 * protects, such as all samples of one person.
 */
package io.coppice.learning.training;
