/** One run on one machine, from the data to the audit. It ends with a summary. */
package io.coppice.experiments.demo;
