/**
 * Lets partners reach the log through one HTTPS address. It checks who they are and what they
 * write.
 */
package io.coppice.relay;
