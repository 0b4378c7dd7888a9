/** Fits a pretrained network to images in one or two rounds of sums. Agents only run it forward. */
package io.coppice.run.algorithm.solve;
