package org.themisdb;

import tools.jackson.databind.JsonNode;

/** The identifiers and revision of a written or deleted entity. */
public record WriteResult(String key, String id, String rev, String urn) {
  static WriteResult of(JsonNode response) {
    return new WriteResult(
        response.path("_key").asString(),
        response.path("_id").asString(),
        response.path("_rev").asString(),
        response.path("_urn").asString());
  }
}
