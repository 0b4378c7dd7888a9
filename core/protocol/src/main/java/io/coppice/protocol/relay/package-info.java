/**
 * The client of a relay, with invitations and proxies. It lets readers and writers reach the log
 * over HTTPS.
 */
package io.coppice.protocol.relay;
