/**
 * Local SGD, the clipped gradients of DP-SGD, initial pruning and evaluation. Each works on one
 * data set.
 */
package io.coppice.learning.training;
