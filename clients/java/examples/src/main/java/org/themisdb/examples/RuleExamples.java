package org.themisdb.examples;

import java.util.List;
import java.util.Map;
import org.themisdb.ThemisClient;
import org.themisdb.ThemisException;

/** Constraints and error handling. */
final class RuleExamples {
  private RuleExamples() {}

  static void schema(ThemisClient client) {
    Map<String, ?> rule = Map.of("type", "object", "required", List.of("name"));
    Map<String, ?> schema = Map.of("rule", rule, "level", "strict");
    var people = client.createCollection(Map.of("name", "people", "schema", schema), false);
    try {
      people.put("ada", Map.of("born", 1815));
    } catch (ThemisException error) {
      System.out.println(error.code());
    }
  }

  static void uniqueValues(ThemisClient client) {
    var users = client.createCollection("users");
    users.createIndex(Map.of("fields", List.of("email"), "unique", true));
    users.put("ada", Map.of("email", "ada@example.org"));
    try {
      users.put("eve", Map.of("email", "ada@example.org"));
    } catch (ThemisException error) {
      System.out.println(error.code());
    }
  }

  static void errors(ThemisClient client) {
    try {
      client.query("FOR u IN users\nRETURN u.").list();
    } catch (ThemisException error) {
      System.out.println(error.code() + " in line " + error.position().orElseThrow().line());
    }
  }
}
