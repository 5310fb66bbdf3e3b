package org.themisdb;

import java.nio.charset.StandardCharsets;

/** Builds and percent-encodes request paths. */
final class Paths {
  private static final String UNRESERVED =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~";

  private Paths() {}

  static String encode(String part) {
    Json.checkText(part, "");
    StringBuilder out = new StringBuilder();
    for (byte each : part.getBytes(StandardCharsets.UTF_8)) {
      if (each > 0 && UNRESERVED.indexOf(each) >= 0) out.append((char) each);
      else out.append("%%%02X".formatted(each & 0xff));
    }
    return out.toString();
  }

  static String entity(String reference) {
    return "/entity/" + encode(reference);
  }
}
