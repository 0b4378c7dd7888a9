/**
 * Computes the forward and backward passes of pruned networks. Each layer chooses between dense and
 * sparse kernels. Start with {@link io.coppice.engine.Network}.
 *
 * <p>The comments use these terms:
 *
 * <ul>
 *   <li>An <em>active</em> weight is one that the mask has not pruned.
 *   <li><em>Layout order</em> is all parameters as one flat vector: tensor after tensor, each
 *       row-major.
 *   <li>A <em>map</em> is the feature map of one channel.
 *   <li>A <em>run</em> is a contiguous range of floats, such as one row of a map with all its
 *       samples.
 *   <li>A <em>pitch</em> is the distance between the starts of two rows, maps or samples, in
 *       floats.
 *   <li><em>Slack</em> is spare room after a run, so that kernels can read and write whole SIMD
 *       vectors.
 * </ul>
 */
package io.coppice.engine;
