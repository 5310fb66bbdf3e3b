package org.themisdb;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import com.fasterxml.jackson.datatype.jsr310.ser.InstantSerializer;
import com.fasterxml.jackson.datatype.jsr310.ser.OffsetDateTimeSerializer;
import com.fasterxml.jackson.datatype.jsr310.ser.ZonedDateTimeSerializer;
import java.io.IOException;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.temporal.ChronoField;
import java.util.Locale;
import java.util.Map;

/** JSON encoding that preserves 64-bit integers and rejects values that JSON cannot represent. */
final class Json {
  /** Times are written in UTC and with milliseconds, as in AQL, so that they sort as strings. */
  private static final DateTimeFormatter TIME_FORMAT =
      new DateTimeFormatterBuilder()
          .appendPattern("uuuu-MM-dd'T'HH:mm:ss")
          .appendFraction(ChronoField.NANO_OF_SECOND, 3, 9, true)
          .appendOffsetId()
          .toFormatter(Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  static final JsonMapper mapper =
      JsonMapper.builder()
          .addModule(new JavaTimeModule())
          .addModule(
              new SimpleModule("times")
                  .addSerializer(Instant.class, new InstantText())
                  .addSerializer(OffsetDateTime.class, new OffsetDateTimeText())
                  .addSerializer(ZonedDateTime.class, new ZonedDateTimeSerializer(TIME_FORMAT))
                  .addSerializer(Timestamp.class, new TimestampText()))
          .addModule(ColumnTypes.module())
          .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
          .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
          // Application classes do not have to declare the system attributes.
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .build();

  private static final class InstantText extends InstantSerializer {
    private static final long serialVersionUID = 1;

    InstantText() {
      super(INSTANCE, false, false, TIME_FORMAT);
    }
  }

  private static final class OffsetDateTimeText extends OffsetDateTimeSerializer {
    private static final long serialVersionUID = 1;

    OffsetDateTimeText() {
      super(INSTANCE, false, false, TIME_FORMAT);
    }
  }

  private static final class TimestampText extends JsonSerializer<Timestamp> {
    @Override
    public void serialize(Timestamp value, JsonGenerator out, SerializerProvider provider)
        throws IOException {
      out.writeString(TIME_FORMAT.format(value.toInstant()));
    }
  }

  private Json() {}

  static ObjectNode object() {
    return mapper.createObjectNode();
  }

  static JsonNode parse(String text) throws JsonProcessingException {
    return mapper.readTree(text);
  }

  /**
   * Converts {@code value} to a JSON tree. Rejects values that JSON cannot represent, naming their
   * path.
   */
  static JsonNode tree(Object value) {
    try {
      JsonNode tree = mapper.valueToTree(value);
      check(tree, "");
      return tree;
    } catch (IllegalArgumentException | StackOverflowError error) {
      throw new ThemisException(
          ErrorCode.INVALID_FIELD,
          isOverflow(error)
              ? "a value contains itself or is nested too deeply; send a key instead of the"
                  + " reference"
              : "a value cannot be represented in JSON: " + error.getMessage());
    }
  }

  /**
   * Whether the error was caused by a cyclic value. Jackson overflows the stack on such a value,
   * and may wrap the {@code StackOverflowError} in another exception.
   */
  private static boolean isOverflow(Throwable error) {
    return error != null && (error instanceof StackOverflowError || isOverflow(error.getCause()));
  }

  static String text(JsonNode tree) {
    return tree.toString();
  }

  static <T> T read(JsonNode tree, Class<T> type) {
    try {
      return type.isInstance(tree) ? type.cast(tree) : mapper.treeToValue(tree, type);
    } catch (JsonProcessingException error) {
      throw new ThemisException(
          ErrorCode.INVALID_FIELD,
          "the response does not match " + type.getName() + ": " + error.getOriginalMessage());
    }
  }

  private static void check(JsonNode node, String path) {
    if (node.isObject()) {
      for (Map.Entry<String, JsonNode> each : node.properties()) {
        checkText(each.getKey(), path);
        check(each.getValue(), path + "." + each.getKey());
      }
    } else if (node.isArray()) {
      for (int i = 0; i < node.size(); i++) check(node.get(i), path + "[" + i + "]");
    } else if (node.isTextual()) {
      checkText(node.textValue(), path);
    } else if (node.isFloatingPointNumber() && !Double.isFinite(node.doubleValue())) {
      throw new ThemisException(
          ErrorCode.NUMBER_OUT_OF_RANGE,
          "the number "
              + node.doubleValue()
              + locationOf(path)
              + " cannot be represented in JSON; use null");
    } else if (node.isBinary()) {
      throw new ThemisException(
          ErrorCode.INVALID_FIELD,
          "the binary node" + locationOf(path) + " cannot be represented in JSON; send a byte[]");
    }
  }

  static void checkText(String text, String path) {
    for (int at = 0; at < text.length(); at++) {
      char unit = text.charAt(at);
      if (!Character.isSurrogate(unit)) continue;
      boolean isPair =
          Character.isHighSurrogate(unit)
              && at + 1 < text.length()
              && Character.isLowSurrogate(text.charAt(at + 1));
      if (!isPair) {
        throw new ThemisException(
            ErrorCode.BAD_UTF8,
            "the text" + locationOf(path) + " holds a lone surrogate at offset " + at);
      }
      at++;
    }
  }

  private static String locationOf(String path) {
    return path.isEmpty() ? "" : " at \"" + path.replaceFirst("^\\.", "") + "\"";
  }
}
