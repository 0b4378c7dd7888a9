/**
 * Tells an owner what looks wrong in a table: leaks of the label, outliers, and other units or
 * names.
 */
package io.coppice.data.table.checks;
