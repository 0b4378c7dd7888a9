package io.coppice.embedded;

import io.coppice.common.Resources;
import io.coppice.schemas.Topic;
import java.io.IOException;
import java.io.StringReader;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;

/**
 * The settings of a single broker that is its own controller. Nothing is replicated or deleted,
 * memory is small, and killed clients are noticed within seconds.
 */
final class BrokerSettings {

  static final int NODE_ID = 1;
  static final String BROKER_LISTENER = "LOOPBACK";
  static final String CONTROLLER_LISTENER = "CONTROLLER";

  private BrokerSettings() {}

  static Properties of(Path directory, LoopbackPorts.Pair ports) throws IOException {
    Properties settings = controllerAlone(directory, ports);
    settings.load(new StringReader(Resources.text(BrokerSettings.class, "broker.properties")));
    String broker = BROKER_LISTENER + "://" + LoopbackPorts.HOST + ":" + ports.broker();
    settings.put("process.roles", "broker,controller");
    settings.put("listeners", broker + "," + settings.get("listeners"));
    settings.put("advertised.listeners", broker);
    settings.put("inter.broker.listener.name", BROKER_LISTENER);
    settings.put("message.max.bytes", Topic.MAX_RECORD_BYTES);
    settings.put("replica.fetch.max.bytes", Topic.MAX_RECORD_BYTES);
    return settings;
  }

  /**
   * Adds a listener for other machines. The broker still talks to itself on 127.0.0.1, so it need
   * not reach its own public name.
   */
  static void open(Properties settings, InetSocketAddress name, boolean isProtected) {
    addListener(settings, "NETWORK", "", name, isProtected ? "SSL" : "PLAINTEXT");
    // It trusts one certificate at most, so the names in that need not matter to it.
    settings.remove("authorizer.class.name");
    settings.put("ssl.endpoint.identification.algorithm", "");
  }

  /**
   * @param host the address to listen on; empty for all
   */
  static void addListener(
      Properties settings, String listener, String host, InetSocketAddress name, String protocol) {
    Map.of(
            "listeners", "://" + host + ":" + name.getPort(),
            "advertised.listeners", "://" + name.getHostString() + ":" + name.getPort(),
            "listener.security.protocol.map", ":" + protocol)
        .forEach((key, value) -> settings.put(key, settings.get(key) + "," + listener + value));
  }

  /** Demands the owner's key on both listeners. Only it has rights, until ACLs grant more. */
  static void protect(Properties settings, ClusterSecrets secrets) {
    settings.put(
        "listener.security.protocol.map", BROKER_LISTENER + ":SSL," + CONTROLLER_LISTENER + ":SSL");
    settings.putAll(ClusterSecrets.tls(secrets.key()));
    settings.put("ssl.client.auth", "required");
    settings.put("authorizer.class.name", StandardAuthorizer.class.getName());
    settings.put("super.users", ClusterSecrets.PRINCIPAL);
  }

  /** Settings that start the node as a controller only. It fences the broker at once. */
  static Properties controllerAlone(Path directory, LoopbackPorts.Pair ports) {
    Properties settings = new Properties();
    String controller = LoopbackPorts.HOST + ":" + ports.controller();
    settings.put("process.roles", "controller");
    settings.put("node.id", NODE_ID);
    settings.put("listeners", CONTROLLER_LISTENER + "://" + controller);
    settings.put(
        "listener.security.protocol.map",
        BROKER_LISTENER + ":PLAINTEXT," + CONTROLLER_LISTENER + ":PLAINTEXT");
    settings.put("controller.listener.names", CONTROLLER_LISTENER);
    settings.put("controller.quorum.voters", NODE_ID + "@" + controller);
    settings.put("log.dirs", directory.toString());
    settings.put("broker.session.timeout.ms", 200);
    settings.put("broker.heartbeat.interval.ms", 100);
    return settings;
  }
}
