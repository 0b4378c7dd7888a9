/** The boot service of {@code coppice join}. */
package io.coppice.console.join;
