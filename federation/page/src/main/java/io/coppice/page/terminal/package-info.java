/** Shows a run live in a terminal. Without one, it prints plain lines. */
package io.coppice.page.terminal;
