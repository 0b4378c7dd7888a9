/** Finds the runs of a log that this version can work with, and says why it refuses the others. */
package io.coppice.run.plans;
