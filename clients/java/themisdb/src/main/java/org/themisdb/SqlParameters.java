package org.themisdb;

import static java.time.format.DateTimeFormatter.ISO_LOCAL_TIME;
import static java.util.Map.entry;

import java.lang.reflect.Array;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.sql.Time;
import java.sql.Timestamp;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TimeZone;
import java.util.UUID;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.DecimalNode;
import tools.jackson.databind.node.ObjectNode;

/** The parameters of SQL statements, with the types that PostgreSQL's JDBC driver gives them. */
final class SqlParameters {
  /** The statement decides the type. */
  private static final String UNKNOWN = "unknown";

  /** An offset as SQL writes it, such as {@code +01} or {@code +05:30}. */
  static final DateTimeFormatter OFFSET =
      new DateTimeFormatterBuilder().appendOffset("+HH:mm:ss", "+00").toFormatter(Locale.ROOT);

  private static final Map<Class<?>, String> TYPES =
      Map.ofEntries(
          entry(String.class, "varchar"),
          entry(Character.class, "varchar"),
          entry(Boolean.class, "boolean"),
          entry(boolean.class, "boolean"),
          entry(Byte.class, "smallint"),
          entry(Short.class, "smallint"),
          entry(short.class, "smallint"),
          entry(Integer.class, "integer"),
          entry(int.class, "integer"),
          entry(Long.class, "bigint"),
          entry(long.class, "bigint"),
          entry(Float.class, "real"),
          entry(float.class, "real"),
          entry(Double.class, "double precision"),
          entry(double.class, "double precision"),
          entry(BigDecimal.class, "numeric"),
          entry(BigInteger.class, "numeric"),
          entry(byte[].class, "bytea"),
          entry(UUID.class, "uuid"),
          entry(LocalDate.class, "date"),
          entry(LocalTime.class, "time"),
          entry(OffsetTime.class, "timetz"),
          entry(LocalDateTime.class, "timestamp"),
          entry(OffsetDateTime.class, "timestamptz"),
          entry(ZonedDateTime.class, "timestamptz"),
          entry(Instant.class, "timestamptz"),
          entry(Duration.class, "interval"),
          entry(Period.class, "interval"));

  private static final Map<Object, String> INFINITIES =
      Map.of(
          LocalDate.MAX, "infinity",
          LocalDate.MIN, "-infinity",
          LocalDateTime.MAX, "infinity",
          LocalDateTime.MIN, "-infinity",
          OffsetDateTime.MAX, "infinity",
          OffsetDateTime.MIN, "-infinity");

  /** PostgreSQL's limit. Anything deeper can only be JSON, and may contain itself. */
  private static final int DIMENSIONS_MAX = 6;

  private SqlParameters() {}

  /** Sets the fields {@code params} and {@code types} of a request. */
  static void addTo(ObjectNode request, List<?> values) {
    ArrayNode params = request.putArray("params");
    ArrayNode types = request.putArray("types");
    for (Object value : values) {
      params.add(valueOf(value, 0));
      types.add(value == null ? UNKNOWN : typeOf(value.getClass()));
    }
  }

  /** The default time zone, which JDBC also makes that of its sessions. */
  static String timeZone() {
    ZoneId zone = ZoneId.systemDefault();
    if (!(zone.normalized() instanceof ZoneOffset offset)) return zone.getId();
    // SQL counts offsets westward.
    int westward = -offset.getTotalSeconds();
    return westward == 0 ? "UTC" : "UTC" + ZoneOffset.ofTotalSeconds(westward);
  }

  private static String typeOf(Class<?> type) {
    if (TYPES.containsKey(type) || !type.isArray()) return TYPES.getOrDefault(type, UNKNOWN);
    String element = typeOf(type.getComponentType());
    return element.equals(UNKNOWN) || element.endsWith("[]") ? element : element + "[]";
  }

  private static JsonNode valueOf(Object value, int depth) {
    if (value == null || depth > DIMENSIONS_MAX) return Json.tree(value);
    String text = textOf(value);
    if (text != null) return Json.tree(text);
    Object array = value instanceof Collection<?> items ? items.toArray() : value;
    if (!array.getClass().isArray()) return Json.tree(value);
    ArrayNode items = Json.mapper.createArrayNode();
    for (int i = 0; i < Array.getLength(array); i++) {
      Object item = Array.get(array, i);
      // A collection may be meant as JSON, where a decimal must remain a number.
      boolean isNumber = item instanceof BigDecimal && value instanceof Collection;
      items.add(isNumber ? DecimalNode.valueOf((BigDecimal) item) : valueOf(item, depth + 1));
    }
    return items;
  }

  /** Returns the text that SQL reads, or null if the value's JSON form is exact. */
  private static String textOf(Object value) {
    if (value instanceof byte[] bytes) return "\\x" + HexFormat.of().formatHex(bytes);
    if (value instanceof BigDecimal || value instanceof BigInteger) return value.toString();
    if (value instanceof Float || value instanceof Double) {
      return Double.isFinite(((Number) value).doubleValue()) ? null : value.toString();
    }
    if (value instanceof Timestamp time) {
      LocalDateTime local = time.toLocalDateTime();
      return local.toLocalDate() + " " + ISO_LOCAL_TIME.format(local) + offsetAt(time);
    }
    if (value instanceof java.sql.Date day) return day.toLocalDate() + " " + offsetAt(day);
    if (value instanceof Time time) {
      int nanos = Math.floorMod(time.getTime(), 1000) * 1_000_000;
      return ISO_LOCAL_TIME.format(time.toLocalTime().withNano(nanos)) + offsetAt(time);
    }
    return TYPES.containsKey(value.getClass()) ? INFINITIES.get(value) : null;
  }

  /** JDBC's classes stand for a local time. The column decides whether its offset counts. */
  private static String offsetAt(java.util.Date time) {
    int seconds = TimeZone.getDefault().getOffset(time.getTime()) / 1000;
    return OFFSET.format(ZoneOffset.ofTotalSeconds(seconds));
  }
}
