package io.coppice.protocol.relay;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.user.UserError;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLDecoder;
import java.util.Arrays;
import java.util.Base64;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The HTTP proxy on the way to a relay.
 *
 * @param credentials value of the header {@code Proxy-Authorization}; empty without a password
 */
record Proxy(String host, int port, Optional<String> credentials) {

  private static final int DEFAULT_PORT = 3128;

  /** Lets Java send Basic credentials to a proxy for HTTPS tunnels. Java reads this only once. */
  static void allowPasswords() {
    System.setProperty("jdk.http.auth.tunneling.disabledSchemes", "");
  }

  /**
   * The proxy for a host.
   *
   * @param given overrides the environment
   * @param environment may have {@code HTTPS_PROXY} and {@code NO_PROXY}, as curl knows them
   */
  static Optional<Proxy> of(Optional<String> given, Map<String, String> environment, String host) {
    if (given.isPresent()) {
      return given.map(url -> parse("--proxy", url));
    }
    return url(environment, host).map(url -> parse("HTTPS_PROXY", url));
  }

  /**
   * The proxy's URL from {@code HTTPS_PROXY}; empty if that is unset, or {@code NO_PROXY} covers
   * the host.
   */
  static Optional<String> url(Map<String, String> environment, String host) {
    if (variable(environment, "NO_PROXY").filter(list -> isExcepted(host, list)).isPresent()) {
      return Optional.empty();
    }
    return variable(environment, "HTTPS_PROXY");
  }

  private static Optional<String> variable(Map<String, String> environment, String name) {
    return Stream.of(name, name.toLowerCase(Locale.ROOT))
        .map(environment::get)
        .filter(value -> value != null && !value.isBlank())
        .findFirst();
  }

  private static boolean isExcepted(String host, String list) {
    return Arrays.stream(list.split("[ ,]+"))
        .map(name -> name.replaceFirst("^\\*?\\.", ""))
        .anyMatch(name -> name.equals("*") || host.equals(name) || host.endsWith("." + name));
  }

  private static Proxy parse(String where, String text) {
    try {
      URI uri = URI.create(text.contains("://") ? text : "http://" + text);
      if (uri.getHost() != null && "http".equals(uri.getScheme())) {
        return new Proxy(
            uri.getHost(),
            uri.getPort() < 0 ? DEFAULT_PORT : uri.getPort(),
            Optional.ofNullable(uri.getRawUserInfo()).map(Proxy::basic));
      }
    } catch (IllegalArgumentException e) {
      // Use the error below, because this exception's message may show the password.
    }
    throw UserError.badInput(
        where + " is not the address of a proxy; write it like http://user:password@proxy:3128.");
  }

  private static String basic(String userInfo) {
    String plain = URLDecoder.decode(userInfo.replace("+", "%2B"), UTF_8);
    return "Basic " + Base64.getEncoder().encodeToString(plain.getBytes(UTF_8));
  }

  InetSocketAddress address() {
    return InetSocketAddress.createUnresolved(host, port);
  }

  /** Returns host and port, but never the password. */
  @Override
  public String toString() {
    return host + ":" + port;
  }
}
