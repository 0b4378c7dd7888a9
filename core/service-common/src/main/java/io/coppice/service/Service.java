package io.coppice.service;

/** Something that works until it is closed, and says how it is. */
public interface Service extends AutoCloseable {

  Health health();

  /** Stops the work at a point where nothing is half-written. */
  @Override
  void close();
}
