package org.themisdb;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.node.ObjectNode;

/**
 * One committed change. {@code operation} is {@code insert}, {@code update}, {@code remove}, {@code
 * truncate}, {@code drop} or {@code rewrite}. {@code document} is the entity after the change, or
 * null.
 */
public record Change(
    String token,
    String timestamp,
    String operation,
    String namespace,
    String collection,
    String urn,
    ObjectNode document,
    @JsonProperty("previous_rev") String previousRev) {}
