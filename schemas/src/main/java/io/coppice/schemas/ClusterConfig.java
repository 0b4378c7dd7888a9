package io.coppice.schemas;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.common.config.ConfigDef;
import org.slf4j.LoggerFactory;

/**
 * How to reach the log.
 *
 * @param bootstrapServers Kafka brokers, host:port separated by commas; or the address of a relay,
 *     such as {@code https://fl.example.org:8443}
 * @param registryUrl schema registry, URLs separated by commas
 * @param topicPrefix start of all topic names
 * @param clientProperties settings of the Kafka clients, such as security
 * @param registryProperties settings of the registry's client
 */
public record ClusterConfig(
    String bootstrapServers,
    String registryUrl,
    String topicPrefix,
    Map<String, String> clientProperties,
    Map<String, String> registryProperties) {

  public static final String DEFAULT_TOPIC_PREFIX = "coppice.";

  /** The size of a producer's batches: several shards of a model. */
  public static final int BATCH_BYTES = 1 << 20;

  /**
   * Limits how much is read ahead, because a service has one reader per run. A single record may be
   * larger.
   */
  private static final int FETCH_BYTES = 4 << 20;

  /**
   * Lets the system size a socket's buffer. With Kafka's sizes, one fetch takes dozens of reads.
   */
  private static final int SYSTEM_BUFFER = -1;

  private static final AtomicBoolean HAS_WARNED = new AtomicBoolean();

  /** A producer's pause before a retry, which is usual right after a commit. */
  public static final int FIRST_RETRY_MILLIS = 10;

  private static final String FETCH_WAIT = "fetch.max.wait.ms";

  public ClusterConfig {
    clientProperties = Map.copyOf(clientProperties);
    registryProperties = Map.copyOf(registryProperties);
  }

  /** A cluster without security, with the default prefix. */
  public ClusterConfig(String bootstrapServers, String registryUrl) {
    this(bootstrapServers, registryUrl, DEFAULT_TOPIC_PREFIX, Map.of(), Map.of());
  }

  /** Whether the log is reached through a relay, not by Kafka's protocol. */
  public boolean isRelayed() {
    return bootstrapServers.startsWith("https://");
  }

  /**
   * Returns the settings that all our Kafka clients share, as a new map that the caller may change.
   * They are the client properties and the brokers, without any choice of the group protocol.
   */
  public Map<String, Object> kafka() {
    Map<String, Object> settings = new LinkedHashMap<>(clientProperties);
    settings.put("bootstrap.servers", bootstrapServers);
    // All our groups use the classic protocol. Kafka Streams refuses that of KIP-848, and with it,
    // a consumer could not shorten its session timeout.
    Object protocol = settings.remove("group.protocol");
    if (protocol != null
        && !protocol.toString().equalsIgnoreCase("classic")
        && !HAS_WARNED.getAndSet(true)) {
      LoggerFactory.getLogger(ClusterConfig.class)
          .warn(
              "group.protocol={} and its group.remote.assignor do not apply: Coppice needs classic groups.",
              protocol);
    }
    settings.remove("group.remote.assignor");
    if ("OAUTHBEARER".equals(settings.get("sasl.mechanism"))) {
      // Kafka's default needs jose4j, which only the broker's jars bring (KAFKA-20184).
      settings.putIfAbsent(
          "sasl.oauthbearer.jwt.validator.class",
          "org.apache.kafka.common.security.oauthbearer.ClientJwtValidator");
    }
    return settings;
  }

  /**
   * Returns {@link #kafka} with the timeouts of an admin client.
   *
   * @param answerMillis how long a call may take, unless the client properties say otherwise
   * @throws org.apache.kafka.common.config.ConfigException if {@code request.timeout.ms} is not a
   *     number
   */
  public Map<String, Object> admin(int answerMillis) {
    Map<String, Object> settings = kafka();
    String key = "request.timeout.ms";
    settings.putIfAbsent(key, answerMillis);
    int requestMillis = (Integer) ConfigDef.parseType(key, settings.get(key), ConfigDef.Type.INT);
    // Kafka refuses a call that may take less time than one of its requests.
    settings.putIfAbsent("default.api.timeout.ms", Math.max(answerMillis, requestMillis));
    return settings;
  }

  /**
   * Returns a copy for readers that stay at the end of the same partitions. Their fetches wait
   * longer, which saves CPU time. New records still arrive at once, but other requests wait.
   */
  public ClusterConfig forFollowing() {
    // All users of a relay share one login, which another configuration would not find.
    return isRelayed() ? this : withFetchWait(500);
  }

  /**
   * Returns a copy in which brokers hold a fetch for {@code millis} if it finds no records, unless
   * the client properties name a time.
   */
  public ClusterConfig withFetchWait(int millis) {
    Map<String, String> changed = new LinkedHashMap<>(clientProperties);
    changed.putIfAbsent(FETCH_WAIT, String.valueOf(millis));
    return new ClusterConfig(
        bootstrapServers, registryUrl, topicPrefix, changed, registryProperties);
  }

  /**
   * Returns {@link #kafka} for a consumer that reads committed records, without a group. The caller
   * must seek: a missing or invalid offset is an error. Deserializers are not set.
   */
  public Map<String, Object> reader() {
    Map<String, Object> settings = kafka();
    settings.put("isolation.level", "read_committed");
    settings.put("enable.auto.commit", false);
    settings.put("auto.offset.reset", "none");
    settings.put("allow.auto.create.topics", false);
    settings.putIfAbsent("max.partition.fetch.bytes", FETCH_BYTES);
    settings.putIfAbsent("fetch.max.bytes", FETCH_BYTES);
    settings.putIfAbsent(FETCH_WAIT, 100);
    settings.putIfAbsent("receive.buffer.bytes", SYSTEM_BUFFER);
    return settings;
  }

  /**
   * Returns {@link #kafka} for a transactional producer. Serializers are not set.
   *
   * @param transactionalId must be the same after a restart, so that the new producer fences the
   *     old one
   */
  public Map<String, Object> writer(String transactionalId) {
    Map<String, Object> settings = kafka();
    settings.put("transactional.id", transactionalId);
    settings.put("enable.idempotence", true);
    settings.put("acks", "all");
    settings.putIfAbsent("max.request.size", Topic.MAX_RECORD_BYTES);
    settings.putIfAbsent("send.buffer.bytes", SYSTEM_BUFFER);
    settings.putIfAbsent("batch.size", BATCH_BYTES);
    settings.putIfAbsent("retry.backoff.ms", FIRST_RETRY_MILLIS);
    settings.putIfAbsent("linger.ms", 1000); // a commit sends what is left: fewer requests
    return settings;
  }

  /**
   * Returns the replicas of new topics from the client property {@code replication.factor}, as in
   * Kafka Streams; empty if it is not set.
   */
  public Optional<Short> replication() {
    String key = "replication.factor";
    return Optional.ofNullable(
        (Short) ConfigDef.parseType(key, clientProperties.get(key), ConfigDef.Type.SHORT));
  }

  /** Returns a topic's full name in this cluster, such as {@code coppice.rounds}. */
  public String name(Topic topic) {
    return topic.name(topicPrefix);
  }

  /**
   * Creates a client of the log's schema registry, which connects on first use. It gives no id to a
   * writer if the registry belongs to another log.
   */
  public SchemaRegistry newRegistry() {
    return new LogRegistry(this);
  }
}
