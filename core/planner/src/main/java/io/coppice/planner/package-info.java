/**
 * Chooses the default settings of a training run. {@link io.coppice.planner.RunPlanner} lists the
 * steps.
 *
 * <p>The <em>operator</em> starts runs, and <em>partners</em> train on their own data. A run's
 * <em>definition</em> holds all its settings, and a <em>draft</em> is one that is still being
 * planned.
 */
package io.coppice.planner;
