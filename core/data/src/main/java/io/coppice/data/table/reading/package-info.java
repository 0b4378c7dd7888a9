/**
 * Reads tables from text, Excel, JSON, Avro and Parquet, and finds out how each file is written.
 */
package io.coppice.data.table.reading;
