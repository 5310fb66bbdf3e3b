package org.themisdb;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import tools.jackson.databind.JsonNode;

/** The outcome of a batch write. The items are in request order. */
public record BatchResult(List<Item> items, int written, int failed) {
  /** Holds either a write result or an error. {@code created} is true for a new entity. */
  public record Item(
      Optional<WriteResult> result, boolean created, Optional<ThemisException> error) {}

  static BatchResult of(JsonNode response) {
    List<Item> items = new ArrayList<>();
    for (JsonNode each : response.path("results")) {
      JsonNode error = each.path("error");
      items.add(
          error.isMissingNode()
              ? new Item(
                  Optional.of(WriteResult.of(each)),
                  each.path("created").asBoolean(),
                  Optional.empty())
              : new Item(
                  Optional.empty(), false, Optional.of(ThemisException.of(error, 400, error))));
    }
    return new BatchResult(
        items, response.path("written").asInt(), response.path("failed").asInt());
  }
}
