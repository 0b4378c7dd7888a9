/** Reads and encodes new rows one by one for a trained model, and notices drift. */
package io.coppice.data.table.prediction;
