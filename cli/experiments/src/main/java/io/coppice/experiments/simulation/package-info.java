/** Rehearses a private coalition for a Python script, in one process. */
package io.coppice.experiments.simulation;
