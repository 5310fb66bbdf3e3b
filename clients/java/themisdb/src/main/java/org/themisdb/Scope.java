package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.StreamSupport;

/**
 * What a client and a transaction have in common. A reference names an entity: its URN, or {@code
 * collection/key}. Documents are maps, trees of Jackson, or objects that Jackson can write.
 */
public abstract sealed class Scope permits ThemisClient, Transaction {
  final Session session;

  Scope(Session session) {
    this.session = session;
  }

  /** A collection whose documents are trees. */
  public ThemisCollection<ObjectNode> collection(String name) {
    return collection(name, ObjectNode.class);
  }

  /** A collection whose documents are read as {@code type}, such as a record of your own. */
  public <T> ThemisCollection<T> collection(String name, Class<T> type) {
    return new ThemisCollection<>(this, name, type);
  }

  public Optional<ObjectNode> get(String reference) {
    return get(reference, ObjectNode.class);
  }

  /** The entity, if there is one. */
  public <T> Optional<T> get(String reference, Class<T> type) {
    try {
      Call call = Call.read("GET", Paths.entity(reference)).about(session.uuidOf(reference));
      return Optional.of(Json.read(session.call(call), type));
    } catch (ThemisException error) {
      if (error.is(ErrorCode.ENTITY_NOT_FOUND)) return Optional.empty();
      throw error;
    }
  }

  /** Creates or replaces an entity. */
  public WriteResult put(String reference, Object document) {
    return put(reference, document, WriteOptions.none());
  }

  public WriteResult put(String reference, Object document, WriteOptions options) {
    return write("PUT", reference, document, options);
  }

  /** Merges {@code changes} into an existing entity. */
  public WriteResult patch(String reference, Object changes) {
    return patch(reference, changes, WriteOptions.none());
  }

  public WriteResult patch(String reference, Object changes, WriteOptions options) {
    return write("PATCH", reference, changes, options);
  }

  /** Removes an entity. ENTITY_NOT_FOUND if there is none. */
  public WriteResult delete(String reference) {
    return delete(reference, WriteOptions.none());
  }

  public WriteResult delete(String reference, WriteOptions options) {
    return write("DELETE", reference, null, options);
  }

  /** Reads many entities in one request; empty for each that does not exist. */
  public List<Optional<ObjectNode>> batchGet(List<String> references) {
    return batchGet(references, ObjectNode.class);
  }

  <T> List<Optional<T>> batchGet(List<String> references, Class<T> type) {
    JsonNode body = Json.object().set("items", Json.tree(references));
    List<Optional<T>> found = new ArrayList<>();
    Call call = Call.read("POST", "/batch/get").json(body);
    if (!references.isEmpty()) call.about(session.uuidOf(references.get(0)));
    for (JsonNode each : session.call(call).path("results")) {
      JsonNode error = each.path("error");
      if (error.isMissingNode()) found.add(Optional.of(Json.read(each.path("entity"), type)));
      else if (error.path("code").asText().equals("ENTITY_NOT_FOUND")) found.add(Optional.empty());
      else throw ThemisException.of(error, 400, error);
    }
    return found;
  }

  /** Removes many entities in one transaction; the result has an error for each that failed. */
  public BatchResult batchDelete(List<String> references) {
    return batch("/batch/delete", Json.tree(references), WriteOptions.none());
  }

  /** Runs AQL. */
  public Cursor<JsonNode> query(String query) {
    return query(query, Map.of());
  }

  /**
   * Runs AQL. {@code params} has the values of bind parameters, which never become part of the text;
   * a collection {@code @@name} is {@code "@name"}.
   */
  public Cursor<JsonNode> query(String query, Map<String, ?> params) {
    return query(query, params, QueryOptions.none());
  }

  public Cursor<JsonNode> query(String query, Map<String, ?> params, QueryOptions options) {
    return new Cursor<>(new Pages(session, query, Json.tree(params), options), JsonNode.class);
  }

  /** The plan of a query, without running it. */
  public JsonNode explain(String query, Map<String, ?> params) {
    ObjectNode body = Json.object().put("query", query);
    body.set("params", Json.tree(params));
    return session.call(Call.read("POST", "/query/aql/explain").json(body));
  }

  /** URNs of the nodes within {@code maxDepth} edges of {@code start}, nearest first. */
  public List<String> graphTraverse(String start, int maxDepth) {
    return graphTraverse(start, maxDepth, GraphOptions.none());
  }

  public List<String> graphTraverse(String start, int maxDepth, GraphOptions options) {
    ObjectNode body =
        options.body().put("start", start).put("max_depth", maxDepth).put("limit", 100_000);
    JsonNode answer = session.call(Call.read("POST", "/graph/traverse").json(body));
    return StreamSupport.stream(answer.path("nodes").spliterator(), false)
        .map(JsonNode::asText)
        .toList();
  }

  /** The path with the fewest edges between two entities, if there is one. */
  public Optional<GraphPath> shortestPath(String start, String target) {
    return shortestPaths(start, target, null, 1, GraphOptions.none()).stream().findFirst();
  }

  /**
   * The {@code k} shortest paths. {@code weight} names an attribute of the edges; null counts each
   * edge 1.
   */
  public List<GraphPath> shortestPaths(
      String start, String target, String weight, int k, GraphOptions options) {
    ObjectNode body = options.body().put("start", start).put("target", target).put("k", k);
    if (weight != null) body.put("weight", weight);
    JsonNode answer = session.call(Call.read("POST", "/graph/shortest-path").json(body));
    return List.of(Json.read(answer.path("paths"), GraphPath[].class));
  }

  /** The {@code topK} entities whose vectors are nearest to {@code embedding}, nearest first. */
  public List<SearchHit> vectorSearch(double[] embedding, int topK) {
    return vectorSearch(embedding, topK, Map.of());
  }

  /**
   * The same with more of the body of {@code POST /vector/search}: {@code collection}, {@code field},
   * {@code recall}, and {@code filter}, such as {@code Map.of("lang", "de")}.
   */
  public List<SearchHit> vectorSearch(double[] embedding, int topK, Map<String, ?> options) {
    ObjectNode body = Json.object().put("k", topK);
    body.set("embedding", Json.tree(embedding));
    return hits("/vector/search", body, options);
  }

  /** The entities whose texts fit some words best, best first: {@code solar "flat roof" -wind}. */
  public List<SearchHit> search(String query) {
    return search(query, Map.of());
  }

  /**
   * The same with more of the body of {@code POST /search/fulltext}: {@code collection}, {@code fields},
   * {@code match}, {@code limit}, {@code filter}.
   */
  public List<SearchHit> search(String query, Map<String, ?> options) {
    return hits("/search/fulltext", Json.object().put("query", query), options);
  }

  /** The {@code topK} entities that fit some words and a vector best together, best first. */
  public List<SearchHit> hybridSearch(String query, double[] embedding, int topK) {
    return hybridSearch(query, embedding, topK, Map.of());
  }

  /**
   * The same with more of the body of {@code POST /search/hybrid}: {@code collection}, {@code fields},
   * {@code field}, {@code filter}, {@code method}, {@code weights}.
   */
  public List<SearchHit> hybridSearch(
      String query, double[] embedding, int topK, Map<String, ?> options) {
    ObjectNode body = Json.object().put("query", query).put("k", topK);
    body.set("embedding", Json.tree(embedding));
    return hits("/search/hybrid", body, options);
  }

  /**
   * Writes points of one time series, named by its tags, such as {@code Map.of("city", "Berlin")}; all
   * or none. Of two values for one time the later written one holds. Times are milliseconds since 1970.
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

  /** The first 1000 points of each series in the range. */
  public List<Series> tsQuery(String collection, SeriesRange range) {
    return tsQuery(collection, range, Map.of());
  }

  /** The same with more of the body of {@code POST /ts/query}: {@code limit}, {@code keep}. */
  public List<Series> tsQuery(String collection, SeriesRange range, Map<String, ?> options) {
    return List.of(series("/ts/query", range.body(collection), options, Series[].class));
  }

  /**
   * Aggregates by buckets of time: a column for each function, such as {@code avg}, {@code max} or {@code
   * p99}. {@code every} is the size of a bucket; null makes one bucket of all.
   */
  public List<SeriesColumns> tsAggregate(
      String collection, SeriesRange range, Duration every, List<String> functions) {
    return tsAggregate(collection, range, every, functions, Map.of());
  }

  /** The same with more of the body of {@code POST /ts/aggregate}: {@code by}, {@code fill}. */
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
    options.forEach((name, value) -> body.set(name, Json.tree(value)));
    JsonNode answer = session.call(Call.read("POST", path).json(body));
    return List.of(Json.read(answer.path("results"), SearchHit[].class));
  }

  BatchResult batch(String path, JsonNode items, WriteOptions options) {
    Call call = Call.write("POST", path).json(Json.object().set("items", items));
    return BatchResult.of(session.write(options.apply(call), options.idempotencyKey()));
  }

  static ArrayNode array() {
    return Json.object().putArray("items");
  }

  private WriteResult write(
      String method, String reference, Object document, WriteOptions options) {
    Call call = Call.write(method, Paths.entity(reference)).about(session.uuidOf(reference));
    if (document != null) call.json(Json.tree(document));
    return WriteResult.of(session.write(options.apply(call), options.idempotencyKey()));
  }
}
