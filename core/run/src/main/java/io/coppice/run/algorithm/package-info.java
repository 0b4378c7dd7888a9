/**
 * What algorithms are built from: one base for those that train a network, and one for exact sums.
 * Each algorithm has its own package below this one, and no service names it.
 */
package io.coppice.run.algorithm;
