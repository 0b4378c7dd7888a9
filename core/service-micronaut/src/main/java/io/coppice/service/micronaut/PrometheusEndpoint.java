package io.coppice.service.micronaut;

import io.coppice.service.HealthServer;
import io.micronaut.context.annotation.Requires;
import io.micronaut.management.endpoint.annotation.Endpoint;
import io.micronaut.management.endpoint.annotation.Read;
import io.micronaut.scheduling.TaskExecutors;
import io.micronaut.scheduling.annotation.ExecuteOn;

/**
 * The management endpoint {@code /prometheus}. Micronaut's Micrometer module has one too, but page
 * and relay share the class path, and would load all of that module's bean definitions.
 */
@Endpoint(id = "prometheus", defaultSensitive = false)
@Requires(beans = ServiceApplication.class)
final class PrometheusEndpoint {

  private final HealthServer source;

  PrometheusEndpoint(HealthServer source) {
    this.source = source;
  }

  @Read(produces = HealthServer.METRICS_TYPE)
  @ExecuteOn(TaskExecutors.BLOCKING) // gauges take locks, which must not delay health checks
  public String scrape() {
    return source.scrape();
  }
}
