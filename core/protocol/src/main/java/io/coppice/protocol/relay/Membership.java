package io.coppice.protocol.relay;

import io.coppice.common.user.UserError;
import io.coppice.schemas.ClientConfigFile;
import io.coppice.schemas.ClusterConfig;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.keys.KeyFile;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * How a partner reaches a relay and proves who it is. It is a part of the client properties, so
 * every command that takes {@code --command-config} can read through the relay.
 *
 * @param address the relay's address, such as {@code https://fl.example.org:8443}
 * @param keyFile the partner's key
 * @param certificate the relay's TLS certificate in base64; empty if a public authority vouches for
 *     it
 * @param proxy as in {@link Proxy}; empty to use the environment's proxy
 */
public record Membership(
    String address,
    String partner,
    Path keyFile,
    Optional<String> certificate,
    Optional<String> proxy) {

  private static final String PARTNER = "relay.partner";
  private static final String KEY = "relay.key";
  private static final String CERTIFICATE = "relay.certificate";
  private static final String PROXY = "relay.proxy";

  /**
   * @throws UserError if the client properties do not name the partner
   */
  static Membership of(ClusterConfig cluster) {
    Map<String, String> properties = cluster.clientProperties();
    if (!properties.containsKey(PARTNER) || !properties.containsKey(KEY)) {
      throw UserError.badInput(
          "%s is a relay: --command-config must name the file that 'coppice join' has written,"
              + " such as clinic-a/relay.properties.",
          cluster.bootstrapServers());
    }
    return new Membership(
        cluster.bootstrapServers(),
        properties.get(PARTNER),
        Path.of(properties.get(KEY)),
        Optional.ofNullable(properties.get(CERTIFICATE)),
        Optional.ofNullable(properties.get(PROXY)));
  }

  /** Reads a file in the format of {@link #lines}. The key's path may be relative to that file. */
  public static Membership read(Path file) {
    ClientConfigFile config = ClientConfigFile.read(file);
    String address = config.kafka().getOrDefault("bootstrap.servers", "");
    Membership found = of(config.cluster(address, address, ClusterConfig.DEFAULT_TOPIC_PREFIX));
    return new Membership(
        address, found.partner, file.resolveSibling(found.keyFile), found.certificate, found.proxy);
  }

  /** The configuration that reaches the log through the relay: the inverse of {@link #of}. */
  public ClusterConfig cluster() {
    return new ClusterConfig(
        address, address, ClusterConfig.DEFAULT_TOPIC_PREFIX, properties(), Map.of());
  }

  /** The client properties. */
  public Map<String, String> properties() {
    Map<String, String> properties = new TreeMap<>();
    properties.put(PARTNER, partner);
    properties.put(KEY, keyFile.toString());
    certificate.ifPresent(value -> properties.put(CERTIFICATE, value));
    proxy.ifPresent(value -> properties.put(PROXY, value));
    return properties;
  }

  /** The lines of a file for {@code --command-config}. */
  public String lines() {
    StringBuilder lines = new StringBuilder("bootstrap.servers=" + address + "\n");
    properties().forEach((key, value) -> lines.append(key).append('=').append(value).append('\n'));
    return lines.toString();
  }

  /**
   * Returns a copy that names the current environment's proxy, unless it has one already. A system
   * service needs that, because it starts without these environment variables.
   */
  public Membership withProxyInUse() {
    return new Membership(
        address,
        partner,
        keyFile,
        certificate,
        proxy.or(() -> Proxy.url(System.getenv(), uri().getHost())));
  }

  URI uri() {
    return URI.create(address);
  }

  KeyPair key() {
    return KeyFile.read(keyFile);
  }

  /**
   * What a partner signs to log in. It names the relay, so another relay cannot use the signature.
   *
   * @param challenge a single-use value from the relay
   */
  public static ByteBuffer login(String address, String partner, String challenge) {
    return ContentDigest.ofValues("RelayLogin", address, partner, challenge);
  }
}
