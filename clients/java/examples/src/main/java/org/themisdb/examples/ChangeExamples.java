package org.themisdb.examples;

import java.util.List;
import java.util.Map;
import org.themisdb.Change;
import org.themisdb.ThemisClient;

/** Transactions and the change feed. */
final class ChangeExamples {
  record Account(String _key, int euros) {}

  private ChangeExamples() {}

  static void transfer(ThemisClient client) {
    client
        .createCollection("accounts")
        .batchPut(List.of(new Account("ada", 100), new Account("bob", 50)));
    client.transaction( // runs again after a conflict
        tx -> {
          Account ada = tx.get("accounts/ada", Account.class).orElseThrow();
          Account bob = tx.get("accounts/bob", Account.class).orElseThrow();
          tx.patch("accounts/ada", Map.of("euros", ada.euros() - 30));
          return tx.patch("accounts/bob", Map.of("euros", bob.euros() + 30));
        });
    var accounts = client.query("FOR a IN accounts SORT a._key RETURN a").as(Account.class);
    for (Account each : accounts) System.out.println(each._key() + " has " + each.euros());
  }

  static void changeFeed(ThemisClient client) {
    var users = client.createCollection("users");
    users.put("ada", Map.of("age", 36));
    users.patch("ada", Map.of("age", 37));
    Change first = client.changes(null, "users").next();
    System.out.println(first.operation());
    // After a restart, resume after the last processed change.
    Change second = client.changes(first.token(), "users").next();
    System.out.println(second.operation() + " to " + second.document().path("age"));
  }
}
