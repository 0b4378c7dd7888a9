package io.coppice.protocol.relay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The environment's proxy, as other programs find it. */
class ProxyTest {

  private static Optional<Proxy> of(String... environment) {
    Map<String, String> variables =
        environment.length == 4
            ? Map.of(environment[0], environment[1], environment[2], environment[3])
            : Map.of(environment[0], environment[1]);
    return Proxy.of(Optional.empty(), variables, "fl.example.org");
  }

  @ParameterizedTest
  @CsvSource({
    "http://proxy:8080, proxy:8080",
    "http://proxy.clinic.example, proxy.clinic.example:3128",
    "proxy:8080, proxy:8080",
    "HTTP://web_proxy:8080, web_proxy:8080",
    "http://CORP\\ann:p@ss@[::1]:8080, [::1]:8080",
    "http://user:secret@proxy:8080/, proxy:8080",
  })
  void readsAddresses(String url, String found) {
    assertThat(of("HTTPS_PROXY", url)).map(Proxy::toString).contains(found);
    assertThat(of("https_proxy", url)).map(Proxy::toString).contains(found);
  }

  @Test
  void lowerCaseComesFirst() {
    assertThat(of("HTTPS_PROXY", "upper", "https_proxy", "lower"))
        .map(Proxy::host)
        .contains("lower");
  }

  @ParameterizedTest
  @CsvSource({
    "10.1.2.3, 10.0.0.0/8, true",
    "172.31.0.1, 172.16.0.0/12, true",
    "172.32.0.1, 172.16.0.0/12, false",
    "10.1.2.3, 10.0.0.0/33, false",
    "[fd00::1], fc00::/7, true",
    "[::1], 0:0:0:0:0:0:0:1, true",
    "[::1], 0.0.0.0/0, false",
  })
  void exceptionsMayBeNetworks(String host, String network, boolean direct) {
    assertThat(Proxy.url(Map.of("https_proxy", "proxy", "no_proxy", network), host).isEmpty())
        .isEqualTo(direct);
  }

  @Test
  void passwordsMayHaveAnyCharacters() {
    String header =
        of("HTTPS_PROXY", "http://CLINIC%5Cann:p%40ss+w%C3%B6rd@proxy:8080")
            .flatMap(Proxy::credentials)
            .orElseThrow();
    byte[] plain = Base64.getDecoder().decode(header.replaceFirst("Basic ", ""));
    assertThat(new String(plain, StandardCharsets.UTF_8)).isEqualTo("CLINIC\\ann:p@ss+w\u00f6rd");
  }

  @ParameterizedTest
  @CsvSource({
    "fl.example.org, true",
    "'localhost,.example.org', true",
    "*, true",
    "ample.org, false",
    "EXAMPLE.ORG., true",
    "10.0.0.0/8, false",
  })
  void exceptionsNeedNoProxy(String exceptions, boolean direct) {
    assertThat(of("HTTPS_PROXY", "http://proxy:8080", "NO_PROXY", exceptions).isEmpty())
        .isEqualTo(direct);
  }

  @ParameterizedTest
  @ValueSource(strings = {"socks5://a:b@proxy", "http://", "http://user:se cret@proxy", "a:70000"})
  void wrongAddressesAreNamedWithoutThePassword(String url) {
    assertThatThrownBy(() -> Proxy.of(Optional.of(url), Map.of(), "fl.example.org"))
        .isInstanceOf(UserError.class)
        .hasMessage(
            "--proxy is not the address of a proxy; write it like"
                + " http://user:password@proxy:3128.");
  }
}
