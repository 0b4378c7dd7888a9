package io.coppice.relay;

import io.coppice.protocol.log.EventLog;
import io.coppice.relay.RelayServer.Endpoint;
import io.coppice.service.ClusterOptions;
import io.coppice.service.Program;
import io.micrometer.core.instrument.MeterRegistry;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code coppice relay}, which runs the relay as a process of its own. */
@Command(name = "relay", mixinStandardHelpOptions = true, sortOptions = false)
public final class RelayProgram extends Program {

  @Option(names = "--name", paramLabel = "HOST[:PORT]", required = true)
  private String name;

  @Option(names = "--dir", paramLabel = "DIR", defaultValue = Coalition.DEFAULT_DIRECTORY)
  private Path directory;

  @Option(names = "--port", paramLabel = "PORT", defaultValue = "" + Coalition.DEFAULT_PORT)
  private int port;

  @Option(names = "--tls", paramLabel = "true|false", arity = "1", defaultValue = "true")
  private boolean tls;

  private Coalition coalition;

  @Override
  protected void prepare(ClusterOptions cluster) {
    coalition = Coalition.in(directory, name);
  }

  @Override
  protected RelayServer start(EventLog log, MeterRegistry meters) {
    Endpoint endpoint =
        tls
            ? Endpoint.open(coalition, port)
            : new Endpoint(
                coalition.address().toString(),
                new InetSocketAddress("127.0.0.1", port),
                Optional.empty());
    return new RelayServer(log, coalition.partners(), endpoint, meters);
  }
}
