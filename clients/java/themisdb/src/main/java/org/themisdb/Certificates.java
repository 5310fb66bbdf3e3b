package org.themisdb;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Loads the client certificates that {@code themisdb secure} creates. */
final class Certificates {
  /** The key store exists only in memory, so it needs no password. */
  private static final char[] password = new char[0];

  private Certificates() {}

  /**
   * Trusts the certificate authority in {@code root.crt}, and presents {@code client.crt} if it
   * exists.
   */
  static SSLContext in(Path folder) {
    Path root = folder.resolve("root.crt");
    if (!Files.isRegularFile(root)) {
      throw invalid("there is no " + root + "; `themis secure` creates this folder", null);
    }
    try {
      KeyStore trusted = emptyStore();
      trusted.setCertificateEntry("root", read(root).get(0));
      TrustManagerFactory trust =
          TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(trusted);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(keysIn(folder), trust.getTrustManagers(), null);
      return context;
    } catch (GeneralSecurityException | IOException | IllegalArgumentException error) {
      throw invalid("the files in " + folder + " cannot be used: " + error.getMessage(), error);
    }
  }

  private static KeyManager[] keysIn(Path folder) throws GeneralSecurityException, IOException {
    Path own = folder.resolve("client.crt");
    if (!Files.exists(own)) return new KeyManager[0];
    List<? extends Certificate> chain = read(own);
    KeyStore store = emptyStore();
    PrivateKey key =
        readKey(folder.resolve("client.key"), chain.get(0).getPublicKey().getAlgorithm());
    store.setKeyEntry("client", key, password, chain.toArray(Certificate[]::new));
    KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, password);
    return keys.getKeyManagers();
  }

  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    return store;
  }

  static List<? extends Certificate> read(Path path) throws GeneralSecurityException, IOException {
    try (InputStream in = Files.newInputStream(path)) {
      return List.copyOf(CertificateFactory.getInstance("X.509").generateCertificates(in));
    }
  }

  static PrivateKey readKey(Path path, String algorithm)
      throws GeneralSecurityException, IOException {
    String text = Files.readString(path).replaceAll("-----[A-Z ]+-----", "");
    byte[] bytes = Base64.getMimeDecoder().decode(text);
    return KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(bytes));
  }

  private static ThemisException invalid(String message, Exception cause) {
    ThemisException error = new ThemisException(ErrorCode.CONFIG_INVALID, "certs: " + message);
    if (cause != null) error.initCause(cause);
    return error;
  }
}
