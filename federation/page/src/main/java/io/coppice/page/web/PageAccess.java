package io.coppice.page.web;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Collection;
import java.util.HashSet;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/**
 * Who may open the page.
 *
 * @param names host names that browsers may use for this server
 * @param token the token that browsers must know; they may then use any host name
 */
public record PageAccess(Set<String> names, Optional<String> token) {

  private static final Set<String> LOOPBACK = Set.of("localhost", "127.0.0.1", "[::1]");

  /** Access for everybody who can reach a server on this machine. */
  public static PageAccess local() {
    return new PageAccess(LOOPBACK, Optional.empty());
  }

  /**
   * Access for everybody who can reach a server with further host names.
   *
   * @param names such as the proxy's name
   */
  public static PageAccess open(Collection<String> names) {
    Set<String> all = new HashSet<>(LOOPBACK);
    names.forEach(name -> all.add(name.toLowerCase(Locale.ROOT)));
    return new PageAccess(all, Optional.empty());
  }

  /** Access for everybody who knows a token. */
  public static PageAccess withToken(String token) {
    return new PageAccess(Set.of(), Optional.of(token));
  }

  /**
   * Whether a request uses one of our host names. Otherwise a foreign page may have bound its own
   * name to this machine, to read what its visitors can reach.
   *
   * @param host the browser's Host header, maybe with a port; may be null
   */
  boolean isOurs(String host) {
    return token.isPresent()
        || (host != null
            && names.contains(host.replaceFirst(":\\d+$", "").toLowerCase(Locale.ROOT)));
  }

  /** Whether a browser knows the token, or need not. */
  boolean isKnown(String given) {
    return token.isEmpty()
        || MessageDigest.isEqual(
            token.get().getBytes(StandardCharsets.UTF_8), given.getBytes(StandardCharsets.UTF_8));
  }
}
