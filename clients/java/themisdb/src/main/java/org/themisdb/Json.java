package org.themisdb;

import java.sql.Timestamp;
import java.time.Instant;
import java.time.Month;
import java.time.OffsetDateTime;
import java.time.Year;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.temporal.ChronoField;
import java.util.Locale;
import java.util.Map;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.exc.StreamConstraintsException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.ext.javatime.ser.InstantSerializer;
import tools.jackson.databind.ext.javatime.ser.OffsetDateTimeSerializer;
import tools.jackson.databind.ext.javatime.ser.ZonedDateTimeSerializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.ser.std.ToStringSerializer;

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

  /** Jackson's own defaults would change the form in which documents are stored. */
  static final JsonMapper mapper =
      JsonMapper.builderWithJackson2Defaults()
          .accessorNaming(new FieldNames())
          .addModule(
              new SimpleModule("texts")
                  .addSerializer(Instant.class, new InstantText())
                  .addSerializer(OffsetDateTime.class, new OffsetDateTimeText())
                  .addSerializer(ZonedDateTime.class, new ZonedDateTimeSerializer(TIME_FORMAT))
                  .addSerializer(Timestamp.class, new TimestampText())
                  .addSerializer(java.sql.Date.class, ToStringSerializer.instance)
                  .addSerializer(Month.class, ToStringSerializer.instance)
                  .addSerializer(Year.class, ToStringSerializer.instance)
                  .addSerializer(Locale.class, ToStringSerializer.instance)
                  .addKeySerializer(Locale.class, new LocaleKey()))
          .addModule(ColumnTypes.module())
          .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
          .disable(DateTimeFeature.WRITE_DATES_AS_TIMESTAMPS)
          // Application classes do not have to declare the system attributes.
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .build();

  private static final class InstantText extends InstantSerializer {
    InstantText() {
      super(INSTANCE, TIME_FORMAT, false, false, null);
    }
  }

  private static final class OffsetDateTimeText extends OffsetDateTimeSerializer {
    OffsetDateTimeText() {
      super(INSTANCE, TIME_FORMAT, false, false, null);
    }
  }

  private static final class TimestampText extends ValueSerializer<Timestamp> {
    @Override
    public void serialize(Timestamp value, JsonGenerator out, SerializationContext context) {
      out.writeString(TIME_FORMAT.format(value.toInstant()));
    }
  }

  private static final class LocaleKey extends ValueSerializer<Locale> {
    @Override
    public void serialize(Locale value, JsonGenerator out, SerializationContext context) {
      out.writeName(value.toString());
    }
  }

  private Json() {}

  static ObjectNode object() {
    return mapper.createObjectNode();
  }

  static JsonNode parse(String text) {
    return mapper.readTree(text);
  }

  /**
   * Converts {@code value} to a JSON tree. Rejects values that JSON cannot represent, naming their
   * path.
   */
  static JsonNode tree(Object value) {
    try {
      JsonNode tree = mapper.valueToTree(new DepthLimit(value));
      check(tree, "");
      return tree;
    } catch (JacksonException | StackOverflowError error) {
      throw new ThemisException(
          ErrorCode.INVALID_FIELD,
          error instanceof StreamConstraintsException || error instanceof StackOverflowError
              ? "a value contains itself or is nested too deeply; send a key instead of the"
                  + " reference"
              : "a value cannot be represented in JSON: " + error.getMessage());
    }
  }

  static String text(JsonNode tree) {
    return tree.toString();
  }

  static <T> T read(JsonNode tree, Class<T> type) {
    try {
      return type.isInstance(tree) ? type.cast(tree) : mapper.treeToValue(tree, type);
    } catch (JacksonException error) {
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
    } else if (node.isString()) {
      checkText(node.stringValue(), path);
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
