/** Turns the samples of a table into a network's inputs, as a run's preprocessing says. */
package io.coppice.data.table.encoding;
