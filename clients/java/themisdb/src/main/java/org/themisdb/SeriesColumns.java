package org.themisdb;

import java.util.Map;
import tools.jackson.databind.node.ObjectNode;

/**
 * The aggregates of a group of series. {@code times} has the start of each bucket in milliseconds
 * since the Unix epoch, and {@code columns} has one column for each function. A bucket without a
 * value holds null.
 */
public record SeriesColumns(ObjectNode tags, long[] times, Map<String, Double[]> columns) {}
