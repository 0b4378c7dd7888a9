package io.coppice.protocol.relay;

/**
 * The bytes that a member has exchanged with the relay. It counts the bodies of responses and of
 * answered requests, but not the headers of HTTP, TLS and TCP.
 */
public record Traffic(long sent, long received) {}
