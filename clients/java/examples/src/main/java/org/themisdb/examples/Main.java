package org.themisdb.examples;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;
import org.themisdb.ThemisClient;

/**
 * Runs all examples, or only the named ones, such as {@code "time series"}. They connect to
 * THEMIS_URL (default http://127.0.0.1:8080), and each uses its own namespace.
 */
public final class Main {
  private static final Map<String, Consumer<ThemisClient>> examples = new LinkedHashMap<>();

  static {
    examples.put("write and read", DocumentExamples::writeAndRead);
    examples.put("many at once", DocumentExamples::manyAtOnce);
    examples.put("bulk import", DocumentExamples::bulkImport);
    examples.put("conditional write", DocumentExamples::conditionalWrite);
    examples.put("idempotent write", DocumentExamples::idempotentWrite);
    examples.put("large integers", DocumentExamples::largeIntegers);
    examples.put("bind values", QueryExamples::bindValues);
    examples.put("row by row", QueryExamples::rowByRow);
    examples.put("groups", QueryExamples::groups);
    examples.put("upsert", QueryExamples::upsert);
    examples.put("time travel", QueryExamples::timeTravel);
    examples.put("graph", ModelExamples::graph);
    examples.put("vectors", ModelExamples::vectors);
    examples.put("texts", ModelExamples::texts);
    examples.put("words and vectors", ModelExamples::wordsAndVectors);
    examples.put("time series", ModelExamples::timeSeries);
    examples.put("places", ModelExamples::places);
    examples.put("transfer", ChangeExamples::transfer);
    examples.put("change feed", ChangeExamples::changeFeed);
    examples.put("schema", RuleExamples::schema);
    examples.put("unique values", RuleExamples::uniqueValues);
    examples.put("errors", RuleExamples::errors);
  }

  private Main() {}

  public static void main(String[] names) {
    String url = System.getenv().getOrDefault("THEMIS_URL", "http://127.0.0.1:8080");
    try (ThemisClient client = ThemisClient.connect(url)) {
      examples.forEach((name, example) -> {
        if (names.length > 0 && !List.of(names).contains(name)) return;
        System.out.println("# " + name);
        example.accept(client.namespace("example_" + UUID.randomUUID()));
      });
    }
  }
}
