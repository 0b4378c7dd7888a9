/**
 * A table in memory: its columns, their roles, and the owner's options. Each step has a package
 * below this one: {@code reading}, {@code schema}, {@code checks}, {@code encoding} and {@code
 * prediction}.
 *
 * <p>A column's <em>title</em> is its name in the file, a <em>word</em> is a cell's text, and a
 * <em>gap</em> is a code for a missing value. An <em>export</em> is one version of the table's
 * files.
 */
package io.coppice.data.table;
