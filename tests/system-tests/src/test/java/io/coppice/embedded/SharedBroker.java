package io.coppice.embedded;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Collectors;

/** A broker as a platform team runs it: with Kafka's default limits, passwords, and ACLs. */
public final class SharedBroker {

  private static final String LOGIN = "org.apache.kafka.common.security.plain.PlainLoginModule";

  private SharedBroker() {}

  /**
   * Starts a broker. Its own address is for the platform team, who may do everything.
   *
   * @param port for the tenants
   */
  public static EmbeddedBroker start(Path directory, int port, List<String> tenants) {
    return EmbeddedBroker.start(directory, 0, settings -> share(settings, port, tenants));
  }

  /** The client properties with which a tenant logs in. */
  public static String login(String tenant) {
    return """
        security.protocol=SASL_PLAINTEXT
        sasl.mechanism=PLAIN
        sasl.jaas.config=%s required username="%s" password="secret";
        """
        .formatted(LOGIN, tenant);
  }

  private static void share(Properties settings, int port, List<String> tenants) {
    List.of("log.retention.ms", "offsets.retention.minutes", "message.max.bytes")
        .forEach(settings::remove);
    settings.put("transaction.max.timeout.ms", "120000");
    Map.of(
            "listeners", "://127.0.0.1:" + port,
            "advertised.listeners", "://127.0.0.1:" + port,
            "listener.security.protocol.map", ":SASL_PLAINTEXT")
        .forEach((key, value) -> settings.put(key, settings.get(key) + ",TENANTS" + value));
    settings.put("sasl.enabled.mechanisms", "PLAIN");
    settings.put(
        "listener.name.tenants.plain.sasl.jaas.config",
        tenants.stream()
            .map(tenant -> " user_" + tenant + "=\"secret\"")
            .collect(Collectors.joining("", LOGIN + " required", ";")));
    settings.put(
        "authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    settings.put("super.users", "User:ANONYMOUS");
  }
}
