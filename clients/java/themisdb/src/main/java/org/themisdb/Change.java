package org.themisdb;

import com.fasterxml.jackson.annotation.JsonProperty;
import tools.jackson.databind.node.ObjectNode;

/**
 * One committed change. {@code operation} is {@code insert}, {@code update}, {@code remove}, {@code
 * truncate}, {@code drop}, {@code rewrite} or {@code alter}. {@code document} is the entity after
 * the change, or null. For {@code previous}, see {@link ChangeFeed#withPrevious}.
 */
public record Change(
    String token,
    String timestamp,
    String operation,
    String namespace,
    String collection,
    String urn,
    String key,
    @JsonProperty("primary_key") ObjectNode primaryKey,
    ObjectNode document,
    ObjectNode previous,
    @JsonProperty("previous_rev") String previousRev) {}
