package io.coppice.console.serve;

import io.coppice.console.common.Subcommand;
import io.coppice.embedded.EmbeddedRegistry;
import io.coppice.service.StopSignal;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code coppice registry}: a schema registry for a cluster that has none. */
@Command(name = "registry", mixinStandardHelpOptions = true, showDefaultValues = true)
public final class RegistryCommand extends Subcommand {

  @Option(names = "--host", paramLabel = "ADDRESS", defaultValue = "127.0.0.1")
  private String host;

  @Option(names = "--port", paramLabel = "N", defaultValue = "8081")
  private int port;

  @Override
  protected void execute() throws InterruptedException {
    try (StopSignal stop = new StopSignal();
        EmbeddedRegistry registry = EmbeddedRegistry.start(host, port)) {
      out.printf("Schema registry at %s. Ctrl-C ends it.%n", registry.url());
      stop.await();
    }
  }
}
