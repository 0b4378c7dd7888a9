package io.coppice.page.web;

import io.coppice.common.Resources;
import io.micronaut.context.annotation.Requires;
import io.micronaut.core.annotation.Nullable;
import io.micronaut.http.HttpRequest;
import io.micronaut.http.HttpResponse;
import io.micronaut.http.HttpStatus;
import io.micronaut.http.MediaType;
import io.micronaut.http.MutableHttpResponse;
import io.micronaut.http.annotation.Filter;
import io.micronaut.http.annotation.RequestFilter;
import io.micronaut.http.annotation.ResponseFilter;
import io.micronaut.http.annotation.ServerFilter;
import java.net.URI;
import java.util.Set;

/**
 * Rejects requests from strangers and foreign pages, and keeps our page from loading anything from
 * elsewhere.
 */
@ServerFilter(patterns = Filter.MATCH_ALL_PATTERN, appendContextPath = false)
@Requires(beans = PageAccess.class)
class AccessFilter {

  private static final String POLICY =
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src"
          + " 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

  /** Values of requests from our own page, and from people who type the address. */
  private static final Set<String> OWN_SITES = Set.of("same-origin", "none");

  private final PageAccess access;
  private final String lockedPage = Resources.text(AccessFilter.class, "locked.html");
  private final String lockedScript = Resources.text(AccessFilter.class, "locked.js");

  AccessFilter(PageAccess access) {
    this.access = access;
  }

  /** Answers a forbidden request; null lets it pass. */
  @RequestFilter
  @Nullable
  HttpResponse<?> check(HttpRequest<?> request) {
    if (!access.isOurs(request.getHeaders().get("Host"))) {
      return refusal(HttpStatus.MISDIRECTED_REQUEST, "The page does not accept this host name.");
    }
    String site = request.getHeaders().get("Sec-Fetch-Site");
    if (request.getPath().startsWith(access.path() + "/api/")
        && site != null
        && !OWN_SITES.contains(site)) {
      return refusal(HttpStatus.FORBIDDEN, "Other pages may not read this page.");
    }
    String given = request.getParameters().get("token");
    if (given != null && access.isToken(given)) {
      return HttpResponse.seeOther(URI.create(access.path() + "/"));
    }
    if (access.admits(request.getPath())) {
      return null;
    }
    return request.getPath().endsWith("/locked.js")
        ? HttpResponse.ok(lockedScript).contentType("text/javascript")
        : HttpResponse.unauthorized().contentType(MediaType.TEXT_HTML_TYPE).body(lockedPage);
  }

  private static HttpResponse<?> refusal(HttpStatus status, String sentence) {
    return HttpResponse.status(status).contentType(MediaType.TEXT_PLAIN_TYPE).body(sentence);
  }

  @ResponseFilter
  void restrict(MutableHttpResponse<?> response) {
    response
        .header("Content-Security-Policy", POLICY)
        .header("X-Content-Type-Options", "nosniff")
        .header("Referrer-Policy", "no-referrer")
        .header("Cross-Origin-Opener-Policy", "same-origin")
        .header("Cross-Origin-Resource-Policy", "same-origin");
  }
}
