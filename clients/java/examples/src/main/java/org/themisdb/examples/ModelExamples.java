package org.themisdb.examples;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.themisdb.GraphOptions;
import org.themisdb.GraphPath;
import org.themisdb.SeriesRange;
import org.themisdb.ThemisClient;

/** Graphs, vector search, full-text search, time series and geospatial queries. */
final class ModelExamples {
  private ModelExamples() {}

  static void graph(ThemisClient client) {
    var people = client.createCollection("people");
    people.batchPut(List.of(Map.of("_key", "ada"), Map.of("_key", "bob"), Map.of("_key", "eve")));
    var knows = client.createCollection(Map.of("name", "knows", "type", "edge"), false);
    knows.insert(Map.of("_from", "people/ada", "_to", "people/bob", "years", 3));
    knows.insert(Map.of("_from", "people/bob", "_to", "people/eve", "years", 4));
    System.out.println(client.graphTraverse("people/ada", 2).size() + " people");
    GraphPath path =
        client.shortestPaths("people/ada", "people/eve", "years", 1, GraphOptions.none()).get(0);
    System.out.printf("%d steps, %.0f years%n", path.edges().size(), path.weight());
  }

  static void vectors(ThemisClient client) {
    var words = vectorCollection(client, "words");
    words.put("cat", Map.of("embedding", List.of(1, 0.1)));
    words.put("car", Map.of("embedding", List.of(0.1, 1)));
    for (var hit : client.vectorSearch(new double[] {1, 0}, 1)) {
      System.out.println(hit.entity().path("_key").asString());
    }
  }

  static void texts(ThemisClient client) {
    var notes = client.createCollection("notes");
    notes.createIndex(Map.of("fields", List.of("text"), "type", "text"));
    notes.put("roof", Map.of("text", "Solar panels on a flat roof"));
    notes.put("sea", Map.of("text", "Wind over the sea, solar on land"));
    for (var hit : client.search("solar \"flat roof\"")) {
      System.out.println(hit.entity().path("_key").asString());
    }
  }

  static void wordsAndVectors(ThemisClient client) {
    var pets = vectorCollection(client, "pets");
    pets.createIndex(Map.of("fields", List.of("text"), "type", "text"));
    pets.put("tom", Map.of("text", "a red cat", "embedding", List.of(1, 0.1)));
    pets.put("rex", Map.of("text", "a dog", "embedding", List.of(1, 0.2)));
    var best = client.hybridSearch("cat", new double[] {1, 0}, 10).get(0);
    System.out.println(best.entity().path("_key").asString());
  }

  private static org.themisdb.ThemisCollection<?> vectorCollection(
      ThemisClient client, String name) {
    Map<String, ?> spec = Map.of("name", name, "model", "vector", "vector", Map.of("dimension", 2));
    return client.createCollection(spec, false);
  }

  static void timeSeries(ThemisClient client) {
    client.createCollection(Map.of("name", "weather", "model", "timeseries"), false);
    Map<String, String> berlin = Map.of("city", "Berlin");
    long midnight = Instant.parse("2026-12-01T00:00:00Z").toEpochMilli();
    long[] times = {midnight, midnight + 3_600_000, midnight + 7_200_000};
    client.tsPut("weather", berlin, times, new double[] {1.5, 3.5, 8.5});
    var averages =
        client.tsAggregate(
            "weather", SeriesRange.all().tags(berlin), Duration.ofHours(2), List.of("avg"));
    System.out.println(averages.get(0).columns().get("avg")[0]);
  }

  static void places(ThemisClient client) {
    var towns = client.createCollection("towns");
    towns.put("potsdam", Map.of("at", List.of(13.06, 52.40)));
    towns.put("rome", Map.of("at", List.of(12.48, 41.89)));
    String text = "FOR t IN towns SORT GEO_DISTANCE(t.at, @berlin) LIMIT 1 RETURN t._key";
    var nearest = client.query(text, Map.of("berlin", List.of(13.37, 52.52))).as(String.class);
    System.out.println(nearest.first().orElseThrow());
  }
}
