package io.coppice.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.WholeFile;
import io.coppice.common.tls.ServerKey;
import io.coppice.common.user.UserError;
import io.coppice.protocol.relay.Invitation;
import io.coppice.protocol.relay.Membership;
import io.coppice.schemas.ClientConfigFile;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.keys.KeyFile;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;

/**
 * The operator's directory for a coalition. It holds the relay's address, its TLS key, and the
 * invited partners.
 *
 * @param address the relay's address as partners know it, such as {@code
 *     https://fl.example.org:8443}
 */
public record Coalition(Path directory, URI address) {

  /** The directory that commands use if none is given. */
  public static final String DEFAULT_DIRECTORY = "coalition";

  public static final int DEFAULT_PORT = 8443;

  private static final String ADDRESS = "address";
  private static final String CLUSTER = ClientConfigFile.OF_OWNER;
  private static final String MOVED = "moved.txt";
  private static final String TEST_DATA = "test-data";
  private static final String SCHEMAS = "test-schemas";
  private static final String UNPROTECTED = "unprotected.txt";
  private static final String KEY = "relay.p12";
  private static final String EVALUATOR_KEY = "evaluator.pem";
  private static final String EVALUATOR_HEAD =
      """
      # How the operator's Python process logs in to evaluate models (docs/pytorch.md).
      # Commands take cluster.properties.
      """;

  /**
   * The coalition in a directory.
   *
   * @throws UserError if there is none
   */
  public static Coalition in(Path directory) {
    return find(directory)
        .orElseThrow(
            () ->
                UserError.badInput(
                    "%s holds no coalition: start one with 'coppice host NAME', where NAME is"
                        + " this machine's name for partners.",
                    directory));
  }

  public static Optional<Coalition> find(Path directory) {
    return text(directory.resolve(ADDRESS)).map(name -> new Coalition(directory, URI.create(name)));
  }

  private static Optional<String> text(Path file) {
    if (!Files.exists(file)) {
      return Optional.empty();
    }
    try {
      return Optional.of(Files.readString(file).strip());
    } catch (IOException e) {
      throw UserError.failed(e, file + " cannot be read.");
    }
  }

  /**
   * The coalition in a directory, which is created if it is missing.
   *
   * @param name the relay's host name, or its whole address
   * @throws UserError if the name is malformed, or partners already know the relay by another one
   */
  public static Coalition in(Path directory, String name) {
    URI address = address(name);
    Optional<Coalition> before = find(directory);
    try {
      if (before.isPresent() && before.get().address().equals(address)) {
        return before.get().admitEvaluator();
      }
      if (before.isPresent() && !before.get().partners().all().isEmpty()) {
        throw UserError.badInput(
            "The partners of %s know this machine as %s, not %s: give the same name. To move,"
                + " delete %s first; each partner then appends %s to its invitation.",
            directory,
            before.get().address(),
            address,
            directory.resolve(ADDRESS),
            directory.resolve(MOVED));
      }
      Files.createDirectories(directory);
      Files.deleteIfExists(directory.resolve(KEY)); // its certificate has the former name
      Coalition named = new Coalition(directory, address);
      if (!named.partners().all().isEmpty()) {
        String lines =
            "\naddress=%s\ncertificate=%s\n".formatted(address, named.key().certificate());
        WholeFile.write(directory.resolve(MOVED), file -> Files.writeString(file, lines));
      }
      WholeFile.write(directory.resolve(ADDRESS), file -> Files.writeString(file, address + "\n"));
      return named.admitEvaluator();
    } catch (IOException e) {
      throw UserError.failed(e, directory + " cannot be written: " + e.getMessage() + ".");
    }
  }

  private static URI address(String name) {
    try {
      URI uri = URI.create(name.contains("://") ? name : "https://" + name);
      if (uri.getHost() != null && uri.getScheme().equals("https") && uri.getPath().isEmpty()) {
        int port = uri.getPort() < 0 ? DEFAULT_PORT : uri.getPort();
        return URI.create("https://" + uri.getHost() + ":" + port);
      }
    } catch (IllegalArgumentException e) {
      // Same message as for another scheme, below.
    }
    throw UserError.badInput(
        "'%s' is not a name for this machine; write it like fl.example.org, or"
            + " fl.example.org:443.",
        name);
  }

  /**
   * Writes {@code cluster.properties}, from which the operator's commands learn how to reach Kafka.
   * The file may hold passwords.
   */
  public void writeCluster(ClusterConfig cluster) {
    Path file = directory.resolve(CLUSTER);
    try {
      ClientConfigFile.write(file, cluster);
    } catch (IOException e) {
      throw UserError.failed(e, file + " cannot be written: " + e.getMessage() + ".");
    }
  }

  /** Whether the log was last in a cluster other than the host's built-in one. */
  public boolean hasUsedOtherCluster() {
    return text(directory.resolve(CLUSTER)).filter(last -> !last.contains("owner.pem")).isPresent();
  }

  /**
   * Writes the key and login settings of the operator's Python evaluator. So only those who can
   * read this directory can evaluate models in the operator's name.
   */
  private Coalition admitEvaluator() throws IOException {
    Path key = directory.resolve(EVALUATOR_KEY);
    if (!Files.exists(key)) {
      KeyFile.create(key);
    }
    Membership member =
        new Membership(
            address.toString(),
            Partners.EVALUATOR,
            key.getFileName(), // relative, because a container may mount it elsewhere
            Optional.of(key().certificate()),
            Optional.empty());
    WholeFile.writeSecret(
        directory.resolve("relay.properties"), (EVALUATOR_HEAD + member.lines()).getBytes(UTF_8));
    return this;
  }

  /** The operator's data on which the models of a run are tested; empty if there are none. */
  public Optional<Path> testData(String runId) {
    return text(directory.resolve(TEST_DATA).resolve(runId)).map(Path::of);
  }

  /** Tells {@code coppice host} where to find the test data of a run. */
  public void testOn(String runId, Path data) throws IOException {
    WholeFile.write(
        Files.createDirectories(directory.resolve(TEST_DATA)).resolve(runId),
        file -> Files.writeString(file, data.toAbsolutePath() + "\n"));
  }

  /** The copy of the schema that a run, or the first run of its series, was started with. */
  public Optional<Path> schema(String runId) {
    return Optional.of(directory.resolve(SCHEMAS).resolve(runId)).filter(Files::exists);
  }

  /** Keeps a copy of a run's schema, which says how its test data are read. */
  public void keepSchema(String runId, Optional<Path> schema) throws IOException {
    Path copy = Files.createDirectories(directory.resolve(SCHEMAS)).resolve(runId);
    if (schema.isEmpty()) {
      WholeFile.delete(copy); // left by a run with this id that a restore has lost
    } else {
      WholeFile.write(copy, file -> Files.write(file, Files.readAllBytes(schema.get())));
    }
  }

  /** Whether the operator has accepted that the people behind a file get no privacy guarantee. */
  public boolean acceptsUnprotected(Path file) {
    return text(directory.resolve(UNPROTECTED))
        .orElse("")
        .lines()
        .anyMatch(file.toAbsolutePath().normalize().toString()::equals);
  }

  /** Records that the operator accepts these files without a privacy guarantee. */
  public void acceptUnprotected(List<Path> files) throws IOException {
    Files.write(
        directory.resolve(UNPROTECTED),
        files.stream().map(file -> file.toAbsolutePath().normalize().toString()).toList(),
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
    WholeFile.flush(directory.resolve(UNPROTECTED));
  }

  public Partners partners() {
    return new Partners(
        directory.resolve("partners"), address.toString(), directory.resolve(EVALUATOR_KEY));
  }

  /** The relay's TLS key and certificate. The first call creates them. */
  public ServerKey key() {
    return ServerKey.in(directory.resolve(KEY), address.getHost());
  }

  /**
   * Invites a partner.
   *
   * @throws UserError if the name is not allowed
   */
  public Invitation invite(String name) throws IOException {
    return partners().invite(name, Optional.of(key().certificate()));
  }
}
