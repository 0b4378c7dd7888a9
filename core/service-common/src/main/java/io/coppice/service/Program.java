package io.coppice.service;

import io.coppice.common.user.UserError;
import io.coppice.protocol.log.EventLog;
import io.coppice.schemas.SchemaRegistry;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/**
 * A command that runs a service until it is stopped, such as {@code coppice agent}. Its options are
 * all the settings that the service has.
 */
@Command(defaultValueProvider = EnvironmentDefaults.class)
public abstract class Program implements Callable<Integer> {

  private static final Duration CHECK = Duration.ofSeconds(1);

  @ArgGroup(exclusive = false, heading = "%nCluster:%n", order = 10)
  private ClusterOptions cluster = new ClusterOptions();

  @Mixin private final HealthOptions monitoring = new HealthOptions();

  @Spec private CommandSpec spec;

  /**
   * Starts the service and returns at once.
   *
   * @throws UserError if an option is wrong
   */
  protected abstract Service start(EventLog log, MeterRegistry meters) throws Exception;

  /** Does what comes before the connection to the cluster. */
  protected void prepare(ClusterOptions at) {}

  /** Releases what {@link #prepare} has taken, after the service has stopped. */
  protected void release() throws IOException {}

  /** Makes sure that the log has its topics. */
  protected void checkTopics(ClusterOptions at) throws InterruptedException {
    at.checkTopics();
  }

  /** Whether to stop the service, and start a new one once the cluster answers again. */
  protected boolean mustReconnect(EventLog log) throws InterruptedException {
    return false;
  }

  /** Where health and metrics are served, unless options say otherwise. */
  protected HealthOptions.Defaults healthDefaults() {
    return HealthOptions.Defaults.EVERYWHERE;
  }

  /** What serves health and metrics for the program of this name. */
  protected HealthServer.Listener listener(String name) {
    return HealthServer.LIGHT;
  }

  /** Runs until SIGTERM, or until only a new process can help. */
  @Override
  public final Integer call() throws Exception {
    prepare(cluster);
    try (StopSignal stop = new StopSignal()) {
      while (!stop.isGiven()) {
        if (!serve(stop)) {
          return 1;
        }
      }
    } finally {
      release();
    }
    return 0;
  }

  /**
   * Starts the service and its metrics, and serves until SIGTERM or {@link #mustReconnect}.
   *
   * @return false if the service has failed for good
   */
  private boolean serve(StopSignal stop) throws Exception {
    try (HealthServer operations = monitoring.open(healthDefaults(), listener(spec.name()))) {
      EventLog log = stop.untilThere(spec.commandLine().getErr(), this::openLog);
      try (Service service = start(log, operations.meters())) {
        operations.show(spec.name(), service::health);
        while (!stop.await(CHECK)) {
          if (mustReconnect(log)) {
            break;
          }
          if (!service.health().alive()) {
            return false;
          }
        }
      }
    } catch (UserError e) {
      if (!e.mayCome() || !stop.isGiven()) { // Ctrl-C during the wait is not a failure
        throw e;
      }
    }
    return true;
  }

  private EventLog openLog() throws InterruptedException {
    checkTopics(cluster);
    EventLog log = EventLog.of(cluster.config());
    if (!log.cluster().isRelayed()) {
      try {
        log.serdes().registerAll(log.cluster().topicPrefix());
      } catch (SchemaRegistry.UnreachableException e) {
        throw UserError.notYet(e, "%s.", e.getMessage());
      }
    }
    return log;
  }
}
