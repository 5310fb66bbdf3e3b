package org.themisdb;

import tools.jackson.databind.node.ObjectNode;

/**
 * A search hit. A higher score is a better match. For a full-text search, {@code highlights} has
 * the best excerpt of each attribute, with matches enclosed in {@code <em>} tags. Vector and hybrid
 * searches also set {@code uuid}, the last part of the URN.
 */
public record SearchHit(
    String urn, String uuid, double score, ObjectNode entity, ObjectNode highlights) {}
