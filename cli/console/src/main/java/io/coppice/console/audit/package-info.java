/** The command {@code audit}. It prints what the audit module finds in a log or a bundle. */
package io.coppice.console.audit;
