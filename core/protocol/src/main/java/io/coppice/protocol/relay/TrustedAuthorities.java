package io.coppice.protocol.relay;

import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The certificates that a partner trusts: the invitation's, Java's root certificates, and the
 * operating system's. Companies add their own to the operating system, for proxies that inspect
 * TLS.
 */
final class TrustedAuthorities {

  private static final Logger LOG = LoggerFactory.getLogger(TrustedAuthorities.class);

  private static final List<Path> SYSTEM =
      List.of(
          Path.of("/etc/ssl/certs/ca-certificates.crt"), // Debian, Alpine
          Path.of("/etc/pki/tls/certs/ca-bundle.crt"), // Red Hat
          Path.of("/etc/ssl/cert.pem")); // macOS

  /** This machine's root certificates. There are hundreds, so a process reads them once. */
  private static List<Certificate> installed = List.of();

  private TrustedAuthorities() {}

  /**
   * Returns a TLS context that trusts these certificates.
   *
   * @param invited the certificate of the invitation in base64
   */
  static SSLContext with(Optional<String> invited) throws GeneralSecurityException, IOException {
    CertificateFactory factory = CertificateFactory.getInstance("X.509");
    List<Certificate> certificates = new ArrayList<>(installed(factory));
    if (invited.isPresent()) {
      byte[] der = Base64.getDecoder().decode(invited.get());
      certificates.add(factory.generateCertificate(new ByteArrayInputStream(der)));
    }
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    for (Certificate certificate : certificates) {
      store.setCertificateEntry("trusted-" + store.size(), certificate);
    }
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, managers(store).getTrustManagers(), null);
    return context;
  }

  private static synchronized List<Certificate> installed(CertificateFactory factory)
      throws GeneralSecurityException {
    if (installed.isEmpty()) {
      List<Certificate> found = new ArrayList<>(javas());
      SYSTEM.stream().filter(Files::isReadable).forEach(b -> found.addAll(read(b, factory)));
      installed = List.copyOf(found);
    }
    return installed;
  }

  private static Collection<? extends Certificate> read(Path bundle, CertificateFactory factory) {
    try (InputStream in = new BufferedInputStream(Files.newInputStream(bundle))) {
      return factory.generateCertificates(in);
    } catch (IOException | CertificateException e) {
      LOG.warn("the certificates in {} are not used: {}", bundle, e.getMessage());
      return List.of();
    }
  }

  private static List<Certificate> javas() throws GeneralSecurityException {
    return managers(null).getTrustManagers()[0] instanceof X509TrustManager manager
        ? List.of(manager.getAcceptedIssuers())
        : List.of();
  }

  private static TrustManagerFactory managers(KeyStore store) throws GeneralSecurityException {
    TrustManagerFactory managers =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    managers.init(store);
    return managers;
  }
}
