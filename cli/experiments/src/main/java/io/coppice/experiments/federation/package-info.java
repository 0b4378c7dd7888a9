/** Runs all services and agents in one process. It also divides one data set among the agents. */
package io.coppice.experiments.federation;
