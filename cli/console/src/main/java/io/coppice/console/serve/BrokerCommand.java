package io.coppice.console.serve;

import io.coppice.common.user.UserError;
import io.coppice.console.common.Subcommand;
import io.coppice.embedded.EmbeddedBroker;
import io.coppice.service.StopSignal;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code coppice broker}: a single Kafka broker, to try Coppice on several machines. */
@Command(name = "broker", mixinStandardHelpOptions = true)
public final class BrokerCommand extends Subcommand {

  @Option(names = "--name", paramLabel = "HOST", required = true)
  private String name;

  @Option(names = "--port", paramLabel = "N", defaultValue = "9092")
  private int port;

  @Option(names = "--dir", paramLabel = "DIR", defaultValue = "broker")
  private Path directory;

  @Option(names = "--key", paramLabel = "FILE")
  private Optional<Path> key = Optional.empty();

  @Override
  protected void execute() throws InterruptedException {
    if (!name.matches("[\\w.-]+")) {
      throw UserError.badInput("--name is '%s'; it must be a host name, without a port.", name);
    }
    if (port < 1 || port > 65_535) {
      throw UserError.badInput("--port is %d; it must be 1 to 65535.", port);
    }
    if (key.isPresent() && !Files.isReadable(key.get())) {
      throw UserError.badInput("--key: %s cannot be read.", key.get());
    }
    try (StopSignal stop = new StopSignal();
        EmbeddedBroker broker =
            EmbeddedBroker.start(directory, InetSocketAddress.createUnresolved(name, port), key)) {
      out.printf("Kafka at %s:%d. Ctrl-C ends it.%n", name, port);
      while (!stop.await(Duration.ofSeconds(1))) {
        if (broker.hasFailed()) {
          throw UserError.failed("The broker has failed; is the disk of %s full?", directory);
        }
      }
    }
  }
}
