package org.themisdb.conformance;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.StreamSupport;
import org.themisdb.Cursor;
import org.themisdb.GraphOptions;
import org.themisdb.LiveQuery;
import org.themisdb.Protocol;
import org.themisdb.QueryOptions;
import org.themisdb.RingToken;
import org.themisdb.Scope;
import org.themisdb.SeriesRange;
import org.themisdb.ThemisClient;
import org.themisdb.ThemisCollection;
import org.themisdb.ThemisException;
import org.themisdb.Transaction;
import org.themisdb.Urn;
import org.themisdb.WriteOptions;
import tools.jackson.databind.JsonNode;

/**
 * The state of one test case: its client, its open transactions, and the results that later steps
 * refer to.
 */
final class Run implements AutoCloseable {
  private static final Map<String, Object> inexpressible =
      Map.of(
          "not a number",
          Double.NaN,
          "infinity",
          Double.POSITIVE_INFINITY,
          "cycle",
          cycle(),
          "bytes",
          new byte[] {1, 2, 3},
          "half a surrogate pair",
          "a\ud800",
          "whole second",
          Instant.parse("2026-01-02T03:04:05Z"),
          "time",
          Instant.parse("2026-01-02T03:04:05.678Z"));

  private final ThemisClient client;
  private final Map<String, JsonNode> saved = new HashMap<>();
  private final Map<String, Transaction> open = new HashMap<>();
  private final Map<String, LiveQuery<JsonNode>> live = new HashMap<>();

  Run(JsonNode source) {
    ThemisClient.Builder builder =
        ThemisClient.builder()
            .endpoints(
                source
                    .path("endpoints")
                    .valueStream()
                    .map(JsonNode::asString)
                    .toArray(String[]::new))
            .namespace(source.path("namespace").asString());
    JsonNode options = source.path("client");
    ifGiven(options, "attempts_max", value -> builder.attemptsMax(value.asInt()));
    ifGiven(options, "consistency", value -> builder.consistency(value.asString()));
    ifGiven(options, "token", value -> builder.token(value::asString));
    ifGiven(options, "renewed_token", value -> builder.renewToken(value::asString));
    builder.protocol(
        Protocol.valueOf(options.path("protocol").asString().toUpperCase(Locale.ROOT)));
    ifGiven(options, "session", value -> builder.session());
    ifGiven(options, "spread_reads", value -> builder.spreadReads(value.asBoolean()));
    ifGiven(
        options, "operator", value -> builder.operator(Path.of(value.path("folder").asString())));
    ifGiven(options, "certs", value -> builder.certs(Path.of(value.asString())));
    ifGiven(
        options,
        "user",
        value -> builder.login(value.asString(), options.path("password").asString()));
    client = builder.build();
  }

  @Override
  public void close() {
    client.close();
  }

  /**
   * Runs a step and returns its result. An error is returned as a value instead of being thrown.
   */
  JsonNode attempt(JsonNode step) {
    try {
      Transaction transaction = open.get(step.path("in").asString());
      return run(step, transaction == null ? client : transaction);
    } catch (ThemisException error) {
      return Results.error(error);
    } catch (RuntimeException error) {
      return Results.json(Map.of("error", Map.of("code", "untyped: " + error)));
    }
  }

  private JsonNode run(JsonNode step, Scope scope) {
    JsonNode result = Results.json(invoke(new Step(step, this::value), scope));
    if (step.has("save")) saved.put(step.path("save").asString(), result);
    return result;
  }

  private String tokenFor(Step step) {
    String role = step.text("role");
    Map<String, ?> claims = step.map("claims");
    if (step.node("life_seconds").isMissingNode()) return client.tokenFor(role, claims);
    Duration life = Duration.ofSeconds(step.node("life_seconds").asLong());
    if (step.node("queries").isMissingNode()) return client.tokenFor(role, claims, life);
    List<Map<String, JsonNode>> queries = new ArrayList<>();
    for (JsonNode query : step.node("queries")) {
      Map<String, JsonNode> fields = new HashMap<>();
      query.forEachEntry(fields::put);
      queries.add(fields);
    }
    return client.tokenFor(role, claims, life, queries);
  }

  private List<JsonNode> nextResult(Step step) {
    JsonNode params = step.node("params");
    Map<String, JsonNode> named = new HashMap<>();
    params.forEachEntry(named::put);
    LiveQuery<JsonNode> results =
        live.computeIfAbsent(
            step.text("key"),
            key ->
                params.isArray()
                    ? client.live(step.text("query"), params.valueStream().toList(), JsonNode.class)
                    : client.live(step.text("query"), named, JsonNode.class));
    for (List<JsonNode> rows : results) if (rows.size() == step.node("count").asInt()) return rows;
    return null;
  }

  private static Object cycle() {
    List<Object> list = new ArrayList<>();
    list.add(list);
    return list;
  }

  /**
   * Resolves references to saved results, and {@code $value} placeholders for values that JSON
   * cannot express.
   */
  private Object value(JsonNode node) {
    if (node.isString() && node.asString().startsWith("$")) {
      String[] path = node.asString().substring(1).split("\\.");
      JsonNode at = saved.get(path[0]);
      for (int i = 1; i < path.length; i++) {
        at = at.isArray() ? at.path(Integer.parseInt(path[i])) : at.path(path[i]);
      }
      return at;
    }
    if (node.has("$value")) return inexpressible.get(node.path("$value").asString());
    if (node.isArray()) {
      return StreamSupport.stream(node.spliterator(), false).map(this::value).toList();
    }
    if (!node.isObject()) return node;
    Map<String, Object> out = new LinkedHashMap<>();
    node.properties().forEach(each -> out.put(each.getKey(), value(each.getValue())));
    return out;
  }

  private Object invoke(Step step, Scope scope) {
    return switch (step.text("do")) {
      case "uuid_of_key" -> Urn.uuidOfKey(step.text("namespace"), step.text("key"));
      case "token_of_uuid" ->
          new java.math.BigInteger(Long.toUnsignedString(RingToken.ofUuid(step.text("uuid"))));
      case "parse_urn" -> Urn.parse(step.text("urn"));
      case "create_collection" -> {
        client.createCollection(step.value("spec"), step.node("if_not_exists").asBoolean());
        yield null;
      }
      case "create_graph" -> client.createGraph(step.node("document"));
      case "create_analyzer" -> client.createAnalyzer(step.node("document"));
      case "graphs" -> client.graphs();
      case "backup" -> client.backup(true);
      case "backup_job" -> client.backupJob(Long.parseLong(step.text("key")));
      case "drop_graph" -> {
        client.dropGraph(step.text("key"));
        yield null;
      }
      case "drop_namespace" -> {
        client.dropNamespace(step.text("key"));
        yield null;
      }
      case "has_namespace" -> client.namespaces().contains(step.text("key"));
      case "info" -> client.collection(step.text("collection")).info().path("type");
      case "token_for" ->
          client.sql(step.text("query"), tokenFor(step)).rows().get(0).iterator().next();
      case "colocate" -> {
        client.colocate();
        yield null;
      }
      case "collections" -> client.collections();
      case "get" -> scope.get(step.text("ref"));
      case "put" -> scope.put(step.text("ref"), step.value("document"), conditions(step));
      case "patch" -> scope.patch(step.text("ref"), step.value("changes"), conditions(step));
      case "delete" -> scope.delete(step.text("ref"), conditions(step));
      case "batch_get" -> scope.batchGet(step.texts("refs"));
      case "batch_delete" -> scope.batchDelete(step.texts("refs"));
      case "query" -> cursor(step, scope).list();
      case "send" -> {
        cursor(step, scope);
        yield null;
      }
      case "read_twice" -> {
        Cursor<JsonNode> cursor = cursor(step, scope);
        cursor.first();
        yield cursor.list();
      }
      case "first" -> cursor(step, scope).first();
      case "pages" -> {
        List<Integer> sizes = new ArrayList<>();
        Cursor<JsonNode> cursor = cursor(step, scope);
        for (var page = cursor.page(); !page.isEmpty(); page = cursor.page()) {
          sizes.add(page.size());
          LockSupport.parkNanos(step.node("pause_ms").asLong() * 1_000_000);
        }
        yield sizes;
      }
      case "take" -> {
        try (var rows = cursor(step, scope).stream()) {
          yield rows.limit(step.node("count").asInt()).toList();
        }
      }
      case "stats" -> {
        Cursor<JsonNode> cursor = cursor(step, scope);
        cursor.list();
        Map<String, Object> out = new HashMap<>(Map.of("warnings", cursor.warnings()));
        cursor.stats().properties().forEach(each -> out.put(each.getKey(), each.getValue()));
        yield out;
      }
      case "sql" -> {
        var params = new ArrayList<Object>();
        step.node("arguments").forEach(params::add);
        var result = scope.sql(step.text("query"), params.toArray());
        yield Map.of(
            "columns", result.columns(),
            "rows",
                result.rows().stream()
                    .map(
                        row -> result.columns().stream().map(each -> row.get(each.name())).toList())
                    .toList(),
            "row_count", result.rowCount(),
            "command_tag", result.commandTag());
      }
      case "explain" -> scope.explain(step.text("query"), step.map("params"));
      case "graph_traverse" ->
          scope.graphTraverse(step.text("start"), step.node("max_depth").asInt(), graph(step));
      case "shortest_path" ->
          scope.shortestPaths(
              step.text("start"),
              step.text("target"),
              step.text("weight"),
              step.node("k").asInt(1),
              graph(step));
      case "vector_search" ->
          scope.vectorSearch(
              step.doubles("embedding"), step.node("k").asInt(), options(step, "filter"));
      case "search" -> scope.search(step.text("query"), options(step, "filter"));
      case "search_page" ->
          scope.searchPage(
              step.text("query"), options(step, "fields", "fuzzy", "offset", "limit", "facets"));
      case "hybrid_search" ->
          scope.hybridSearch(step.text("query"), step.doubles("embedding"), step.node("k").asInt());
      case "ts_put" ->
          scope.tsPut(
              step.text("collection"),
              step.map("tags"),
              step.node("times").valueStream().mapToLong(JsonNode::asLong).toArray(),
              step.doubles("values"));
      case "ts_query" ->
          scope.tsQuery(step.text("collection"), range(step), options(step, "limit"));
      case "ts_aggregate" ->
          scope.tsAggregate(
              step.text("collection"),
              range(step),
              step.text("every") == null ? null : Duration.parse(step.text("every")),
              step.texts("functions"),
              options(step, "fill"));
      case "begin" -> {
        Map<String, String> options = new java.util.HashMap<>();
        for (String name : new String[] {"isolation", "shard_key"}) {
          if (step.text(name) != null) options.put(name, step.text(name));
        }
        open.put(step.text("key"), client.begin(options));
        yield null;
      }
      case "commit" -> ((Transaction) scope).commit();
      case "rollback" -> ((Transaction) scope).rollback();
      case "repeat" -> {
        for (int i = 0; i < step.node("count").asInt(); i++) {
          for (JsonNode each : step.node("steps")) run(each, scope);
        }
        yield null;
      }
      case "transaction" -> transaction(step.node("steps"), step.text("isolation"));
      case "read_changes" -> {
        JsonNode limit = step.node("limit");
        yield client.readChanges(
            step.text("after"),
            step.text("collection"),
            limit.isMissingNode() ? null : limit.asInt(),
            Duration.ZERO);
      }
      case "follow_changes" -> {
        List<Object> seen = new ArrayList<>();
        for (var change : client.changes(step.text("after"), step.text("collection"))) {
          seen.add(change);
          if (seen.size() == step.node("count").asInt()) break;
        }
        yield seen;
      }
      case "live" -> nextResult(step);
      case "request" -> client.request(step.text("method"), step.text("path"), step.value("json"));
      case "close" -> {
        client.close();
        yield null;
      }
      default -> invoke(step, scope.collection(step.text("collection")));
    };
  }

  private static Object invoke(Step step, ThemisCollection<?> collection) {
    return switch (step.text("do")) {
      case "insert" -> collection.insert(step.value("document"), conditions(step));
      case "batch_put" -> collection.batchPut((List<?>) step.value("documents"), conditions(step));
      case "import" ->
          collection.importLines(step.text("lines"), step.node("on_duplicate").asString("error"));
      case "count" -> collection.count();
      case "create_index" -> collection.createIndex(step.value("spec"));
      case "indexes" -> collection.indexes().findValuesAsString("name");
      case "drop_index" -> {
        collection.dropIndex(step.text("index"));
        yield null;
      }
      case "truncate" -> {
        collection.truncate();
        yield null;
      }
      case "drop" -> {
        collection.drop();
        yield null;
      }
      default -> throw new IllegalArgumentException("unknown step " + step.text("do"));
    };
  }

  /**
   * Runs the steps in a transaction. A step that is marked {@code once} runs outside the
   * transaction, and is skipped when the transaction is retried.
   */
  private int transaction(JsonNode steps, String isolation) {
    AtomicInteger attempts = new AtomicInteger();
    client.transaction(
        isolation == null ? Map.of() : Map.of("isolation", isolation),
        transaction -> {
          int attempt = attempts.incrementAndGet();
          for (JsonNode step : steps) {
            if (!step.path("once").asBoolean()) run(step, transaction);
            else if (attempt == 1) run(step, client);
          }
          return null;
        });
    return attempts.get();
  }

  private static Cursor<JsonNode> cursor(Step step, Scope scope) {
    QueryOptions options = QueryOptions.none();
    for (var each : step.map("options").entrySet()) {
      options = options.with(each.getKey(), each.getValue());
    }
    return scope.query(step.text("query"), step.map("params"), options);
  }

  private static WriteOptions conditions(Step step) {
    WriteOptions options =
        WriteOptions.none()
            .ifMatch(step.text("if_match"))
            .idempotencyKey(step.text("idempotency_key"));
    return step.text("if_none_match") == null ? options : options.ifAbsent();
  }

  /**
   * Returns the step's values for the given option names, omitting the options that the step does
   * not set.
   */
  private static Map<String, ?> options(Step step, String... names) {
    Map<String, Object> given = new HashMap<>();
    for (String name : names) {
      if (!step.node(name).isMissingNode()) given.put(name, step.value(name));
    }
    return given;
  }

  private static SeriesRange range(Step step) {
    SeriesRange range = SeriesRange.all().tags(step.map("tags"));
    if (step.text("from") != null) range = range.from(Instant.parse(step.text("from")));
    return step.text("to") == null ? range : range.to(Instant.parse(step.text("to")));
  }

  private static GraphOptions graph(Step step) {
    JsonNode place = step.node("place");
    GraphOptions options = GraphOptions.none();
    if (place.has("direction")) options = options.direction(place.path("direction").asString());
    if (place.has("edge_type")) options = options.edgeType(place.path("edge_type").asString());
    return options;
  }

  private static void ifGiven(JsonNode options, String name, Consumer<JsonNode> use) {
    if (options.has(name)) use.accept(options.path(name));
  }

  /** The arguments of a step, with references resolved. */
  private record Step(JsonNode source, java.util.function.Function<JsonNode, Object> resolve) {
    JsonNode node(String name) {
      return source.path(name);
    }

    Object value(String name) {
      return source.has(name) ? resolve.apply(source.path(name)) : null;
    }

    String text(String name) {
      Object value = value(name);
      return value == null
          ? null
          : value instanceof JsonNode node ? node.asString() : value.toString();
    }

    List<String> texts(String name) {
      List<String> out = new ArrayList<>();
      for (Object each : (List<?>) value(name)) out.add(((JsonNode) each).asString());
      return out;
    }

    double[] doubles(String name) {
      return source.path(name).valueStream().mapToDouble(JsonNode::asDouble).toArray();
    }

    Map<String, ?> map(String name) {
      Map<String, Object> out = new HashMap<>();
      if (value(name) instanceof Map<?, ?> map)
        map.forEach((key, each) -> out.put((String) key, each));
      return out;
    }
  }
}
