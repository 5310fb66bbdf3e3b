package org.themisdb;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.StreamSupport;
import javax.net.ssl.SSLContext;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * A thread-safe ThemisDB client. Share one instance across the application, and close it at
 * shutdown. Every operation reports failures as a {@link ThemisException}.
 *
 * <pre>{@code
 * try (ThemisClient client = ThemisClient.connect("http://127.0.0.1:8080")) {
 *   client.createCollection("users").put("ada", Map.of("name", "Ada"));
 * }
 * }</pre>
 */
public final class ThemisClient extends Scope implements AutoCloseable {

  /** Configures and creates a client. */
  public static final class Builder implements Cloneable {
    List<String> endpoints = List.of("http://127.0.0.1:8080");
    private String namespace = "default";
    Duration timeout = Duration.ofSeconds(30);
    int attemptsMax = 5;
    boolean readsOwnWrites;
    boolean spreadsReads = true;
    String consistency;
    Supplier<String> token;
    Supplier<String> renewToken;
    Protocol protocol = Protocol.AUTO;
    Tracing tracing;
    RequestSigner signer;
    SSLContext sslContext;
    Map<String, String> headers = new HashMap<>();

    private Builder() {}

    /**
     * Sets the addresses of one or more nodes of a cluster. The client uses one node until it
     * fails, then fails over to the next. Writes go to the leader.
     */
    public Builder endpoints(String... addresses) {
      endpoints = List.of(addresses);
      return this;
    }

    /** The namespace to use. Defaults to {@code default}. */
    public Builder namespace(String name) {
      namespace = name;
      return this;
    }

    /** The timeout of a call, including retries. Defaults to 30 seconds. */
    public Builder timeout(Duration value) {
      timeout = value;
      return this;
    }

    /** The maximum number of attempts for a call, including the first. Defaults to 5. */
    public Builder attemptsMax(int count) {
      attemptsMax = count;
      return this;
    }

    /**
     * Enables session consistency: reads on any node see this client's earlier writes and reads.
     */
    public Builder session() {
      readsOwnWrites = true;
      return this;
    }

    /**
     * Sets whether reads are distributed round-robin over all nodes if the database has one shard.
     * Defaults to true.
     */
    public Builder spreadReads(boolean isOn) {
      spreadsReads = isOn;
      return this;
    }

    /**
     * Sets the read consistency level: {@code strong} (default), {@code bounded}, {@code
     * bounded=<milliseconds>} or {@code eventual}.
     */
    public Builder consistency(String value) {
      consistency = value;
      return this;
    }

    /**
     * Sets a function that supplies an API key or access token. The function is called for every
     * request.
     */
    public Builder token(Supplier<String> source) {
      token = source;
      return this;
    }

    /**
     * A function that returns a new access token when the server rejects the current one. The call
     * is retried with the new token, which is also used for later calls.
     */
    public Builder renewToken(Supplier<String> source) {
      renewToken = source;
      return this;
    }

    /** Authenticates with a username and password instead of an access token. */
    public Builder login(String user, String password) {
      byte[] both = (user + ":" + password).getBytes(StandardCharsets.UTF_8);
      return header("authorization", "Basic " + Base64.getEncoder().encodeToString(both));
    }

    /**
     * Loads a certificate folder created by {@code themisdb secure}. It contains the cluster's CA
     * certificate and optionally a client certificate for mutual TLS.
     */
    public Builder certs(Path folder) {
      return sslContext(Certificates.in(folder));
    }

    /** Sets a custom TLS context, as an alternative to {@link #certs}. */
    public Builder sslContext(SSLContext context) {
      sslContext = context;
      return this;
    }

    /**
     * Loads the operator's certificate and key, which sign administrative requests to a secured
     * cluster. Fails with CONFIG_INVALID unless the folder has {@code client.crt} and a P-256
     * {@code client.key}.
     */
    public Builder operator(Path folder) {
      signer = new RequestSigner(folder);
      return this;
    }

    /**
     * Sets the wire protocol. By default, the client switches from HTTP to frames after a few
     * calls.
     */
    public Builder protocol(Protocol value) {
      protocol = value;
      return this;
    }

    /** Records an OpenTelemetry span for each call. Off by default. */
    public Builder tracing(Tracing value) {
      tracing = value;
      return this;
    }

    /** Adds a custom header, which is sent with every request. */
    public Builder header(String name, String value) {
      headers.put(name.toLowerCase(Locale.ROOT), value);
      return this;
    }

    /** Creates the client. Connections are opened on first use. */
    public ThemisClient build() {
      return new ThemisClient(new Session(new Caller(copy()), namespace));
    }

    /** Copies the options, so that later changes to the builder do not affect existing clients. */
    private Builder copy() {
      try {
        Builder copy = (Builder) clone();
        copy.headers = Map.copyOf(headers);
        return copy;
      } catch (CloneNotSupportedException error) {
        throw new AssertionError(error);
      }
    }
  }

  private ThemisClient(Session session) {
    super(session);
  }

  /** Returns a builder for a client with custom options. */
  public static Builder builder() {
    return new Builder();
  }

  /**
   * Creates a client with default options, for an address such as {@code http://127.0.0.1:8080}.
   * Fails with INVALID_FIELD if the address is malformed.
   */
  public static ThemisClient connect(String... endpoints) {
    return builder().endpoints(endpoints).build();
  }

  /**
   * Returns a client for another namespace. Both clients share their connections.
   *
   * @param name The namespace.
   */
  public ThemisClient namespace(String name) {
    return new ThemisClient(new Session(session.caller(), name));
  }

  /**
   * Runs {@code calls} on a separate thread, as in {@code client.async(c -> c.get("users/ada"))}.
   * Uses a virtual thread. Cancelling the future cancels the call in flight.
   */
  public <R> CompletableFuture<R> async(Function<ThemisClient, R> calls) {
    return Threads.run(() -> calls.apply(this));
  }

  /**
   * Creates a collection and returns a handle for it.
   *
   * @param name The collection name.
   * @throws ThemisException COLLECTION_EXISTS if the name is taken.
   */
  public ThemisCollection<ObjectNode> createCollection(String name) {
    return createCollection(Map.of("name", name), false);
  }

  /**
   * Creates a collection and returns a handle for it.
   *
   * @param definition The collection definition, as in {@code POST /collections}: {@code name},
   *     {@code type}, {@code schema} and so on.
   * @param ifNotExists Leaves an existing collection unchanged instead of failing.
   * @throws ThemisException COLLECTION_EXISTS if the name is taken and the call does not allow an
   *     existing collection.
   */
  public ThemisCollection<ObjectNode> createCollection(Object definition, boolean ifNotExists) {
    JsonNode body = Json.tree(definition);
    String path = "/collections" + (ifNotExists ? "?if_not_exists=true" : "");
    Call call = Call.write("POST", path).json(body);
    session.call(ifNotExists ? call.repeatable() : call);
    return collection(body.path("name").asString());
  }

  /**
   * Keeps all data of the namespace on one shard. Existing collections move there.
   *
   * @throws ThemisException MOVE_REFUSED if a collection has a shard key.
   */
  public void colocate() {
    Call call = Call.write("PUT", "/namespaces/" + Paths.encode(session.namespace()));
    session.call(call.json(Json.object().put("colocated", true)).repeatable());
  }

  /**
   * Returns a signed token with which a browser acts as one of the application's users for 15
   * minutes.
   *
   * @param role The SQL role whose privileges and policies apply.
   * @param claims The values that policies read from {@code request.jwt.claims}. {@code sub} is
   *     required, and is the ID of the user.
   * @throws ThemisException PERMISSION_DENIED if the caller may not make the token, or the role has
   *     rights that a browser must not have.
   */
  public String tokenFor(String role, Map<String, ?> claims) {
    return tokenOf(sql("SELECT themis_token($1, $2) AS token", role, claims));
  }

  /** Like {@link #tokenFor(String, Map)}, for a token that lasts from a second to a day. */
  public String tokenFor(String role, Map<String, ?> claims, Duration life) {
    String query = "SELECT themis_token($1, $2, $3::int) AS token";
    return tokenOf(sql(query, role, claims, life.toSeconds()));
  }

  /**
   * Like {@link #tokenFor(String, Map, Duration)}, for a token that allows only the given queries.
   *
   * @param queries Each has the key {@code query}, and optionally {@code params} and {@code free}.
   */
  public String tokenFor(
      String role, Map<String, ?> claims, Duration life, List<? extends Map<String, ?>> queries) {
    String query = "SELECT themis_token($1, $2, $3::int, $4) AS token";
    return tokenOf(sql(query, role, claims, life.toSeconds(), queries));
  }

  private static String tokenOf(SqlResult result) {
    JsonNode token = result.rows().get(0).path("token");
    if (token.isString()) return token.asString();
    throw new ThemisException(ErrorCode.INVALID_FIELD, "no argument of tokenFor can be null");
  }

  /** Returns the sorted names of all namespaces that have collections. */
  public List<String> namespaces() {
    return List.of(
        Json.read(request("GET", "/namespaces", null).path("namespaces"), String[].class));
  }

  /** Drops a namespace with all its collections, graphs and analyzers. */
  public void dropNamespace(String name) {
    namespace(name).request("DELETE", "/namespaces/" + Paths.encode(name), null);
  }

  /** Registers a named text analyzer for use in queries and full-text indexes. */
  public JsonNode createAnalyzer(Object spec) {
    return request("POST", "/analyzers", spec);
  }

  /**
   * Creates a named graph, and any of its collections that do not exist yet.
   *
   * @param spec The definition, as in {@code POST /graphs}: {@code name} and {@code
   *     edgeDefinitions}.
   */
  public JsonNode createGraph(Object spec) {
    return request("POST", "/graphs", spec);
  }

  /** Lists the named graphs in the namespace. */
  public List<JsonNode> graphs() {
    return List.of(Json.read(request("GET", "/graphs", null).path("graphs"), JsonNode[].class));
  }

  /** Drops a graph but keeps its collections. */
  public void dropGraph(String name) {
    request("DELETE", "/graphs/" + Paths.encode(name), null);
  }

  /**
   * Starts a backup of all namespaces to the cluster's {@code backup.target}, and returns its job.
   *
   * @param full Whether to take a full backup even if an incremental one is possible.
   */
  public JsonNode backup(boolean full) {
    return request("POST", "/api/admin/backups", Map.of("full", full));
  }

  /** Returns a backup job, whose {@code state} is {@code running} until it has ended. */
  public JsonNode backupJob(long id) {
    return request("GET", "/api/admin/backups/jobs/" + id, null);
  }

  /** Returns the sorted names of the collections in the namespace. */
  public List<String> collections() {
    JsonNode response = session.call(Call.read("GET", "/collections")).path("collections");
    return StreamSupport.stream(response.spliterator(), false)
        .map(each -> each.path("name").asString())
        .sorted()
        .toList();
  }

  /**
   * Starts a transaction that the caller commits or rolls back. Prefer {@code transaction}, which
   * also retries after conflicts.
   */
  public Transaction begin() {
    return begin(Map.of());
  }

  /**
   * Starts a transaction that the caller commits or rolls back. Prefer {@code transaction}, which
   * also retries after conflicts.
   *
   * @param options The fields of {@code POST /transaction/begin}, such as {@code isolation}.
   */
  public Transaction begin(Map<String, ?> options) {
    JsonNode body = Json.tree(options);
    ShardRoutes routes = session.caller().routes;
    JsonNode shardKey = body.path("shard_key");
    String id = session.begin(body, routes.placementOfValue(shardKey));
    return new Transaction(session.inTransaction(id, routes.placementOfValue(shardKey)));
  }

  /**
   * Runs a function in a transaction and commits it. After a write conflict, a deadlock or the loss
   * of a node, the function is retried from the start, for up to ten attempts. Any other error
   * rolls the transaction back and is passed to the caller.
   *
   * <pre>{@code
   * client.transaction(tx -> {
   *   tx.delete("drafts/a");
   *   return tx.put("posts/a", Map.of("title", "Hello"));
   * });
   * }</pre>
   *
   * @param body The work to do. It may run several times, so it must have no side effects outside
   *     the database.
   * @return The result of {@code body}.
   * @throws ThemisException WRITE_CONFLICT if the last attempt also conflicts.
   * @throws ThemisException UNKNOWN_OUTCOME if the client cannot determine whether the commit
   *     succeeded.
   */
  public <R> R transaction(Function<Transaction, R> body) {
    return transaction(Map.of(), body);
  }

  /**
   * Like {@link #transaction(Function)}, with the options of {@link #begin(Map)}, such as {@code
   * Map.of("shard_key", "acme")}.
   */
  public <R> R transaction(Map<String, ?> options, Function<Transaction, R> body) {
    Map<String, Object> fields = new HashMap<>(options);
    for (int attempt = 1; ; attempt++) {
      boolean isDeferred = attempt == 1 && fields.isEmpty();
      try (Transaction transaction =
          isDeferred ? new Transaction(session.inTransaction(null, null)) : begin(fields)) {
        try {
          R result = body.apply(transaction);
          transaction.commit();
          return result;
        } catch (ThemisException error) {
          boolean isConflict = RetryPolicy.isConflict(error);
          boolean isLost =
              error.is(
                  ErrorCode.TRANSACTION_LOST, ErrorCode.CONNECTION_FAILED, ErrorCode.SHUTTING_DOWN);
          if (!(isConflict || isLost) || attempt >= 10) throw error;
          // No backoff is needed after a conflict, because the server makes the retry wait for its
          // turn.
          String id = transaction.session.transaction().id;
          if (isConflict && id != null) fields.put("retry_of", id);
          else fields.remove("retry_of");
          if (isLost) Caller.pause(Duration.ofMillis(ThreadLocalRandom.current().nextInt(1, 1000)));
        }
      }
    }
  }

  /**
   * Follows the change feed indefinitely, reconnecting after server restarts.
   *
   * <pre>{@code
   * for (Change change : client.changes("now", "users")) System.out.println(change.operation());
   * }</pre>
   *
   * @param after The resume token to continue from, or {@code "now"} for new changes only. With
   *     null, starts at the oldest retained change.
   * @param collection The collection to follow, or null for all collections.
   * @throws ThemisException CHANGES_TRIMMED during iteration, if the changes after the resume token
   *     are no longer retained.
   */
  public ChangeFeed changes(String after, String collection) {
    return new ChangeFeed(this, after, collection);
  }

  /**
   * Subscribes to a read-only AQL query. It yields the result, and a new one whenever a commit
   * changes it. Close it to end the subscription.
   *
   * @param query The query.
   * @param params The bind parameters.
   * @param type The class to which each row is converted.
   * @throws ThemisException INVALID_LIVE_QUERY, or any error of the query, during iteration.
   */
  public <T> LiveQuery<T> live(String query, Map<String, ?> params, Class<T> type) {
    return liveConnection().subscribe(query, params, type);
  }

  /**
   * Subscribes to a read-only SQL query. It yields the result, and a new one whenever a commit
   * changes it. Close it to end the subscription.
   *
   * @param query The query.
   * @param params The values of $1, $2 and so on.
   * @param type The class to which each row is converted.
   * @throws ThemisException INVALID_LIVE_QUERY, or any error of the query, during iteration.
   */
  public <T> LiveQuery<T> live(String query, List<?> params, Class<T> type) {
    return liveConnection().subscribe(query, params, type);
  }

  private LiveConnection liveConnection() {
    return session
        .caller()
        .live
        .computeIfAbsent(session.namespace(), name -> new LiveConnection(session));
  }

  /**
   * Reads one page of the change feed.
   *
   * @param after The resume token to continue from, or {@code "now"} for new changes only. With
   *     null, starts at the oldest retained change.
   * @param collection The collection to read, or null for all collections.
   * @param limit The maximum number of changes, or null for the server's default.
   * @param wait How long to wait for a change.
   * @return The changes, which may be empty, and the next resume token.
   * @throws ThemisException CHANGES_TRIMMED if the changes after the resume token are no longer
   *     retained.
   */
  public Changes readChanges(String after, String collection, Integer limit, Duration wait) {
    return readChanges(after, collection, limit, wait, false);
  }

  Changes readChanges(
      String after, String collection, Integer limit, Duration wait, boolean previous) {
    StringBuilder path = new StringBuilder("/changefeed?wait_ms=").append(wait.toMillis());
    if (after != null) path.append("&after=").append(Paths.encode(after));
    if (collection != null) path.append("&collection=").append(Paths.encode(collection));
    if (previous) path.append("&previous=true");
    if (limit != null) path.append("&limit=").append(limit);
    Call call = Call.read("GET", path.toString()).timeout(wait.plusSeconds(10));
    return Json.read(session.call(call), Changes.class);
  }

  /**
   * Calls any endpoint of the HTTP API. Only GET requests are retried after a connection failure.
   *
   * @param method The HTTP method.
   * @param path The path, including the query string.
   * @param json The JSON request body, or null.
   * @return The parsed response body.
   * @throws ThemisException INVALID_FIELD if the path does not start with a slash or contains
   *     control characters.
   */
  public JsonNode request(String method, String path, Object json) {
    if (!path.matches("/\\P{Cc}*")) {
      throw new ThemisException(
          ErrorCode.INVALID_FIELD,
          "the path \"" + path + "\" must begin with a slash and have no control characters");
    }
    Call call = method.equals("GET") ? Call.read(method, path) : Call.write(method, path);
    return session.call(json == null ? call : call.json(Json.tree(json)));
  }

  /** Closes the client's connections. Later calls fail with BAD_REQUEST. */
  @Override
  public void close() {
    session.caller().close();
  }
}
