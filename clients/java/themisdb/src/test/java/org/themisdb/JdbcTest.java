package org.themisdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Date;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.sql.Time;
import java.sql.Timestamp;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TimeZone;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import tools.jackson.databind.JsonNode;

/** Compares {@code sql} with PostgreSQL's JDBC driver on the same server, outside of UTC. */
@EnabledIfEnvironmentVariable(named = "THEMIS_URL", matches = ".+", disabledReason = "no server")
class JdbcTest {
  private static final String ERROR = "error";

  private final TimeZone zoneBefore = TimeZone.getDefault();
  private final String url = System.getenv("THEMIS_URL");
  private final ThemisClient client = ThemisClient.builder().endpoints(url).build();
  private Connection connection;

  @BeforeEach
  void connect() throws SQLException {
    TimeZone.setDefault(TimeZone.getTimeZone("Europe/Berlin"));
    String address = url.replaceFirst("http", "jdbc:postgresql") + "/postgres?user=postgres";
    connection = DriverManager.getConnection(address);
  }

  @AfterEach
  void close() throws SQLException {
    TimeZone.setDefault(zoneBefore);
    client.close();
    connection.close();
  }

  private String ours(String expression, Object value) {
    try {
      String query = "SELECT (" + expression + ")::text AS v";
      return client.sql(query, new Object[] {value}).rows().get(0).get("v").stringValue();
    } catch (ThemisException error) {
      return ERROR;
    }
  }

  private String theirs(String expression, Object value) {
    String query = "SELECT (" + expression.replace("$1", "?") + ")::text";
    try (PreparedStatement statement = connection.prepareStatement(query)) {
      statement.setObject(1, value);
      ResultSet rows = statement.executeQuery();
      rows.next();
      return rows.getString(1);
    } catch (SQLException error) {
      return ERROR;
    }
  }

  @Test
  void valuesHaveTheSameMeaning() {
    Object[] values = {
      null,
      true,
      "cafe",
      "1",
      'c',
      (byte) 2,
      (short) 2,
      2,
      2L,
      Long.MAX_VALUE,
      0.1f,
      2.0,
      1e300,
      Double.NaN,
      Float.NEGATIVE_INFINITY,
      new BigDecimal("19.90"),
      new BigDecimal("2"),
      BigInteger.TEN.pow(30),
      new byte[] {'h', 'i'},
      new byte[0],
      new UUID(1, 2),
      LocalDate.of(2026, 1, 2),
      LocalDate.of(12345, 1, 2),
      LocalDate.of(-43, 3, 15),
      LocalDate.MAX,
      LocalTime.of(3, 4),
      OffsetTime.parse("03:04:05.5+02:00"),
      LocalDateTime.parse("2026-01-02T03:04:05.123456"),
      LocalDateTime.MIN,
      OffsetDateTime.parse("2026-01-02T00:30+02:00"),
      Timestamp.valueOf("2026-01-02 03:04:05.123456"),
      Timestamp.valueOf("2026-07-02 00:30:00"),
      Date.valueOf("2026-01-02"),
      Time.valueOf("03:04:05"),
      new int[] {1, 2},
      new long[][] {{1}, {2}},
      new double[] {0.5, Double.NaN},
      new float[] {0.1f},
      new boolean[] {true},
      new Integer[] {1, null},
      new String[] {"a,b", "NULL", null},
      new byte[][] {{1}}
    };
    String[] uses = {
      "pg_typeof($1)",
      "7 / $1",
      "md5($1)",
      "$1::numeric",
      "$1::bytea",
      "$1::timestamp",
      "$1::timestamptz",
      "$1::date",
      "$1::time",
      "$1::text[]"
    };
    List<String> differences = new ArrayList<>();
    for (Object value : values) {
      for (String use : uses) {
        String ours = ours(use, value);
        String theirs = theirs(use, value);
        if (!Objects.equals(ours, theirs)) {
          differences.add(Arrays.deepToString(new Object[] {use, value, ours, theirs}));
        }
      }
    }
    assertEquals(List.of(), differences);
  }

  @Test
  void stringsAreTheTextOfAnyType() throws IOException {
    Path samples = Path.of("../../../conformance/sdk/testdata/sql-values.tsv");
    for (String line : Files.readAllLines(samples)) {
      String[] sample = line.split("\t", -1);
      String theirs = theirs("$1::" + sample[0], sample[1]);
      assertTrue(!theirs.equals(ERROR), line);
      assertEquals(theirs, ours("$1::" + sample[0], sample[1]), line);
    }
  }

  @Test
  void valuesThatJdbcDoesNotKnow() {
    assertEquals("1970-01-01 01:00:00+01", ours("$1", Instant.EPOCH));
    assertEquals(
        "1970-01-01 01:00:00+01", ours("$1", Instant.EPOCH.atZone(ZoneId.of("Asia/Tokyo"))));
    assertEquals("-00:00:01.5", ours("$1", Duration.ofMillis(-1500)));
    assertEquals("{19.90}", ours("$1::numeric[]", List.of(new BigDecimal("19.90"))));
    assertEquals("[19.90]", ours("$1::jsonb", List.of(new BigDecimal("19.90"))));
    assertEquals("{\"a\": 1}", ours("$1::jsonb", Map.of("a", 1)));
    assertEquals("[0.1,2]", ours("$1::vector", List.of(0.1f, 2f)));
    TimeZone.setDefault(TimeZone.getTimeZone("GMT+05:30"));
    assertEquals("1970-01-01 05:30:00+05:30", ours("$1", Instant.EPOCH));
  }

  record Everything(
      Boolean flag,
      Short small,
      Integer whole,
      Long large,
      Float single,
      Double wide,
      BigDecimal price,
      String text,
      UUID id,
      LocalDate day,
      Date sqlDay,
      LocalTime time,
      Time sqlTime,
      OffsetTime zonedTime,
      LocalDateTime local,
      Timestamp sqlLocal,
      OffsetDateTime zoned,
      Timestamp sqlZoned) {}

  @Test
  void resultsHaveTheSameValues() throws ReflectiveOperationException, SQLException {
    String query =
        """
        SELECT true, 1::int2, 2, 9007199254740993, 0.1::float4, 'NaN'::float8, 19.90, 'é',
          md5('')::uuid, d::date, d::date, d::time, d::time(3), d::timetz, d::timestamp,
          d::timestamp, d, d
        FROM (SELECT '2026-01-02 00:04:05.123456+01'::timestamptz AS d) s
        """;
    RecordComponent[] fields = Everything.class.getRecordComponents();
    var names = Arrays.stream(fields).map(field -> "\"" + field.getName() + "\"").toList();
    query = "SELECT * FROM (" + query + ") r (" + String.join(",", names) + ")";
    Everything ours = client.sql(query).as(Everything.class).get(0);
    try (Statement statement = connection.createStatement()) {
      ResultSet theirs = statement.executeQuery(query);
      theirs.next();
      for (RecordComponent field : fields) {
        Object expected = theirs.getObject(field.getName(), field.getType());
        assertEquals(expected, field.getAccessor().invoke(ours), field.getName());
      }
    }
  }

  record User(String firstName, int loginCount) {}

  static class Bean {
    public String firstName;
  }

  @Test
  void fieldsGetTheirColumnsOrFail() {
    String query = "SELECT $1 AS first_name, 3 AS login_count, 0 AS other";
    assertEquals(List.of(new User("Ada", 3)), client.sql(query, "Ada").as(User.class));
    assertEquals("Ada", client.sql(query, "Ada").as(Bean.class).get(0).firstName);
    assertEquals(3, client.sql(query, "Ada").as(Map.class).get(0).size());
    try (LiveQuery<User> live = client.live(query, List.of("Ada"), User.class)) {
      assertEquals(List.of(new User("Ada", 3)), live.iterator().next());
    }
    for (String count :
        List.of(
            "3 AS logins",
            "NULL::int AS login_count",
            "2.5 AS login_count",
            "3e9::int8 AS login_count")) {
      SqlResult result = client.sql("SELECT 'Ada' AS first_name, " + count);
      assertThrows(ThemisException.class, () -> result.as(User.class), count);
    }
    assertThrows(ThemisException.class, () -> client.sql("SELECT 1 AS n").as(Bean.class));
  }

  @Test
  void timesInDocumentsAreWrittenInUtc() {
    OffsetDateTime time = OffsetDateTime.parse("2026-01-02T00:30:00.000001+02:00");
    for (Object each :
        List.of(time, time.toInstant(), time.toZonedDateTime(), Timestamp.from(time.toInstant()))) {
      JsonNode written = client.query("RETURN @t", Map.of("t", each)).first().orElseThrow();
      assertEquals("2026-01-01T22:30:00.000001Z", written.stringValue());
    }
  }
}
