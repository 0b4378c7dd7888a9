/**
 * A run's <em>definition</em>, which is the record of all its settings, and what follows from it.
 * This package also converts between log records and the types of the learning module.
 *
 * <p>A model is a mask plus one flat array of its active parameters. In <em>layout order</em>, its
 * tensors follow each other as the {@code ParameterLayout} lists them. A <em>mask</em> says which
 * weights are <em>active</em>, that is, not pruned.
 *
 * <p>A <em>private</em> run uses secure aggregation, and an <em>open</em> run does not. A private
 * run <em>with noise</em> also has differential privacy.
 */
package io.coppice.run;
