/**
 * Federated averaging (McMahan et al., 2017), with PruneFL's initial pruning and importance. Its
 * rules keep the sums of a private run from showing single people.
 */
package io.coppice.run.algorithm.fedavg;
