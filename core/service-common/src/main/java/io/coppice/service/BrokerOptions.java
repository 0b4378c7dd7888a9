package io.coppice.service;

import io.coppice.common.Diagnostic;
import io.coppice.common.Shell;
import io.coppice.common.user.UserError;
import io.coppice.schemas.ClientConfigFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/**
 * The options that say which brokers a command talks to. Those that are not given come from the
 * environment. If that names none either, it is the broker of {@code docker compose up}.
 */
public class BrokerOptions {

  private static final String LOCAL = "127.0.0.1:9092";

  /** The file in which 'coppice host' says where its cluster is. */
  private static final Path HOSTED = Path.of("coalition", ClientConfigFile.OF_OWNER);

  @Option(names = "--bootstrap", paramLabel = "HOST:PORT")
  private String bootstrap;

  @Option(names = "--command-config", paramLabel = "FILE")
  private Path commandConfig;

  /** Replaces {@code {agent}} in the name of the file, so that replicas can have a file each. */
  private String agent = "{agent}";

  /** The file of a host, once {@link #isHosted} has found it. */
  private Optional<Path> hostFile = Optional.empty();

  public final void forAgent(String name) {
    agent = name;
  }

  /** Whether options or environment name a cluster. */
  final boolean isNamed() {
    return named().isPresent();
  }

  public final String brokers() {
    return named().orElse(LOCAL);
  }

  /** The file of client properties can name the brokers, too. */
  private Optional<String> named() {
    return value(bootstrap, "COPPICE_BOOTSTRAP")
        .or(() -> Optional.ofNullable(clientConfig().kafka().get("bootstrap.servers")));
  }

  /**
   * The file of client properties.
   *
   * @throws UserError if it cannot be read
   */
  final ClientConfigFile clientConfig() {
    if (hostFile.filter(Files::notExists).isPresent()) {
      throw UserError.notYet(
          "%s is missing; 'coppice host' writes it when it starts.", hostFile.get());
    }
    return clientConfigFile()
        .map(file -> UserError.reading("--command-config", () -> ClientConfigFile.readForLog(file)))
        .orElse(ClientConfigFile.NONE);
  }

  /** The file of client properties that options or environment name, or that of a host here. */
  public final Optional<Path> clientConfigFile() {
    return value(commandConfig, "COPPICE_COMMAND_CONFIG")
        .map(name -> Path.of(name.replace("{agent}", agent)))
        .or(this::hosted);
  }

  /**
   * Whether the directory of a host or a demo names the cluster. That stays so while a restore
   * replaces the directory, because a service must not turn to the default cluster meanwhile.
   */
  public final boolean isHosted() {
    if (hostFile.isEmpty() && value(bootstrap, "COPPICE_BOOTSTRAP").isEmpty()) {
      hostFile =
          clientConfigFile()
              .filter(file -> file.endsWith(HOSTED.getFileName()))
              .filter(
                  file ->
                      Stream.of("address", "owner.pem")
                          .map(file::resolveSibling)
                          .anyMatch(Files::exists));
    }
    return hostFile.isPresent();
  }

  /** The faults of {@code coppice host}, if the client properties are those of its directory. */
  public final List<Diagnostic> hostFaults() {
    return hostReport().map(HostReport::read).orElse(List.of());
  }

  /** The capacity of {@code coppice host}; empty if the cluster may be another one. */
  public final Optional<HostReport.Capacity> hostCapacity() {
    return hostReport()
        .filter(_ -> value(bootstrap, "COPPICE_BOOTSTRAP").isEmpty())
        .flatMap(HostReport::capacity);
  }

  private Optional<HostReport> hostReport() {
    return clientConfigFile().map(file -> new HostReport(file.toAbsolutePath().getParent()));
  }

  /** Where 'coppice host' runs, its cluster is the usual one. */
  private Optional<Path> hosted() {
    return Optional.of(HOSTED)
        .filter(file -> value(bootstrap, "COPPICE_BOOTSTRAP").isEmpty() && Files.exists(file));
  }

  /** Settings for Kafka's clients. */
  public final Map<String, Object> clients() {
    return clientConfig().cluster(brokers(), "", "").kafka();
  }

  /** The options that were given, for a command that is to find the same cluster. */
  public String given() {
    return given("--bootstrap", bootstrap) + given("--command-config", commandConfig);
  }

  static String given(String name, Object value) {
    return value == null ? "" : " " + name + " " + Shell.quoted(value);
  }

  /** An option's value, or else that of a system property or environment variable. */
  static Optional<String> value(Object option, String variable) {
    return Optional.ofNullable(option)
        .map(Object::toString)
        .or(() -> Optional.ofNullable(System.getProperty(variable)))
        .or(() -> Optional.ofNullable(System.getenv(variable)))
        .filter(value -> !value.isBlank() && !isServiceLink(variable, value));
  }

  /**
   * Kubernetes sets variables for each service, such as COPPICE_RELAY_PORT=tcp://10.0.0.1:80 for
   * coppice-relay. Its other names, such as COPPICE_RELAY_SERVICE_HOST, are those of no option.
   */
  private static boolean isServiceLink(String variable, String value) {
    return variable.endsWith("_PORT") && value.matches("(tcp|udp|sctp)://.*");
  }
}
