package io.coppice.service;

import java.util.List;
import java.util.Map;

/**
 * How a service is.
 *
 * @param alive false if only a new process can help
 * @param ready whether it does its work
 * @param details what it is doing, as JSON
 * @param faults why it is not ready, one sentence each
 */
public record Health(boolean alive, boolean ready, Map<String, ?> details, List<String> faults) {

  /** A service that is ready unless something is wrong. */
  public Health(Map<String, ?> details, List<String> faults) {
    this(true, faults.isEmpty(), details, faults);
  }
}
