/**
 * Base classes for algorithms: one for those that train a network, and one for exact sums. Each
 * algorithm has its own package below this one, and services never refer to it by name.
 */
package io.coppice.run.algorithm;
