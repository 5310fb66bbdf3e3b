package org.themisdb;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.InvalidKeyException;
import java.security.MessageDigest;
import java.security.Signature;
import java.security.interfaces.ECPrivateKey;
import java.time.Instant;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.StringJoiner;
import java.util.UUID;

/**
 * Signs administrative requests according to RFC 9421. See {@code
 * docs/reference/signed-requests.md}.
 */
final class RequestSigner {
  private final byte[] certificate;
  private final ECPrivateKey key;

  RequestSigner(Path folder) {
    try {
      certificate = Certificates.read(folder.resolve("client.crt")).get(0).getEncoded();
      key = (ECPrivateKey) Certificates.readKey(folder.resolve("client.key"), "EC");
      if (key.getParams().getOrder().bitLength() != 256) throw new InvalidKeyException("its curve");
    } catch (GeneralSecurityException | IOException | RuntimeException error) {
      throw new ThemisException(
          ErrorCode.CONFIG_INVALID,
          "operator: " + folder + " must have client.crt and a client.key on P-256: " + error);
    }
  }

  /** Returns the signature headers. They are valid for one attempt and expire after a minute. */
  Map<String, String> headers(Call call) {
    try {
      return sign(call);
    } catch (GeneralSecurityException error) {
      throw new IllegalStateException("every Java runtime has SHA-256 and ECDSA", error);
    }
  }

  private Map<String, String> sign(Call call) throws GeneralSecurityException {
    String[] target = call.path.split("\\?", 2);
    byte[] body = (call.body == null ? "" : call.body).getBytes(StandardCharsets.UTF_8);
    Map<String, String> fields = new LinkedHashMap<>();
    fields.put("@method", call.method);
    fields.put("@path", target[0]);
    fields.put("@query", "?" + (target.length > 1 ? target[1] : ""));
    fields.put("content-type", "application/json");
    fields.put("content-digest", "sha-256=:" + digest(body) + ":");
    fields.put("themis-cluster", call.signFor);
    String names = String.join("\" \"", fields.keySet());
    long now = Instant.now().getEpochSecond();
    String parameters =
        "(\"%s\");created=%s;expires=%s;nonce=\"%s\";keyid=\"%s\";tag=\"themis-operation\""
            .formatted(names, now, now + 60, UUID.randomUUID(), digest(certificate));
    fields.put("@signature-params", parameters);
    StringJoiner base = new StringJoiner("\n");
    fields.forEach((name, value) -> base.add("\"" + name + "\": " + value));

    Signature signature = Signature.getInstance("SHA256withECDSAinP1363Format");
    signature.initSign(key);
    signature.update(base.toString().getBytes(StandardCharsets.UTF_8));
    fields.keySet().removeIf(name -> name.startsWith("@"));
    fields.put("themis-operator-certificate", ":" + base64(certificate) + ":");
    fields.put("signature-input", "operator=" + parameters);
    fields.put("signature", "operator=:" + base64(signature.sign()) + ":");
    return fields;
  }

  private static String digest(byte[] bytes) throws GeneralSecurityException {
    return base64(MessageDigest.getInstance("SHA-256").digest(bytes));
  }

  private static String base64(byte[] bytes) {
    return Base64.getEncoder().encodeToString(bytes);
  }
}
