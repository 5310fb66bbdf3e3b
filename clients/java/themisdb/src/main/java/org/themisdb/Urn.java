package org.themisdb;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.List;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * An entity's location-independent name: {@code
 * urn:themis:{model}:{namespace}:{collection}:{uuid}}.
 */
public record Urn(String model, String namespace, String collection, UUID uuid) {
  private static final List<String> models =
      List.of("relational", "document", "graph", "vector", "timeseries");
  private static final Pattern name = Pattern.compile("[A-Za-z_][A-Za-z0-9_-]{0,255}");
  private static final Pattern uuidForm =
      Pattern.compile(
          "[0-9a-fA-F]{8}-[0-9a-fA-F]{4}-[0-9a-fA-F]{4}-[0-9a-fA-F]{4}-[0-9a-fA-F]{12}");
  private static final UUID root =
      uuidV5(UUID.fromString("6ba7b810-9dad-11d1-80b4-00c04fd430c8"), "themisdb.org");

  /** Parses a URN. Fails with INVALID_URN, which reports the position and the expected syntax. */
  public static Urn parse(String text) {
    String[] parts = text.split(":", -1);
    String rule = " must be 1 to 256 letters, digits, _ or -, a letter or _ first";
    if (!part(parts, 0).equalsIgnoreCase("urn"))
      throw parseError(text, 0, "it must start with \"urn:\"");
    if (!part(parts, 1).equalsIgnoreCase("themis")) {
      throw parseError(text, 1, "the namespace identifier must be \"themis\"");
    }
    if (!models.contains(part(parts, 2)))
      throw parseError(text, 2, "the model must be one of " + models);
    if (parts.length == 5)
      throw parseError(text, 4, "the short form without a collection is not supported");
    if (!name.matcher(part(parts, 3)).matches()) throw parseError(text, 3, "the namespace" + rule);
    if (!name.matcher(part(parts, 4)).matches()) throw parseError(text, 4, "the collection" + rule);
    if (!uuidForm.matcher(part(parts, 5)).matches()) {
      throw parseError(text, 5, "the last part must be a UUID of 36 characters");
    }
    if (parts.length > 6) throw parseError(text, 6, "nothing may follow the uuid");
    return new Urn(parts[2], parts[3], parts[4], UUID.fromString(parts[5]));
  }

  /**
   * Returns an entity's UUID: its {@code _key} if that is a UUID, and otherwise a version 5 UUID
   * derived from the namespace and the key.
   */
  public static UUID uuidOfKey(String namespace, String key) {
    if (uuidForm.matcher(key).matches()) return UUID.fromString(key);
    return uuidV5(uuidV5(root, namespace), key);
  }

  @Override
  public String toString() {
    return "urn:themis:" + model + ":" + namespace + ":" + collection + ":" + uuid;
  }

  private static String part(String[] parts, int index) {
    return index < parts.length ? parts[index] : "";
  }

  private static ThemisException parseError(String text, int index, String why) {
    int offset = 0;
    for (String part : List.of(text.split(":", -1)).subList(0, index)) offset += part.length() + 1;
    return ThemisException.at(
        ErrorCode.INVALID_URN,
        "URN \"%s\" at offset %d: %s; the form is urn:themis:{model}:{namespace}:{collection}:{uuid}"
            .formatted(text, offset, why),
        Math.min(offset, text.length()));
  }

  /** Computes a name-based version 5 UUID (RFC 9562, section 5.5). */
  private static UUID uuidV5(UUID space, String name) {
    try {
      MessageDigest sha1 = MessageDigest.getInstance("SHA-1");
      ByteBuffer start = ByteBuffer.allocate(16);
      start.putLong(space.getMostSignificantBits()).putLong(space.getLeastSignificantBits());
      sha1.update(start.array());
      ByteBuffer hash = ByteBuffer.wrap(sha1.digest(name.getBytes(StandardCharsets.UTF_8)));
      long high = (hash.getLong() & ~0xf000L) | 0x5000L;
      long low = (hash.getLong() & 0x3fffffffffffffffL) | 0x8000000000000000L;
      return new UUID(high, low);
    } catch (NoSuchAlgorithmException error) {
      throw new IllegalStateException("every Java runtime has SHA-1", error);
    }
  }
}
