package io.coppice.service.micronaut;

import io.coppice.service.Health;
import io.coppice.service.HealthServer;
import io.micronaut.context.annotation.Factory;
import io.micronaut.context.annotation.Requires;
import io.micronaut.core.async.publisher.Publishers;
import io.micronaut.health.HealthStatus;
import io.micronaut.management.health.indicator.HealthIndicator;
import io.micronaut.management.health.indicator.HealthResult;
import io.micronaut.management.health.indicator.annotation.Liveness;
import io.micronaut.management.health.indicator.annotation.Readiness;
import jakarta.inject.Singleton;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/** Reports the service to Micronaut's health endpoint. */
@Factory
@Requires(beans = ServiceApplication.class)
final class HealthIndicators {

  private final String service;
  private final HealthServer source;

  HealthIndicators(ServiceApplication application, HealthServer source) {
    this.service = application.name();
    this.source = source;
  }

  @Singleton
  @Readiness
  HealthIndicator readiness() {
    return indicator(service, Health::ready);
  }

  @Singleton
  @Liveness
  HealthIndicator liveness() {
    return indicator("liveness", Health::alive);
  }

  private HealthIndicator indicator(String name, Predicate<Health> isUp) {
    return () -> {
      Health health = source.healthOf(service);
      Map<String, Object> details = new TreeMap<>(health.details());
      details.put("faults", health.faults());
      HealthStatus status = isUp.test(health) ? HealthStatus.UP : HealthStatus.DOWN;
      return Publishers.just(HealthResult.builder(name, status).details(details).build());
    };
  }
}
