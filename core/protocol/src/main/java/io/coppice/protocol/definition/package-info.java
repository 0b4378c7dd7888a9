/** Decides which record of the topic {@code runs} defines a run. */
package io.coppice.protocol.definition;
