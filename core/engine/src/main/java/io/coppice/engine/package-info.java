/**
 * Forward and backward passes under a mask. Each layer chooses between dense and sparse kernels.
 */
package io.coppice.engine;
