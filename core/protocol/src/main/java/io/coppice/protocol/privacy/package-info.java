/**
 * The cryptography of private runs: agents blind their updates, and only all keepers together can
 * unblind a round's sum. docs/privacy-protocol.md has the exact construction.
 */
package io.coppice.protocol.privacy;
