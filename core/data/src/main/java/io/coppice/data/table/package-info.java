/**
 * A table in memory: its columns, their roles, and the owner's options. Each step has a package
 * below this one: {@code reading}, {@code schema}, {@code checks}, {@code encoding} and {@code
 * prediction}.
 */
package io.coppice.data.table;
