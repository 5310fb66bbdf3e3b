package org.themisdb;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** A handle for one collection, whose documents are addressed by {@code _key}. */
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

  /** Returns the collection name. */
  public String name() {
    return name;
  }

  /**
   * Reads one document.
   *
   * @param key The document's {@code _key}.
   * @return The document, or an empty Optional if it does not exist.
   * @throws ThemisException COLLECTION_NOT_FOUND if the collection does not exist.
   */
  public Optional<T> get(String key) {
    return scope.get(reference(key), type);
  }

  /**
   * Inserts a new document. Generates a {@code _key} if the document has none.
   *
   * <pre>{@code
   * String key = client.collection("users").insert(Map.of("name", "Ada")).key();
   * }</pre>
   *
   * @param document The document to store.
   * @return The document's identifiers and revision.
   * @throws ThemisException KEY_EXISTS if a document with the same key exists.
   */
  public WriteResult insert(Object document) {
    return insert(document, WriteOptions.none());
  }

  /**
   * Inserts a new document. Generates a {@code _key} if the document has none.
   *
   * @param document The document to store.
   * @param options The idempotency key and timeout.
   * @return The document's identifiers and revision.
   * @throws ThemisException KEY_EXISTS if a document with the same key exists.
   */
  public WriteResult insert(Object document, WriteOptions options) {
    ArrayNode items = Scope.array();
    item(items, document).put("mode", "insert");
    BatchResult.Item item = scope.batch("/batch/put", items, options).items().get(0);
    return item.result().orElseThrow(() -> item.error().orElseThrow());
  }

  /**
   * Creates or replaces a document.
   *
   * @param key The document's {@code _key}.
   * @param document The document to store.
   * @return The document's identifiers and new revision.
   * @throws ThemisException UNIQUE_VIOLATION if the write would violate a unique index.
   */
  public WriteResult put(String key, Object document) {
    return scope.put(reference(key), document);
  }

  /**
   * Creates or replaces a document.
   *
   * @param key The document's {@code _key}.
   * @param document The document to store.
   * @param options Preconditions, idempotency key and timeout.
   * @return The document's identifiers and new revision.
   * @throws ThemisException PRECONDITION_FAILED if a precondition does not hold.
   * @throws ThemisException UNIQUE_VIOLATION if the write would violate a unique index.
   */
  public WriteResult put(String key, Object document, WriteOptions options) {
    return scope.put(reference(key), document, options);
  }

  /**
   * Merges attributes into an existing document.
   *
   * @param key The document's {@code _key}.
   * @param changes The attributes to set. Objects are merged and arrays are replaced.
   * @return The document's identifiers and new revision.
   * @throws ThemisException ENTITY_NOT_FOUND if the document does not exist.
   */
  public WriteResult patch(String key, Object changes) {
    return scope.patch(reference(key), changes);
  }

  /**
   * Merges attributes into an existing document.
   *
   * @param key The document's {@code _key}.
   * @param changes The attributes to set. Objects are merged and arrays are replaced.
   * @param options Preconditions, idempotency key and timeout.
   * @return The document's identifiers and new revision.
   * @throws ThemisException ENTITY_NOT_FOUND if the document does not exist.
   * @throws ThemisException PRECONDITION_FAILED if the document does not have the expected
   *     revision.
   */
  public WriteResult patch(String key, Object changes, WriteOptions options) {
    return scope.patch(reference(key), changes, options);
  }

  /**
   * Deletes a document.
   *
   * @param key The document's {@code _key}.
   * @throws ThemisException ENTITY_NOT_FOUND if the document does not exist.
   */
  public WriteResult delete(String key) {
    return scope.delete(reference(key));
  }

  /**
   * Deletes a document.
   *
   * @param key The document's {@code _key}.
   * @param options Preconditions, idempotency key and timeout.
   * @throws ThemisException ENTITY_NOT_FOUND if the document does not exist.
   * @throws ThemisException PRECONDITION_FAILED if the document does not have the expected
   *     revision.
   */
  public WriteResult delete(String key, WriteOptions options) {
    return scope.delete(reference(key), options);
  }

  /**
   * Reads several documents in one request.
   *
   * @param keys The {@code _key} of each document.
   * @return The documents in request order, with an empty Optional for each missing one.
   */
  public List<Optional<T>> batchGet(List<String> keys) {
    return scope.batchGet(keys.stream().map(this::reference).toList(), type);
  }

  /**
   * Creates or replaces several documents in one transaction. A document that fails does not
   * prevent the others.
   *
   * @param documents The documents to store.
   * @return A result or an error for each document, in request order.
   */
  public BatchResult batchPut(List<?> documents) {
    return batchPut(documents, WriteOptions.none());
  }

  /**
   * Creates or replaces several documents in one transaction. A document that fails does not
   * prevent the others.
   *
   * @param documents The documents to store.
   * @param options The idempotency key and timeout.
   * @return A result or an error for each document, in request order.
   */
  public BatchResult batchPut(List<?> documents, WriteOptions options) {
    ArrayNode items = Scope.array();
    for (Object document : documents) item(items, document);
    return scope.batch("/batch/put", items, options);
  }

  /**
   * Bulk-loads documents in several transactions, so the import is not atomic. After a connection
   * or node failure the data is resent, and each document is still stored only once.
   *
   * @param lines Newline-delimited JSON, one document on each line.
   * @param onDuplicate How to handle an existing key: {@code error}, {@code ignore}, {@code
   *     replace} or {@code update}.
   * @return The counts of created, updated, ignored and failed lines, and the first errors.
   */
  public ImportResult importLines(String lines, String onDuplicate) {
    Call call =
        Call.write("POST", path + "/import?on_duplicate=" + Paths.encode(onDuplicate))
            .body("application/x-ndjson", lines)
            .timeout(Duration.ofHours(1));
    return ImportResult.of(scope.session.write(call, null));
  }

  /** Deletes several documents by key in one transaction. */
  public BatchResult batchDelete(List<String> keys) {
    return scope.batchDelete(keys.stream().map(this::reference).toList());
  }

  /** Returns the collection's definition, indexes and estimated size. */
  public JsonNode info() {
    return scope.session.call(Call.read("GET", path));
  }

  /** Counts the documents exactly by scanning the collection. */
  public long count() {
    return scope.session.call(Call.read("GET", path + "?count=exact")).path("count").asLong();
  }

  /**
   * Changes the collection's definition atomically, converting existing documents. The call times
   * out after ten minutes.
   *
   * @param change The change: {@code addColumns}, {@code dropColumns}, {@code renameColumns},
   *     {@code alterColumns}, {@code name} and so on.
   * @return The new definition.
   * @throws ThemisException SCHEMA_VIOLATION if an existing document does not fit.
   */
  public JsonNode alter(Object change) {
    Call call = Call.write("PATCH", path).json(Json.tree(change));
    return scope.session.call(call.timeout(Duration.ofMinutes(10)));
  }

  /**
   * Creates and builds an index. The call times out after ten minutes.
   *
   * @param definition The index definition: {@code fields}, {@code type}, {@code unique} and so on.
   */
  public JsonNode createIndex(Object definition) {
    Call call = Call.write("POST", path + "/indexes").json(Json.tree(definition));
    return scope.session.call(call.repeatable().timeout(Duration.ofMinutes(10)));
  }

  /** Lists the collection's index definitions. */
  public JsonNode indexes() {
    return scope.session.call(Call.read("GET", path + "/indexes")).path("indexes");
  }

  /**
   * Drops an index.
   *
   * @param idOrName The ID or name of the index.
   */
  public void dropIndex(String idOrName) {
    scope.session.call(Call.write("DELETE", path + "/indexes/" + Paths.encode(idOrName)));
  }

  /** Deletes all documents and keeps the index definitions. */
  public void truncate() {
    scope.session.call(Call.write("PUT", path + "/truncate").repeatable());
  }

  /** Drops the collection with its documents and indexes. */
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
        "the key of a document of \"" + name + "\" is null; use insert() to generate a key");
  }
}
