package org.themisdb;

import com.fasterxml.jackson.annotation.JsonProperty;
import tools.jackson.databind.node.ObjectNode;

/**
 * The points of one time series, with timestamps in milliseconds since the Unix epoch. {@code
 * hasMore} is true if the limit cut off further points.
 */
public record Series(
    ObjectNode tags, long[] times, double[] values, @JsonProperty("has_more") boolean hasMore) {}
