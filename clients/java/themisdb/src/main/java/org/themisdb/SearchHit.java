package org.themisdb;

import com.fasterxml.jackson.databind.node.ObjectNode;

/**
 * A search hit. A higher score is a better match. For a full-text search, {@code highlights} has
 * the best excerpt of each attribute, with matches enclosed in {@code <em>} tags.
 */
public record SearchHit(String urn, double score, ObjectNode entity, ObjectNode highlights) {}
