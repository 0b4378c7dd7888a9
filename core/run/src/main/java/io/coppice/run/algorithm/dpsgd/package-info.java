/**
 * Differentially private gradient descent (DP-SGD; Abadi et al., 2016). Agents add clipped
 * gradients, and keepers add the noise.
 */
package io.coppice.run.algorithm.dpsgd;
