package io.coppice.service.micronaut;

import io.coppice.service.HealthServer;
import io.coppice.service.Program;

/** A program whose health and metrics are Micronaut's management endpoints. */
public abstract class MicronautProgram extends Program {

  // The partners' archive loads this class for the help, so it must not name a class of Micronaut.
  @Override
  protected final HealthServer.Listener listener(String name) {
    return new ServiceApplication(name);
  }
}
