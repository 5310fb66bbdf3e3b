package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** One collection. Documents are named by their {@code _key}. */
public final class ThemisCollection<T> {
  private final Scope scope;
  private final String name;
  private final Class<T> type;
  private final String path;

  ThemisCollection(Scope scope, String name, Class<T> type) {
    this.scope = scope;
    this.name = name;
    this.type = type;
    this.path = "/collections/" + Paths.encode(name);
  }

  public String name() {
    return name;
  }

  /** The document, if there is one. */
  public Optional<T> get(String key) {
    return scope.get(reference(key), type);
  }

  /** Creates a document; a missing {@code _key} is generated. KEY_EXISTS. */
  public WriteResult insert(Object document) {
    return insert(document, WriteOptions.none());
  }

  public WriteResult insert(Object document, WriteOptions options) {
    ArrayNode items = Scope.array();
    item(items, document).put("mode", "insert");
    BatchResult.Item item = scope.batch("/batch/put", items, options).items().get(0);
    return item.result().orElseThrow(() -> item.error().orElseThrow());
  }

  /** Creates the document, or replaces it if it exists. */
  public WriteResult put(String key, Object document) {
    return scope.put(reference(key), document);
  }

  public WriteResult put(String key, Object document, WriteOptions options) {
    return scope.put(reference(key), document, options);
  }

  /** Merges {@code changes} into the existing document. */
  public WriteResult patch(String key, Object changes) {
    return scope.patch(reference(key), changes);
  }

  public WriteResult patch(String key, Object changes, WriteOptions options) {
    return scope.patch(reference(key), changes, options);
  }

  /** Removes a document. ENTITY_NOT_FOUND if there is none. */
  public WriteResult delete(String key) {
    return scope.delete(reference(key));
  }

  public WriteResult delete(String key, WriteOptions options) {
    return scope.delete(reference(key), options);
  }

  /** Reads many documents in one request; empty for each that does not exist. */
  public List<Optional<T>> batchGet(List<String> keys) {
    return scope.batchGet(keys.stream().map(this::reference).toList(), type);
  }

  /**
   * Creates or replaces many documents in one transaction. Those that can be written are; the result
   * has an error for each that failed.
   */
  public BatchResult batchPut(List<?> documents) {
    return batchPut(documents, WriteOptions.none());
  }

  public BatchResult batchPut(List<?> documents, WriteOptions options) {
    ArrayNode items = Scope.array();
    for (Object document : documents) item(items, document);
    return scope.batch("/batch/put", items, options);
  }

  /**
   * Loads newline-delimited JSON in several transactions. When the connection or the node is lost the
   * lines are sent again, and still stored only once. {@code onDuplicate} is {@code error}, {@code
   * ignore}, {@code replace} or {@code update}.
   */
  public ImportResult importLines(String lines, String onDuplicate) {
    Call call =
        Call.write("POST", path + "/import?on_duplicate=" + Paths.encode(onDuplicate))
            .body("application/x-ndjson", lines)
            .timeout(Duration.ofHours(1));
    return ImportResult.of(scope.session.write(call, null));
  }

  /** The number of documents, counted one by one. */
  public long count() {
    return scope.session.call(Call.read("GET", path + "?count=exact")).path("count").asLong();
  }

  /** Creates an index and builds it. {@code definition} is the body of the route: {@code fields} … */
  public JsonNode createIndex(Object definition) {
    Call call = Call.write("POST", path + "/indexes").json(Json.tree(definition));
    return scope.session.call(call.repeatable().timeout(Duration.ofMinutes(10)));
  }

  public JsonNode indexes() {
    return scope.session.call(Call.read("GET", path + "/indexes")).path("indexes");
  }

  public void dropIndex(String idOrName) {
    scope.session.call(Call.write("DELETE", path + "/indexes/" + Paths.encode(idOrName)));
  }

  /** Removes all documents; indexes stay. */
  public void truncate() {
    scope.session.call(Call.write("PUT", path + "/truncate").repeatable());
  }

  /** Removes the collection with all its documents and indexes. */
  public void drop() {
    scope.session.call(Call.write("DELETE", path));
  }

  private ObjectNode item(ArrayNode items, Object document) {
    ObjectNode item = items.addObject().put("collection", name);
    item.set("entity", Json.tree(document));
    return item;
  }

  private String reference(String key) {
    if (key != null) return name + "/" + key;
    throw new ThemisException(
        ErrorCode.INVALID_FIELD,
        "the key of a document of \"" + name + "\" is null; insert() makes a new one");
  }
}
