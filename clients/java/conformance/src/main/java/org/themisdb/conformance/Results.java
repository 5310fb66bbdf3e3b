package org.themisdb.conformance;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.themisdb.BatchResult;
import org.themisdb.ImportResult;
import org.themisdb.SeriesPutResult;
import org.themisdb.ThemisException;
import org.themisdb.Urn;
import org.themisdb.WriteResult;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.NullNode;
import tools.jackson.databind.node.ObjectNode;

/** Converts client results to the JSON format that all runners print. */
final class Results {
  private static final JsonMapper mapper = new JsonMapper();

  private Results() {}

  static JsonNode json(Object value) {
    if (value == null) return NullNode.getInstance();
    if (value instanceof Optional<?> maybe) return json(maybe.orElse(null));
    if (value instanceof List<?> list) {
      return mapper.createArrayNode().addAll(list.stream().map(Results::json).toList());
    }
    if (value instanceof Map<?, ?> map) {
      ObjectNode out = mapper.createObjectNode();
      map.forEach((name, each) -> out.set((String) name, json(each)));
      return out;
    }
    if (value instanceof WriteResult result) {
      return json(
          Map.of(
              "_key",
              result.key(),
              "_id",
              result.id(),
              "_rev",
              result.rev(),
              "_urn",
              result.urn()));
    }
    if (value instanceof BatchResult batch) {
      return json(
          Map.of(
              "written", batch.written(),
              "failed", batch.failed(),
              "results", batch.items().stream().map(Results::item).toList()));
    }
    if (value instanceof ImportResult result) {
      return json(
          Map.of(
              "lines", result.lines(),
              "created", result.created(),
              "updated", result.updated(),
              "ignored", result.ignored(),
              "failed", result.failed(),
              "errors",
                  result.errors().stream()
                      .map(each -> Map.of("line", each.line(), "error", code(each.error())))
                      .toList()));
    }
    if (value instanceof SeriesPutResult result && result.merged().isEmpty()) {
      // The server omits this list if it is empty, so the expected results omit it too.
      return mapper.<ObjectNode>valueToTree(result).without("merged");
    }
    if (value instanceof Urn urn) {
      return json(
          Map.of(
              "model", urn.model(),
              "namespace", urn.namespace(),
              "collection", urn.collection(),
              "uuid", urn.uuid().toString()));
    }
    return mapper.valueToTree(value);
  }

  static JsonNode error(ThemisException error) {
    ObjectNode facts =
        mapper
            .createObjectNode()
            .put("code", error.code())
            .put("message", error.getMessage())
            .put("kind", error.kind().toString())
            .put("retryable", error.isRetryable());
    error.position().ifPresent(position -> facts.set("position", mapper.valueToTree(position)));
    return mapper.createObjectNode().set("error", facts);
  }

  private static JsonNode item(BatchResult.Item item) {
    if (item.error().isPresent()) return json(Map.of("error", code(item.error().get())));
    ObjectNode out = (ObjectNode) json(item.result());
    return item.created() ? out.put("created", true) : out;
  }

  private static Map<String, String> code(ThemisException error) {
    return Map.of("code", error.code());
  }
}
