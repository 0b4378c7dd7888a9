package io.coppice.protocol.relay;

import static io.coppice.common.Preconditions.checkArgument;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.user.UserError;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.SocketAddress;
import java.net.URI;
import java.net.URLDecoder;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The HTTP proxy on the way to a relay.
 *
 * @param credentials value of the header {@code Proxy-Authorization}; empty without a password
 */
record Proxy(String host, int port, Optional<String> credentials) {

  private static final int DEFAULT_PORT = 3128;

  /** Login, host and port. {@link URI} would refuse {@code CORP\ann} and {@code web_proxy}. */
  private static final Pattern ADDRESS =
      Pattern.compile(
          "(?i)(?:http://)?+(?!\\w+://)(?:(\\S*)@)?([\\w.-]+|\\[[\\p{XDigit}:.]+])(?::(\\d{1,5}))?(?:/\\S*)?");

  /** Lets Java send Basic credentials to a proxy for HTTPS tunnels. Java reads this only once. */
  static void allowPasswords() {
    System.setProperty("jdk.http.auth.tunneling.disabledSchemes", "");
  }

  /**
   * The proxy for a host.
   *
   * @param given overrides the environment
   * @param environment may have {@code HTTPS_PROXY} and {@code NO_PROXY}. As in curl, their
   *     lower-case forms come first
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
    return Stream.of(name.toLowerCase(Locale.ROOT), name)
        .map(environment::get)
        .filter(value -> value != null && !value.isBlank())
        .findFirst();
  }

  private static boolean isExcepted(String host, String list) {
    String own = bare(host);
    return Arrays.stream(list.split("[\\s,]+"))
        .map(Proxy::bare)
        .anyMatch(
            name ->
                name.equals("*")
                    || own.equals(name)
                    || own.endsWith("." + name)
                    || isIn(own, name));
  }

  /** A name without what does not count: case, outer dots, and the brackets of IPv6. */
  private static String bare(String name) {
    return name.toLowerCase(Locale.ROOT).replaceAll("^\\*?\\.|\\.$|[\\[\\]]", "");
  }

  /** Whether a host is an address in a network such as {@code 10.0.0.0/8}. It asks no DNS. */
  private static boolean isIn(String host, String network) {
    String[] parts = network.split("/", 2);
    try {
      byte[] own = InetAddress.ofLiteral(host).getAddress();
      byte[] first = InetAddress.ofLiteral(parts[0]).getAddress();
      int free = parts.length == 1 ? 0 : Byte.SIZE * own.length - Integer.parseInt(parts[1]);
      return own.length == first.length
          && new BigInteger(1, own).xor(new BigInteger(1, first)).bitLength() <= free;
    } catch (IllegalArgumentException _) {
      return false; // one of them is a name
    }
  }

  private static Proxy parse(String where, String text) {
    Matcher address = ADDRESS.matcher(text.strip());
    try {
      if (address.matches()) {
        int port = address.group(3) == null ? DEFAULT_PORT : Integer.parseInt(address.group(3));
        checkArgument(port <= 65_535, "The port is too large.");
        return new Proxy(
            address.group(2), port, Optional.ofNullable(address.group(1)).map(Proxy::basic));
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

  /** Sends all requests of an HTTP client to this proxy. */
  ProxySelector selector() {
    return new ProxySelector() {
      @Override
      public List<java.net.Proxy> select(URI target) {
        return List.of(new java.net.Proxy(java.net.Proxy.Type.HTTP, address()));
      }

      @Override
      public void connectFailed(URI target, SocketAddress proxy, IOException failure) {}
    };
  }

  /** Java's HTTP client crashes on a proxy's name with an underscore, so it gets the number. */
  private InetSocketAddress address() {
    if (!host.contains("_")) {
      return InetSocketAddress.createUnresolved(host, port);
    }
    try {
      return InetSocketAddress.createUnresolved(InetAddress.getByName(host).getHostAddress(), port);
    } catch (UnknownHostException _) {
      return InetSocketAddress.createUnresolved("proxy.invalid.", port); // fails in the usual way
    }
  }

  /** Returns host and port, but never the password. */
  @Override
  public String toString() {
    return host + ":" + port;
  }
}
