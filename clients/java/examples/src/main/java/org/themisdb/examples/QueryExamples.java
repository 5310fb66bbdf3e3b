package org.themisdb.examples;

import java.util.List;
import java.util.Map;
import org.themisdb.Cursor;
import org.themisdb.QueryOptions;
import org.themisdb.ThemisClient;
import org.themisdb.WriteResult;
import tools.jackson.databind.JsonNode;

/** AQL: bind parameters, paging, grouping, modifications and time travel. */
final class QueryExamples {
  record Person(String _key, String name, int age, String city) {}

  private static final List<Person> people =
      List.of(
          new Person("ada", "Ada", 36, "London"),
          new Person("bob", "Bob", 24, "London"),
          new Person("eve", "Eve", 41, "Rome"));

  private QueryExamples() {}

  static void bindValues(ThemisClient client) {
    client.createCollection("users").batchPut(people);
    String text = "FOR u IN users FILTER u.age > @age SORT u.name RETURN u.name";
    List<String> names = client.query(text, Map.of("age", 25)).as(String.class).list();
    System.out.println(String.join(", ", names));
  }

  static void rowByRow(ThemisClient client) {
    // Fetches pages on demand, and closes the cursor at the end of the block.
    try (Cursor<JsonNode> rows = client.query("FOR i IN 1..100000 RETURN i")) {
      for (JsonNode row : rows) {
        System.out.println(row);
        if (row.asInt() == 3) break;
      }
    }
  }

  static void groups(ThemisClient client) {
    client.createCollection("users").batchPut(people);
    String text =
        """
        FOR u IN users
          COLLECT city = u.city AGGREGATE people = COUNT(1)
          SORT city
          RETURN CONCAT(city, " ", people)\
        """;
    client.query(text).as(String.class).forEach(System.out::println);
  }

  static void upsert(ThemisClient client) {
    client.createCollection("visits");
    String text =
        """
        UPSERT { _key: @page } INSERT { _key: @page, count: 1 } UPDATE { count: OLD.count + 1 }
          IN visits RETURN NEW.count\
        """;
    for (int i = 0; i < 3; i++) {
      System.out.println(client.query(text, Map.of("page", "home")).first().orElseThrow());
    }
  }

  static void timeTravel(ThemisClient client) {
    WriteResult before = client.createCollection("prices").put("tea", Map.of("euros", 2));
    client.patch("prices/tea", Map.of("euros", 3));
    String text = "FOR p IN prices RETURN p.euros";
    QueryOptions then = QueryOptions.none().asOf(before.rev());
    JsonNode now = client.query(text).first().orElseThrow();
    System.out.println(
        now + ", before " + client.query(text, Map.of(), then).first().orElseThrow());
  }
}
