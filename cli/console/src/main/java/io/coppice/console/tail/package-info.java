/** The command {@code tail}. It prints the records of topics as text or JSON. */
package io.coppice.console.tail;
