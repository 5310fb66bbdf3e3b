package org.themisdb;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.List;

/**
 * One page of changes. {@code next} is the resume token for the next page, even if this one is
 * empty.
 */
public record Changes(
    List<Change> changes, String next, @JsonProperty("has_more") boolean hasMore) {}
