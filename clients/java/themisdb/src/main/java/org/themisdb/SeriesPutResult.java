package org.themisdb;

import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.JsonNode;

/**
 * The outcome of a time series write. {@code refused} lists the points that are older than the
 * retention period. {@code merged} lists the points that replaced another point in the same
 * millisecond. Both identify a point by its position in the input.
 */
public record SeriesPutResult(long written, List<Refused> refused, List<Integer> merged) {

  /** A rejected point, identified by its zero-based position in the input. */
  public record Refused(int point, ThemisException error) {}

  static SeriesPutResult of(JsonNode response) {
    List<Refused> refused = new ArrayList<>();
    for (JsonNode each : response.path("refused")) {
      JsonNode error = each.path("error");
      refused.add(new Refused(each.path("point").asInt(), ThemisException.of(error, 400, error)));
    }
    List<Integer> merged = new ArrayList<>();
    for (JsonNode each : response.path("merged")) merged.add(each.path("point").asInt());
    return new SeriesPutResult(response.path("written").asLong(), refused, merged);
  }
}
