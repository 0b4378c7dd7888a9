/**
 * The defaults of a run. {@link io.coppice.planner.RunPlanner} lists the steps that choose them.
 */
package io.coppice.planner;
