/**
 * Tells an owner what looks wrong in a table: target leakage, outliers, and other units or names.
 */
package io.coppice.data.table.checks;
