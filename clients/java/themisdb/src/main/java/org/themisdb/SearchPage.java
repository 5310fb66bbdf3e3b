package org.themisdb;

import java.util.List;
import java.util.Map;
import tools.jackson.databind.JsonNode;

/**
 * One page of hits, with counts over all matches. Each facet lists its most frequent values first.
 */
public record SearchPage(
    List<SearchHit> results, long total, Map<String, List<FacetCount>> facets) {
  /** One value of a facet, and the number of matches that have this value. */
  public record FacetCount(JsonNode value, long count) {}
}
