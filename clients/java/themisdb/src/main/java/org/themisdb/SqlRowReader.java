package org.themisdb;

import java.sql.Time;
import java.sql.Timestamp;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.temporal.TemporalAccessor;
import java.util.Date;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.cfg.EnumFeature;
import tools.jackson.databind.introspect.BeanPropertyDefinition;
import tools.jackson.databind.introspect.ClassIntrospector;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.node.ObjectNode;

/** Converts SQL rows to a record or class. Each field gets the value of its column, or it fails. */
final class SqlRowReader<T> {
  private static final DateTimeFormatter TIME_WITH_OFFSET =
      new DateTimeFormatterBuilder()
          .append(DateTimeFormatter.ISO_LOCAL_TIME)
          .append(SqlParameters.OFFSET)
          .toFormatter(Locale.ROOT);

  private static final JsonMapper mapper =
      Json.mapper
          .rebuild()
          .addModule(
              new SimpleModule("jdbc")
                  .addDeserializer(Timestamp.class, new FromText<>(SqlRowReader::timestampOf))
                  .addDeserializer(
                      Date.class, new FromText<>(text -> new Date(timestampOf(text).getTime())))
                  .addDeserializer(
                      java.sql.Date.class,
                      new FromText<>(text -> java.sql.Date.valueOf(LocalDate.parse(text))))
                  .addDeserializer(
                      OffsetTime.class,
                      new FromText<>(text -> OffsetTime.parse(text, TIME_WITH_OFFSET)))
                  .addDeserializer(Time.class, new FromText<>(SqlRowReader::timeOf)))
          .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
          .enable(EnumFeature.FAIL_ON_NUMBERS_FOR_ENUMS)
          .build();

  private final Class<T> type;

  /** The column of each field. All rows have the same columns, so the first row decides. */
  private volatile Map<String, String> columns;

  SqlRowReader(Class<T> type) {
    this.type = type;
  }

  T read(JsonNode row) {
    if (type.isInstance(row)) return type.cast(row);
    if (columns == null) columns = columnsOf(row);
    ObjectNode fields = Json.object().setAll((ObjectNode) row);
    columns.forEach((field, column) -> fields.set(field, row.get(column)));
    try {
      return mapper.treeToValue(fields, type);
    } catch (JacksonException error) {
      throw mismatch(error.getMessage());
    }
  }

  private Map<String, String> columnsOf(JsonNode row) {
    Map<String, String> found = new HashMap<>();
    JavaType described = mapper.constructType(type);
    if (described.isContainerType()) return found;
    List<String> names = List.copyOf(row.propertyNames());
    ClassIntrospector classes = mapper.deserializationConfig().classIntrospectorInstance();
    for (BeanPropertyDefinition property :
        classes
            .introspectForDeserialization(described, classes.introspectClassAnnotations(described))
            .findProperties()) {
      if (property.couldDeserialize()) {
        found.put(property.getName(), columnOf(property.getName(), names));
      }
    }
    return found;
  }

  private String columnOf(String field, List<String> names) {
    if (names.contains(field)) return field;
    List<String> similar =
        names.stream()
            .filter(name -> name.replace("_", "").equalsIgnoreCase(field.replace("_", "")))
            .toList();
    if (similar.size() == 1) return similar.get(0);
    throw mismatch("the field " + field + " needs exactly one of the columns " + names);
  }

  private ThemisException mismatch(String reason) {
    return new ThemisException(
        ErrorCode.INVALID_FIELD, "a row does not match " + type.getName() + ": " + reason);
  }

  /** As in JDBC, a time without an offset is in the default time zone. */
  private static Timestamp timestampOf(String text) {
    if (!text.contains("T")) return Timestamp.valueOf(LocalDate.parse(text).atStartOfDay());
    TemporalAccessor time =
        DateTimeFormatter.ISO_DATE_TIME.parseBest(text, OffsetDateTime::from, LocalDateTime::from);
    return time instanceof LocalDateTime local
        ? Timestamp.valueOf(local)
        : Timestamp.from(Instant.from(time));
  }

  private static Time timeOf(String text) {
    LocalTime time = LocalTime.parse(text);
    return new Time(Time.valueOf(time).getTime() + time.getNano() / 1_000_000);
  }

  private static final class FromText<V> extends ValueDeserializer<V> {
    private final Function<String, V> parse;

    FromText(Function<String, V> parse) {
      this.parse = parse;
    }

    @Override
    public V deserialize(JsonParser in, DeserializationContext context) {
      try {
        return parse.apply(in.getString());
      } catch (DateTimeException error) {
        return context.reportInputMismatch(this, "%s", error.getMessage());
      }
    }
  }
}
