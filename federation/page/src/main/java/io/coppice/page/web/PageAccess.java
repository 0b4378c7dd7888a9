package io.coppice.page.web;

import io.coppice.common.Tokens;
import io.coppice.schemas.ContentDigest;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashSet;
import java.util.HexFormat;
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

  /**
   * Access for everybody who can reach the server, as localhost or by further host names.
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

  /** Access for those who get a random token from this process. */
  public static PageAccess withNewToken() {
    return withToken(Tokens.random());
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

  /**
   * The secret path under which the page lies; empty without a token. A cookie would not do,
   * because browsers send it to all ports of a machine, also to those of other accounts.
   */
  public String path() {
    return token.map(PageAccess::pathFor).orElse("");
  }

  /** Whether an address has the token. A + that was typed into it arrives as a space. */
  boolean isToken(String given) {
    return token.isPresent()
        && (admits(pathFor(given) + "/") || admits(pathFor(given.replace(' ', '+')) + "/"));
  }

  private static String pathFor(String token) {
    byte[] digest = ContentDigest.newSha256().digest(token.getBytes(StandardCharsets.UTF_8));
    return "/" + HexFormat.of().formatHex(digest, 0, 16);
  }

  /** Whether a request's path shows that its browser knows the token, or need not. */
  boolean admits(String requested) {
    byte[] secret = (path() + "/").getBytes(StandardCharsets.UTF_8);
    return MessageDigest.isEqual(
        secret, Arrays.copyOf(requested.getBytes(StandardCharsets.UTF_8), secret.length));
  }
}
