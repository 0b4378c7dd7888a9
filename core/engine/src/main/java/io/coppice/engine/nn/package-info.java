/** Describes networks: layers, losses and initial weights. The engine computes them. */
package io.coppice.engine.nn;
