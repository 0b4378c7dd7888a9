/** The commands {@code keys} and {@code acls}. They say who may sign, read and write. */
package io.coppice.console.access;
