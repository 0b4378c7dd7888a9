/** The command {@code data check}. It shows how files are read, and what is left out. */
package io.coppice.console.data;
