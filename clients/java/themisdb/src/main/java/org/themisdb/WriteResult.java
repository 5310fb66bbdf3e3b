package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;

/** The identifiers and revision of a written or deleted entity. */
public record WriteResult(String key, String id, String rev, String urn) {
  static WriteResult of(JsonNode response) {
    return new WriteResult(
        response.path("_key").asText(),
        response.path("_id").asText(),
        response.path("_rev").asText(),
        response.path("_urn").asText());
  }
}
