package io.coppice.protocol.relay;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.tls.ServerKey;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class TrustedAuthoritiesTest {

  @Test
  void aNamedFileAddsToTheSystemsAuthorities(@TempDir Path directory) throws Exception {
    String both = ServerKey.in(directory.resolve("key"), "localhost").pem();
    String pem = both.substring(both.indexOf("-----BEGIN CERTIFICATE"));
    Path file = Files.writeString(directory.resolve("own.pem"), "# The company\n" + pem);
    CertificateFactory factory = CertificateFactory.getInstance("X.509");
    List<Certificate> usual = TrustedAuthorities.find(factory, Map.of());

    assertThat(TrustedAuthorities.find(factory, Map.of("SSL_CERT_FILE", file.toString())))
        .containsAll(usual)
        .hasSize(usual.size() + 1);
  }
}
