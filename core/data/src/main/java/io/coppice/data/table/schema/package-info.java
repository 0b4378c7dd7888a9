/**
 * Guesses a table's schema, reads a written one, and compares a run's columns with those that an
 * owner expects.
 */
package io.coppice.data.table.schema;
