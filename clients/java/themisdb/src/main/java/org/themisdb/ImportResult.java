package org.themisdb;

import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.JsonNode;

/**
 * The outcome of an import. {@code errors} holds only the first errors, with their line numbers.
 */
public record ImportResult(
    long lines, long created, long updated, long ignored, long failed, List<LineError> errors) {
  /** A rejected input line and its error. */
  public record LineError(long line, ThemisException error) {}

  static ImportResult of(JsonNode response) {
    List<LineError> errors = new ArrayList<>();
    for (JsonNode each : response.path("errors")) {
      JsonNode error = each.path("error");
      errors.add(new LineError(each.path("line").asLong(), ThemisException.of(error, 400, error)));
    }
    return new ImportResult(
        response.path("lines").asLong(),
        response.path("created").asLong(),
        response.path("updated").asLong(),
        response.path("ignored").asLong(),
        response.path("failed").asLong(),
        errors);
  }
}
