/**
 * Federated averaging (McMahan et al., 2017), with a variant for tables. Agents here also do their
 * part of PruneFL: they measure each weight's importance, and one of them prunes the model before
 * round 0. {@code SumRules} refuses settings with which a private run could reveal single samples.
 */
package io.coppice.run.algorithm.fedavg;
