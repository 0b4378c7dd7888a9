package io.coppice.service;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.common.user.UserError;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.relay.RelayException;
import io.coppice.protocol.relay.RelayTransport;
import io.coppice.schemas.ClientConfigFile;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.SchemaRegistry;
import io.coppice.schemas.Topic;
import io.coppice.schemas.TopicCatalogue;
import io.coppice.schemas.TopicCatalogue.Sizing;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import picocli.CommandLine.Option;

/** The options that say which cluster holds the log. Every program and command has the same. */
public final class ClusterOptions extends BrokerOptions {

  /**
   * How long brokers may take to answer, unless client properties say. TLS on a busy machine takes
   * seconds.
   */
  private static final int ANSWER_MILLIS = 30_000;

  private static final int CONNECT_MILLIS = 5_000;
  private static final String LOCAL_REGISTRY = "http://127.0.0.1:8081/apis/ccompat/v7";

  @Option(names = "--registry", paramLabel = "URL")
  private String registry;

  @Option(names = "--topic-prefix", paramLabel = "TEXT")
  private String topicPrefix;

  /** The relay of an invitation, which overrules options and environment. */
  private Optional<ClusterConfig> invited = Optional.empty();

  /** A request to the brokers. */
  @FunctionalInterface
  public interface Question<T> {
    T ask(Admin admin) throws ExecutionException, InterruptedException;
  }

  public void useRelay(ClusterConfig relay) {
    invited = Optional.of(relay);
  }

  /**
   * How the cluster is reached.
   *
   * @throws UserError if an option is wrong
   */
  public ClusterConfig config() {
    if (invited.isPresent()) {
      return invited.get();
    }
    String prefix =
        value(topicPrefix, "COPPICE_TOPIC_PREFIX")
            .or(
                () ->
                    Optional.ofNullable(clientConfig().kafka().get(ClientConfigFile.TOPIC_PREFIX)))
            .orElse(ClusterConfig.DEFAULT_TOPIC_PREFIX);
    if (!prefix.matches("[a-zA-Z0-9._-]{1,64}")) {
      throw UserError.badInput(
          "--topic-prefix is '" + prefix + "'; it must be 1 to 64 letters, digits, '.', '_', '-'.");
    }
    return clientConfig().cluster(brokers(), isRelayed() ? "" : registry(), prefix);
  }

  /** Whether the log is reached through a relay. */
  public boolean isRelayed() {
    return invited.isPresent() || brokers().startsWith("https://");
  }

  private String registry() {
    return value(registry, "COPPICE_REGISTRY")
        .or(() -> Optional.ofNullable(clientConfig().registry().get("schema.registry.url")))
        .orElseGet(
            () -> {
              if (isNamed()) {
                throw UserError.badInput(
                    "--registry names the schema registry of the cluster: give it, or set"
                        + " COPPICE_REGISTRY.");
              }
              return LOCAL_REGISTRY;
            });
  }

  /**
   * Opens a log that exists.
   *
   * @throws UserError if no broker answers, or it has no log
   */
  public EventLog open() throws InterruptedException {
    ClusterConfig cluster = config();
    if (isRelayed()) {
      checkTopics();
      return EventLog.of(cluster);
    }
    String runs = cluster.name(Topic.RUNS);
    Set<String> topics = topicNames();
    if (!topics.contains(runs)) {
      throw UserError.notYet("There is no topic " + runs + " at " + brokers() + ".");
    }
    checkFormat(topics);
    return EventLog.of(cluster);
  }

  /**
   * Whether a log's broker on this machine has ended or moved. Kafka's clients would wait for it in
   * vain if it comes back with another port, another password or a restored log.
   */
  public boolean hasLost(EventLog log) {
    String broker = log.cluster().bootstrapServers();
    return broker.matches("127\\.0\\.0\\.1:\\d+")
        && (!listens(broker) || !broker.equals(brokers()));
  }

  private Set<String> topicNames() throws InterruptedException {
    Set<String> names = ask(admin -> admin.listTopics().names().get());
    checkClientProperties();
    return names;
  }

  /** Kafka would refuse a wrong value only when a run needs the client. */
  private void checkClientProperties() {
    Map<String, Object> settings = config().writer("check");
    for (String part : List.of("key", "value")) {
      settings.put(part + ".serializer", ByteArraySerializer.class);
      settings.put(part + ".deserializer", ByteArrayDeserializer.class);
    }
    try {
      var _ = new ProducerConfig(settings);
      var _ = ConsumerConfig.configDef().parse(settings);
    } catch (ConfigException e) {
      throw UserError.badInput(e, "--command-config: %s.", rootMessage(e));
    }
  }

  /** Refuses a log of another format, before any topic is created or any record is written. */
  private void checkFormat(Set<String> topics) {
    ClusterConfig cluster = config();
    List<String> needed = List.of(cluster.name(Topic.RUNS), cluster.name(Topic.ROUNDS));
    if (topics.containsAll(needed)) {
      try {
        EventLog.of(cluster).checkFormat();
      } catch (SchemaRegistry.UnreachableException e) {
        throw UserError.notYet(e, "%s.", e.getMessage());
      }
    }
  }

  /**
   * Creates missing topics, and checks the others.
   *
   * @param wanted for the missing ones
   * @return the partitions that the topics have
   */
  public Sizing createTopics(Sizing wanted) throws InterruptedException {
    return createTopics(new TopicCatalogue(config().topicPrefix()), wanted);
  }

  /**
   * Creates a catalogue's missing topics, and checks the others. Without a replication, that of the
   * client properties counts.
   */
  public Sizing createTopics(TopicCatalogue catalogue, Sizing wanted) throws InterruptedException {
    checkFormat(topicNames());
    return ask(admin -> catalogue.ensure(admin, wanted.orReplicated(config().replication())));
  }

  /** Checks that all topics exist and keep what they must. */
  void checkTopics() throws InterruptedException {
    if (isRelayed()) {
      try {
        RelayTransport.of(config()).check();
      } catch (RelayException e) {
        throw UserError.notYet(e, e.getMessage());
      }
      return;
    }
    checkFormat(topicNames());
    ask(admin -> new TopicCatalogue(config().topicPrefix()).check(admin, Duration.ZERO));
  }

  /** Refuses a partner, who reaches the log through a relay. */
  public void checkOperator() {
    if (isRelayed()) {
      throw UserError.badInput(
          "--bootstrap %s is a relay; only the operator can do this, next to the brokers.",
          brokers());
    }
  }

  /** Asks the brokers, and turns every failure into a sentence. */
  public <T> T ask(Question<T> question) throws InterruptedException {
    checkOperator();
    ClusterConfig cluster = config();
    requireListener();
    try (Admin admin = Admin.create(cluster.admin(ANSWER_MILLIS))) {
      return question.ask(admin);
    } catch (TopicCatalogue.MissingException e) {
      throw UserError.notYet(e, e.getMessage());
    } catch (TopicCatalogue.MismatchException | IllegalStateException e) {
      requireAnswer(e);
      throw UserError.failed(e, "--bootstrap: " + e.getMessage());
    } catch (KafkaException e) {
      throw UserError.badInput(e, "--bootstrap " + brokers() + ": " + rootMessage(e) + ".");
    } catch (ExecutionException e) {
      requireAnswer(e);
      throw UserError.failed(e, "--bootstrap: " + brokers() + " refuses: " + rootMessage(e) + ".");
    }
  }

  /** A broker that is busy, or is still starting, may answer later. */
  private void requireAnswer(Exception e) {
    if (e.getCause() instanceof TimeoutException
        || e.getCause() instanceof java.util.concurrent.TimeoutException) {
      requireSoundHost();
      throw UserError.notYet(
          e,
          "Something listens at %s, but does not answer like a Kafka broker; if it wants TLS or a"
              + " password, name them in the file of --command-config.",
          brokers());
    }
  }

  /** Says at once that there is no broker. Kafka's client would try for half a minute. */
  private void requireListener() {
    if (Arrays.stream(brokers().split(",")).map(String::strip).noneMatch(this::listens)) {
      requireSoundHost();
      throw UserError.notYet(
          "No Kafka broker answers at %s%s",
          brokers(),
          isNamed()
              ? "."
              : ": start one with 'docker compose up -d', or say where the log is (--help lists"
                  + " the options).");
    }
  }

  /** If {@code coppice host} has reported faults, they explain a silent broker best. */
  private void requireSoundHost() {
    List<String> faults = hostFaults().stream().map(Diagnostic::text).toList();
    if (!faults.isEmpty()) {
      throw UserError.notYet(
          "No Kafka broker answers at %s. %s", brokers(), String.join(" ", faults));
    }
  }

  private boolean listens(String broker) {
    int colon = broker.lastIndexOf(':');
    try (Socket socket = new Socket()) {
      socket.connect(
          new InetSocketAddress(
              broker.substring(0, colon).replaceAll("^\\w+://|[\\[\\]]", ""),
              Integer.parseInt(broker.substring(colon + 1))),
          CONNECT_MILLIS);
      return true;
    } catch (IOException e) {
      return false;
    } catch (IndexOutOfBoundsException | IllegalArgumentException e) {
      throw UserError.badInput(e, "--bootstrap is '" + broker + "'; write it as HOST:PORT.");
    }
  }

  /** The root cause, without the full stop that only some of Kafka's messages have. */
  private static String rootMessage(Throwable failure) {
    return String.valueOf(Failures.root(failure).getMessage()).replaceFirst("\\.+$", "");
  }

  /** The values that the environment gives, by the name of their option. */
  public Map<String, Object> fromEnvironment() {
    Map<String, Object> found = new HashMap<>();
    value(null, "COPPICE_BOOTSTRAP").ifPresent(text -> found.put("--bootstrap", text));
    value(null, "COPPICE_REGISTRY").ifPresent(text -> found.put("--registry", text));
    value(null, "COPPICE_TOPIC_PREFIX").ifPresent(text -> found.put("--topic-prefix", text));
    value(null, "COPPICE_COMMAND_CONFIG")
        .ifPresent(text -> found.put("--command-config", Path.of(text)));
    return found;
  }

  @Override
  public String given() {
    return super.given() + given("--registry", registry) + given("--topic-prefix", topicPrefix);
  }
}
