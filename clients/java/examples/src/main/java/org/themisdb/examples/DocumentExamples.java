package org.themisdb.examples;

import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.themisdb.BatchResult;
import org.themisdb.ErrorCode;
import org.themisdb.ThemisClient;
import org.themisdb.ThemisCollection;
import org.themisdb.ThemisException;
import org.themisdb.WriteOptions;
import org.themisdb.WriteResult;

/** Documents: single and batch operations, and concurrent updates. */
final class DocumentExamples {
  private DocumentExamples() {}

  record User(String name, int age) {}

  static void writeAndRead(ThemisClient client) {
    client.createCollection("users");
    ThemisCollection<User> users = client.collection("users", User.class);
    users.put("ada", new User("Ada", 36));
    users.patch("ada", Map.of("age", 37)); // merges; put() replaces
    User ada = users.get("ada").orElseThrow();
    System.out.println(ada.name() + " is " + ada.age());
    users.delete("ada");
    System.out.println(users.get("ada").isPresent() ? "found" : "gone");
  }

  static void manyAtOnce(ThemisClient client) {
    var users = client.createCollection("users");
    BatchResult response =
        users.batchPut(List.of(Map.of("_key", "ada"), Map.of("_key", ""), Map.of("_key", "bob")));
    String codes =
        response.items().stream()
            .flatMap(each -> each.error().stream())
            .map(ThemisException::code)
            .collect(Collectors.joining(", "));
    System.out.println(response.written() + " written, failed: " + codes);
    var found = users.batchGet(List.of("ada", "tim"));
    System.out.printf(
        "ada %s, tim %s%n",
        found.get(0).isPresent() ? "is there" : "is missing",
        found.get(1).isPresent() ? "is there" : "is missing");
  }

  static void bulkImport(ThemisClient client) {
    String lines =
        IntStream.range(0, 1000).mapToObj("{\"n\":%d}\n"::formatted).collect(Collectors.joining());
    var response = client.createCollection("numbers").importLines(lines, "error");
    System.out.println(response.created() + " created");
  }

  static void conditionalWrite(ThemisClient client) {
    var users = client.createCollection("users");
    WriteResult read = users.put("ada", Map.of("age", 36));
    users.patch("ada", Map.of("age", 37)); // a concurrent update
    try {
      users.patch("ada", Map.of("age", 40), WriteOptions.none().ifMatch(read.rev()));
    } catch (ThemisException error) {
      if (!error.is(ErrorCode.PRECONDITION_FAILED)) throw error;
      System.out.println("changed meanwhile");
    }
  }

  static void idempotentWrite(ThemisClient client) {
    var orders = client.createCollection("orders");
    WriteOptions once = WriteOptions.none().idempotencyKey("cart-17");
    orders.insert(Map.of("item", "book"), once);
    orders.insert(Map.of("item", "book"), once); // simulates a duplicate submission
    System.out.println(orders.count() + " order");
  }

  static void largeIntegers(ThemisClient client) {
    client.createCollection("things").put("a", Map.of("n", 9007199254740993L));
    System.out.println(client.get("things/a").orElseThrow().path("n").longValue());
  }
}
