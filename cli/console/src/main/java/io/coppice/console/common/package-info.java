/** What several commands share: options, tables and progress lines. It knows no command. */
package io.coppice.console.common;
