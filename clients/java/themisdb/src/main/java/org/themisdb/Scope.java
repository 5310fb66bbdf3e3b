package org.themisdb;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.StreamSupport;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * The operations shared by clients and transactions. Entities are referenced by URN or {@code
 * collection/key}. Documents can be maps, Jackson trees, or any objects that Jackson can serialize.
 */
public abstract sealed class Scope permits ThemisClient, Transaction {
  /** Such a statement is sent to the leader, which saves a hop. */
  private static final Pattern PLAIN_WRITE =
      Pattern.compile("(?i)\\s*(insert|update|delete|merge)\\b");

  final Session session;

  Scope(Session session) {
    this.session = session;
  }

  /**
   * Returns a handle for a collection. Sends no request, so the collection is not checked for
   * existence.
   *
   * @param name The collection name.
   */
  public ThemisCollection<ObjectNode> collection(String name) {
    return collection(name, ObjectNode.class);
  }

  /**
   * Returns a handle for a collection. Sends no request, so the collection is not checked for
   * existence.
   *
   * @param name The collection name.
   * @param type The class to deserialize documents into.
   */
  public <T> ThemisCollection<T> collection(String name, Class<T> type) {
    return new ThemisCollection<>(this, name, type);
  }

  /**
   * Reads one entity.
   *
   * <pre>{@code
   * Optional<ObjectNode> ada = client.get("users/ada");
   * }</pre>
   *
   * @param reference The entity's URN, or {@code collection/key}.
   * @return The entity, or an empty Optional if it does not exist.
   * @throws ThemisException COLLECTION_NOT_FOUND if the collection does not exist.
   */
  public Optional<ObjectNode> get(String reference) {
    return get(reference, ObjectNode.class);
  }

  /**
   * Reads one entity.
   *
   * @param reference The entity's URN, or {@code collection/key}.
   * @param type The class to deserialize documents into.
   * @return The entity, or an empty Optional if it does not exist.
   * @throws ThemisException COLLECTION_NOT_FOUND if the collection does not exist.
   */
  public <T> Optional<T> get(String reference, Class<T> type) {
    try {
      Call call = Call.read("GET", Paths.entity(reference)).about(session.placementOf(reference));
      return Optional.of(Json.read(session.call(call), type));
    } catch (ThemisException error) {
      if (error.is(ErrorCode.ENTITY_NOT_FOUND)) return Optional.empty();
      throw error;
    }
  }

  /**
   * Creates or replaces an entity.
   *
   * <pre>{@code
   * WriteResult written = client.put("users/ada", Map.of("name", "Ada"));
   * }</pre>
   *
   * @param reference The entity's URN, or {@code collection/key}.
   * @param document The document to store.
   * @return The entity's identifiers and new revision.
   * @throws ThemisException UNIQUE_VIOLATION if the write would violate a unique index.
   */
  public WriteResult put(String reference, Object document) {
    return put(reference, document, WriteOptions.none());
  }

  /**
   * Creates or replaces an entity.
   *
   * @param reference The entity's URN, or {@code collection/key}.
   * @param document The document to store.
   * @param options Preconditions, idempotency key and timeout.
   * @return The entity's identifiers and new revision.
   * @throws ThemisException PRECONDITION_FAILED if a precondition does not hold.
   * @throws ThemisException UNIQUE_VIOLATION if the write would violate a unique index.
   */
  public WriteResult put(String reference, Object document, WriteOptions options) {
    return write("PUT", reference, document, options);
  }

  /**
   * Merges attributes into an existing entity.
   *
   * @param reference The entity's URN, or {@code collection/key}.
   * @param changes The attributes to set. Objects are merged and arrays are replaced.
   * @return The entity's identifiers and new revision.
   * @throws ThemisException ENTITY_NOT_FOUND if the entity does not exist.
   */
  public WriteResult patch(String reference, Object changes) {
    return patch(reference, changes, WriteOptions.none());
  }

  /**
   * Merges attributes into an existing entity.
   *
   * @param reference The entity's URN, or {@code collection/key}.
   * @param changes The attributes to set. Objects are merged and arrays are replaced.
   * @param options Preconditions, idempotency key and timeout.
   * @return The entity's identifiers and new revision.
   * @throws ThemisException ENTITY_NOT_FOUND if the entity does not exist.
   * @throws ThemisException PRECONDITION_FAILED if the entity does not have the expected revision.
   */
  public WriteResult patch(String reference, Object changes, WriteOptions options) {
    return write("PATCH", reference, changes, options);
  }

  /**
   * Deletes an entity.
   *
   * @param reference The entity's URN, or {@code collection/key}.
   * @throws ThemisException ENTITY_NOT_FOUND if the entity does not exist.
   */
  public WriteResult delete(String reference) {
    return delete(reference, WriteOptions.none());
  }

  /**
   * Deletes an entity.
   *
   * @param reference The entity's URN, or {@code collection/key}.
   * @param options Preconditions, idempotency key and timeout.
   * @throws ThemisException ENTITY_NOT_FOUND if the entity does not exist.
   * @throws ThemisException PRECONDITION_FAILED if the entity does not have the expected revision.
   */
  public WriteResult delete(String reference, WriteOptions options) {
    return write("DELETE", reference, null, options);
  }

  /**
   * Reads several entities in one request.
   *
   * @param references URNs or {@code collection/key} references.
   * @return The entities in request order, with an empty Optional for each missing one.
   * @throws ThemisException COLLECTION_NOT_FOUND if a collection does not exist.
   */
  public List<Optional<ObjectNode>> batchGet(List<String> references) {
    return batchGet(references, ObjectNode.class);
  }

  <T> List<Optional<T>> batchGet(List<String> references, Class<T> type) {
    JsonNode body = Json.object().set("items", Json.tree(references));
    List<Optional<T>> found = new ArrayList<>();
    Call call = Call.read("POST", "/batch/get").json(body);
    if (!references.isEmpty()) call.about(session.placementOf(references.get(0)));
    for (JsonNode each : session.call(call).path("results")) {
      JsonNode error = each.path("error");
      if (error.isMissingNode()) found.add(Optional.of(Json.read(each.path("entity"), type)));
      else if (error.path("code").asString().equals("ENTITY_NOT_FOUND"))
        found.add(Optional.empty());
      else throw ThemisException.of(error, 400, error);
    }
    return found;
  }

  /**
   * Creates or replaces entities of any collections in one transaction.
   *
   * @param items Each has an {@code entity}, and its {@code ref} or its {@code collection}.
   * @return A result or an error for each item, in request order.
   */
  public BatchResult batchPut(List<?> items) {
    return batch("/batch/put", Json.tree(items), WriteOptions.none());
  }

  /**
   * Deletes several entities in one transaction. An item that fails does not prevent the others.
   *
   * @param references URNs or {@code collection/key} references.
   * @return A result or an error for each item, in request order.
   */
  public BatchResult batchDelete(List<String> references) {
    return batch("/batch/delete", Json.tree(references), WriteOptions.none());
  }

  /**
   * Creates an AQL query. Bind parameters are sent separately from the text, which prevents
   * injection.
   *
   * <pre>{@code
   * var rows = client.query("FOR u IN users FILTER u.age > @age RETURN u", Map.of("age", 25)).list();
   * }</pre>
   *
   * @param query The AQL query.
   * @return A handle for reading the rows, which are fetched page by page.
   */
  public Cursor<JsonNode> query(String query) {
    return query(query, Map.of());
  }

  /**
   * Creates an AQL query. Bind parameters are sent separately from the text, which prevents
   * injection.
   *
   * @param query The AQL query.
   * @param params The bind parameters. Use the key {@code "@name"} for the collection parameter
   *     {@code @@name}.
   * @return A handle for reading the rows, which are fetched page by page.
   */
  public Cursor<JsonNode> query(String query, Map<String, ?> params) {
    return query(query, params, QueryOptions.none());
  }

  /**
   * Creates an AQL query. Bind parameters are sent separately from the text, which prevents
   * injection.
   *
   * @param query The AQL query.
   * @param params The bind parameters. Use the key {@code "@name"} for the collection parameter
   *     {@code @@name}.
   * @param options Page size, limits and other query options.
   * @return A handle for reading the rows, which are fetched page by page.
   */
  public Cursor<JsonNode> query(String query, Map<String, ?> params, QueryOptions options) {
    return new Cursor<>(new Pages(session, query, Json.tree(params), options), JsonNode.class);
  }

  /** Creates the AQL query of a builder. */
  public Cursor<JsonNode> query(QueryBuilder builder) {
    return query(builder.query(), builder.params());
  }

  /**
   * Runs an SQL statement or script, and returns all rows of the last result.
   *
   * <pre>{@code
   * SqlResult result = client.sql("SELECT name FROM users WHERE age > $1", 25);
   * }</pre>
   *
   * @param query The statement.
   * @param params The values of {@code $1}, {@code $2} and so on. They have the same SQL types as
   *     with JDBC's {@code setObject}.
   */
  public SqlResult sql(String query, Object... params) {
    ObjectNode body = Json.object().put("query", query).put("notation", "sql");
    // The call sql(query, null) passes null in place of the array.
    SqlParameters.addTo(body, Arrays.asList(params == null ? new Object[1] : params));
    body.put("time_zone", SqlParameters.timeZone());
    Call call = Call.write("POST", "/query/sql").json(body);
    call.mayOnlyRead = !PLAIN_WRITE.matcher(query).lookingAt();
    // Any statement can write through a function, so each has an idempotency key.
    return SqlResult.of(session.write(call, null));
  }

  /**
   * Returns the execution plan of a query without running it.
   *
   * @param query The AQL query.
   * @param params The bind parameters. Use the key {@code "@name"} for the collection parameter
   *     {@code @@name}.
   */
  public JsonNode explain(String query, Map<String, ?> params) {
    ObjectNode body = Json.object().put("query", query);
    body.set("params", Json.tree(params));
    return session.call(Call.read("POST", "/query/aql/explain").json(body));
  }

  /**
   * Finds the vertices that are reachable from a start vertex.
   *
   * @param start The URN or {@code collection/key} of the start vertex.
   * @param maxDepth The maximum number of edges from the start vertex.
   * @return The URNs of the vertices, nearest first, excluding the start vertex.
   */
  public List<String> graphTraverse(String start, int maxDepth) {
    return graphTraverse(start, maxDepth, GraphOptions.none());
  }

  /**
   * Finds the vertices that are reachable from a start vertex.
   *
   * @param start The URN or {@code collection/key} of the start vertex.
   * @param maxDepth The maximum number of edges from the start vertex.
   * @param options The edges to follow and their direction.
   * @return The URNs of the vertices, nearest first, excluding the start vertex.
   */
  public List<String> graphTraverse(String start, int maxDepth, GraphOptions options) {
    ObjectNode body =
        options.body().put("start", start).put("max_depth", maxDepth).put("limit", 100_000);
    JsonNode response = session.call(Call.read("POST", "/graph/traverse").json(body));
    return StreamSupport.stream(response.path("nodes").spliterator(), false)
        .map(JsonNode::asString)
        .toList();
  }

  /**
   * Finds the path with the fewest edges between two vertices.
   *
   * @param start The URN or {@code collection/key} of the start vertex.
   * @param target The URN or {@code collection/key} of the target vertex.
   * @return The path, or an empty Optional if the target is unreachable.
   */
  public Optional<GraphPath> shortestPath(String start, String target) {
    return shortestPaths(start, target, null, 1, GraphOptions.none()).stream().findFirst();
  }

  /**
   * Finds the shortest paths between two vertices.
   *
   * @param start The URN or {@code collection/key} of the start vertex.
   * @param target The URN or {@code collection/key} of the target vertex.
   * @param weight The edge attribute that holds the weight. With null, every edge has weight 1.
   * @param k The maximum number of results.
   * @param options The edges to follow and their direction.
   * @return The paths, shortest first. Empty if the target is unreachable.
   */
  public List<GraphPath> shortestPaths(
      String start, String target, String weight, int k, GraphOptions options) {
    ObjectNode body = options.body().put("start", start).put("target", target).put("k", k);
    if (weight != null) body.put("weight", weight);
    JsonNode response = session.call(Call.read("POST", "/graph/shortest-path").json(body));
    return List.of(Json.read(response.path("paths"), GraphPath[].class));
  }

  /**
   * Runs a nearest-neighbor search on a vector index.
   *
   * <pre>{@code
   * List<SearchHit> hits = client.vectorSearch(new double[] {1, 0}, 5);
   * }</pre>
   *
   * @param embedding The query vector, with the dimension of the index.
   * @param topK The maximum number of results.
   * @return The hits, nearest first.
   */
  public List<SearchHit> vectorSearch(double[] embedding, int topK) {
    return vectorSearch(embedding, topK, Map.of());
  }

  /**
   * Runs a nearest-neighbor search with a single-precision vector, as embedding models return it.
   *
   * @param embedding The query vector, with the dimension of the index.
   * @param topK The maximum number of results.
   * @return The hits, nearest first.
   */
  public List<SearchHit> vectorSearch(float[] embedding, int topK) {
    double[] widened = new double[embedding.length];
    for (int i = 0; i < widened.length; i++) widened[i] = embedding[i];
    return vectorSearch(widened, topK);
  }

  /**
   * Runs a nearest-neighbor search on a vector index.
   *
   * @param embedding The query vector, with the dimension of the index.
   * @param topK The maximum number of results.
   * @param options Additional fields of {@code POST /vector/search}: {@code collection}, {@code
   *     field}, {@code recall} and {@code filter}.
   * @return The hits, nearest first.
   */
  public List<SearchHit> vectorSearch(double[] embedding, int topK, Map<String, ?> options) {
    ObjectNode body = Json.object().put("k", topK);
    body.set("embedding", Json.tree(embedding));
    return hits("/vector/search", body, options);
  }

  /**
   * Runs a full-text search.
   *
   * @param query Terms, phrases, prefixes and exclusions, as in {@code solar "flat roof" panel*
   *     -wind}.
   * @return The hits, most relevant first.
   */
  public List<SearchHit> search(String query) {
    return search(query, Map.of());
  }

  /**
   * Runs a full-text search.
   *
   * @param query Terms, phrases, prefixes and exclusions, as in {@code solar "flat roof" panel*
   *     -wind}.
   * @param options Additional fields of {@code POST /search/fulltext}: {@code collection}, {@code
   *     fields}, {@code match}, {@code fuzzy}, {@code limit}, {@code offset}, {@code filter} and
   *     {@code highlight}.
   * @return The hits, most relevant first.
   */
  public List<SearchHit> search(String query, Map<String, ?> options) {
    return hits("/search/fulltext", Json.object().put("query", query), options);
  }

  /**
   * Runs a full-text search and returns one page of hits, together with the total number of
   * matches.
   *
   * @param query The full-text query, as in {@link #search(String)}.
   * @param options As in {@link #search(String, Map)}, and {@code facets} and {@code facetLimit}.
   * @return The hits of the page, the number of all matches, and the counts of each facet.
   */
  public SearchPage searchPage(String query, Map<String, ?> options) {
    ObjectNode body = Json.object().put("query", query);
    body.putArray("facets");
    return Json.read(searched("/search/fulltext", body, options), SearchPage.class);
  }

  /**
   * Runs a full-text search and a vector search, and merges the two rankings.
   *
   * @param query The full-text query, as in {@code search}.
   * @param embedding The query vector, with the dimension of the index.
   * @param topK The maximum number of results.
   * @return The hits, best first.
   */
  public List<SearchHit> hybridSearch(String query, double[] embedding, int topK) {
    return hybridSearch(query, embedding, topK, Map.of());
  }

  /**
   * Runs a full-text search and a vector search, and merges the two rankings.
   *
   * @param query The full-text query, as in {@code search}.
   * @param embedding The query vector, with the dimension of the index.
   * @param topK The maximum number of results.
   * @param options Additional fields of {@code POST /search/hybrid}: {@code collection}, {@code
   *     fields}, {@code field}, {@code filter}, {@code method} and {@code weights}.
   * @return The hits, best first.
   */
  public List<SearchHit> hybridSearch(
      String query, double[] embedding, int topK, Map<String, ?> options) {
    ObjectNode body = Json.object().put("query", query).put("k", topK);
    body.set("embedding", Json.tree(embedding));
    return hits("/search/hybrid", body, options);
  }

  /**
   * Writes time series points atomically. A point overwrites an earlier one with the same
   * timestamp, so the call is idempotent.
   *
   * @param collection The time series collection.
   * @param tags The tags that identify the series, such as its city. The first point creates the
   *     series.
   * @param times Timestamps in milliseconds since the Unix epoch.
   * @param values One value for each timestamp.
   * @return The number of points written, and the points rejected as older than the retention
   *     period.
   */
  public SeriesPutResult tsPut(
      String collection, Map<String, ?> tags, long[] times, double[] values) {
    ObjectNode body = Json.object().put("collection", collection);
    ObjectNode series = body.putArray("series").addObject();
    series.set("tags", Json.tree(tags));
    series.set("times", Json.tree(times));
    series.set("values", Json.tree(values));
    Call call = Call.write("POST", "/ts/put").json(body).repeatable();
    return SeriesPutResult.of(session.call(call));
  }

  /**
   * Reads the points of each matching time series, by default the first 1,000 of each.
   *
   * @param collection The time series collection.
   * @param range The series and the time range to read.
   */
  public List<Series> tsQuery(String collection, SeriesRange range) {
    return tsQuery(collection, range, Map.of());
  }

  /**
   * Reads the points of each matching time series, by default the first 1,000 of each.
   *
   * @param collection The time series collection.
   * @param range The series and the time range to read.
   * @param options Additional fields of {@code POST /ts/query}: {@code limit} and {@code keep}.
   */
  public List<Series> tsQuery(String collection, SeriesRange range, Map<String, ?> options) {
    return List.of(series("/ts/query", range.body(collection), options, Series[].class));
  }

  /**
   * Aggregates time series into time buckets, with one result column for each function.
   *
   * @param collection The time series collection.
   * @param range The series and the time range to read.
   * @param every The bucket size, or null for a single bucket.
   * @param functions {@code avg}, {@code min}, {@code max}, {@code sum}, {@code count}, {@code
   *     first}, {@code last}, {@code stddev}, {@code increase}, {@code rate}, {@code median}, or a
   *     percentile such as {@code p99}.
   */
  public List<SeriesColumns> tsAggregate(
      String collection, SeriesRange range, Duration every, List<String> functions) {
    return tsAggregate(collection, range, every, functions, Map.of());
  }

  /**
   * Aggregates time series into time buckets, with one result column for each function.
   *
   * @param collection The time series collection.
   * @param range The series and the time range to read.
   * @param every The bucket size, or null for a single bucket.
   * @param functions {@code avg}, {@code min}, {@code max}, {@code sum}, {@code count}, {@code
   *     first}, {@code last}, {@code stddev}, {@code increase}, {@code rate}, {@code median}, or a
   *     percentile such as {@code p99}.
   * @param options Additional fields of {@code POST /ts/aggregate}: {@code by}, {@code fill} and
   *     {@code timezone}.
   */
  public List<SeriesColumns> tsAggregate(
      String collection,
      SeriesRange range,
      Duration every,
      List<String> functions,
      Map<String, ?> options) {
    ObjectNode body = range.body(collection);
    body.set("functions", Json.tree(functions));
    if (every != null) body.put("every", every.toMillis());
    return List.of(series("/ts/aggregate", body, options, SeriesColumns[].class));
  }

  private <T> T series(String path, ObjectNode body, Map<String, ?> options, Class<T> type) {
    options.forEach((name, value) -> body.set(name, Json.tree(value)));
    return Json.read(session.call(Call.read("POST", path).json(body)).path("series"), type);
  }

  private List<SearchHit> hits(String path, ObjectNode body, Map<String, ?> options) {
    return List.of(Json.read(searched(path, body, options).path("results"), SearchHit[].class));
  }

  private JsonNode searched(String path, ObjectNode body, Map<String, ?> options) {
    options.forEach((name, value) -> body.set(name, Json.tree(value)));
    return session.call(Call.read("POST", path).json(body));
  }

  BatchResult batch(String path, JsonNode items, WriteOptions options) {
    Call call = Call.write("POST", path).json(Json.object().set("items", items));
    ShardRoutes routes = session.caller().routes;
    String first = routes.referenceOf(session.namespace(), items.path(0));
    if (first != null) call.about(session.placementOf(first));
    else call.isAnywhere = routes.isSpreadByUuid(session.namespace(), items.path(0));
    return BatchResult.of(session.write(options.apply(call), options.idempotencyKey()));
  }

  static ArrayNode array() {
    return Json.object().putArray("items");
  }

  private WriteResult write(
      String method, String reference, Object document, WriteOptions options) {
    Call call = Call.write(method, Paths.entity(reference)).about(session.placementOf(reference));
    if (document != null) call.json(Json.tree(document));
    return WriteResult.of(session.write(options.apply(call), options.idempotencyKey()));
  }
}
