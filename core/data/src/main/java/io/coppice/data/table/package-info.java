/**
 * Reads tables from text, Excel, JSON and Parquet. It finds out what each column is for, and tells
 * the owner what looks wrong.
 */
package io.coppice.data.table;
