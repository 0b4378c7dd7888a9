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
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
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
          Path.of("/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"), // Fedora, Red Hat
          Path.of("/etc/pki/tls/certs/ca-bundle.crt"), // older Red Hat
          Path.of("/etc/ssl/ca-bundle.pem"), // SUSE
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
      installed = find(factory, System.getenv());
    }
    return installed;
  }

  /**
   * @param environment may name a further file in {@code SSL_CERT_FILE}, as for OpenSSL
   */
  static List<Certificate> find(CertificateFactory factory, Map<String, String> environment)
      throws GeneralSecurityException {
    Set<Certificate> found = new LinkedHashSet<>(javas());
    SYSTEM.stream().filter(Files::isReadable).forEach(b -> found.addAll(read(b, factory)));
    String named = environment.getOrDefault("SSL_CERT_FILE", "");
    if (!named.isEmpty()) {
      found.addAll(read(Path.of(named), factory));
    }
    if (System.getProperty("os.name").startsWith("Mac")) {
      found.addAll(keychain());
    }
    return List.copyOf(found);
  }

  /** The certificates that are marked as trusted in the keychains of macOS. */
  private static List<Certificate> keychain() {
    List<Certificate> trusted = new ArrayList<>();
    try {
      KeyStore keychain = KeyStore.getInstance("KeychainStore");
      keychain.load(null, null);
      for (String alias : Collections.list(keychain.aliases())) {
        if (keychain.isCertificateEntry(alias)) {
          trusted.add(keychain.getCertificate(alias));
        }
      }
    } catch (IOException | GeneralSecurityException e) {
      LOG.warn("the certificates in the keychain are not used: {}", e.getMessage());
    }
    return trusted;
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
