package io.coppice.console;

import io.coppice.embedded.EmbeddedClusterException;
import io.coppice.embedded.EmbeddedRegistry;
import io.coppice.run.user.UserError;
import io.coppice.service.BrokerOptions;
import io.coppice.service.StopSignal;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import org.apache.kafka.common.KafkaException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code coppice registry}: a schema registry for a cluster that has none. */
@Command(name = "registry", mixinStandardHelpOptions = true, showDefaultValues = true)
final class RegistryCommand implements Callable<Integer> {

  @Mixin private BrokerOptions brokers;

  @Option(names = "--host", paramLabel = "ADDRESS", defaultValue = "127.0.0.1")
  private String host;

  @Option(names = "--port", paramLabel = "N", defaultValue = "8081")
  private int port;

  @Spec private CommandSpec spec;

  @Override
  public Integer call() throws InterruptedException {
    try (StopSignal stop = new StopSignal();
        EmbeddedRegistry registry = EmbeddedRegistry.start(brokers.clients(), host, port)) {
      PrintWriter out = spec.commandLine().getOut();
      out.printf("Schema registry at %s. Ctrl-C ends it.%n", registry.url());
      stop.await();
    } catch (EmbeddedClusterException | KafkaException e) {
      throw UserError.failed(e, e.getMessage());
    }
    return 0;
  }
}
