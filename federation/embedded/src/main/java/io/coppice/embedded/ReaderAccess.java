package io.coppice.embedded;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.WholeFile;
import io.coppice.schemas.ClusterConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

/**
 * Lets standard Kafka tools read a protected cluster: a listener of their own, their rights, and
 * their configuration. That has two files, because librdkafka refuses the keys of Java's clients.
 *
 * @param directory the cluster's directory
 * @param key a PEM file with a private key, and its self-signed certificate for 127.0.0.1 with the
 *     subject {@code CN=reader}. The listener and its clients both show it
 * @param port the listener's port
 */
record ReaderAccess(Path directory, Path key, int port) {

  static final String FOR_JAVA = "reader.properties";
  static final String FOR_LIBRDKAFKA = "reader.conf";
  private static final String PRINCIPAL = "User:CN=reader";

  private static final Duration RULES_LIMIT = Duration.ofMinutes(1);

  /** All consumer groups of Coppice begin with this. */
  private static final String OWN_GROUPS = "coppice";

  private static final String HEAD =
      """
      # Lets %s read the log, but not write it.
      # Guard it like the data, because the log's sums can reveal rows.
      """;

  void addListener(Properties settings) {
    BrokerSettings.addListener(
        settings, "READERS", LoopbackPorts.HOST, LoopbackPorts.address(port), "SSL");
    ClusterSecrets.tls(key)
        .forEach((name, value) -> settings.put("listener.name.readers." + name, value));
  }

  /**
   * Lets the reader read the log's topics, and keep its offsets in consumer groups of its own. It
   * returns once the broker enforces these rights.
   */
  void grantRights(ClusterConfig owner) {
    var topics = new ResourcePattern(ResourceType.TOPIC, owner.topicPrefix(), PatternType.PREFIXED);
    var groups =
        new ResourcePattern(
            ResourceType.GROUP, ResourcePattern.WILDCARD_RESOURCE, PatternType.LITERAL);
    var ownGroups = new ResourcePattern(ResourceType.GROUP, OWN_GROUPS, PatternType.PREFIXED);
    List<AclBinding> rules =
        List.of(
            rule(ownGroups, AclOperation.ALL, AclPermissionType.DENY),
            rule(groups, AclOperation.READ, AclPermissionType.ALLOW),
            rule(topics, AclOperation.READ, AclPermissionType.ALLOW),
            rule(topics, AclOperation.DESCRIBE_CONFIGS, AclPermissionType.ALLOW));
    try (Admin admin = Admin.create(owner.kafka())) {
      await(admin.createAcls(rules).all());
      // The controller has answered, but the broker learns of the rules a moment later.
      long start = System.nanoTime();
      while (!await(admin.describeAcls(AclBindingFilter.ANY).values()).containsAll(rules)) {
        if (System.nanoTime() - start > RULES_LIMIT.toNanos()) {
          throw new EmbeddedClusterException(
              "The broker in %s has not applied the readers' rights within %d s: start it again.",
              directory, RULES_LIMIT.toSeconds());
        }
        LockSupport.parkNanos(Duration.ofMillis(10).toNanos());
      }
    }
  }

  private static <T> T await(KafkaFuture<T> answer) {
    return answer.toCompletionStage().toCompletableFuture().join();
  }

  private static AclBinding rule(
      ResourcePattern resource, AclOperation operation, AclPermissionType permission) {
    return new AclBinding(resource, new AccessControlEntry(PRINCIPAL, "*", operation, permission));
  }

  void writeFiles(ClusterConfig owner) throws IOException {
    Map<String, String> common =
        Map.of(
            "bootstrap.servers", LoopbackPorts.HOST + ":" + port,
            "security.protocol", "SSL",
            "isolation.level", "read_committed");
    Map<String, String> java = new TreeMap<>(common);
    java.putAll(ClusterSecrets.tls(key));
    java.putAll(owner.registryProperties()); // that registry takes no schemas from anybody
    java.put("schema.registry.url", owner.registryUrl());
    write(FOR_JAVA, "Java's Kafka tools, and Coppice's commands,", java);
    Map<String, String> librdkafka = new TreeMap<>(common);
    for (String part : List.of("ca", "certificate", "key")) {
      librdkafka.put("ssl." + part + ".location", key.toAbsolutePath().toString());
    }
    write(FOR_LIBRDKAFKA, "kcat, and other clients of librdkafka,", librdkafka);
  }

  private void write(String name, String tools, Map<String, String> settings) throws IOException {
    StringBuilder text = new StringBuilder(HEAD.formatted(tools));
    settings.forEach((key, value) -> text.append(key).append('=').append(value).append('\n'));
    WholeFile.writeSecret(directory.resolve(name), text.toString().getBytes(UTF_8));
  }
}
