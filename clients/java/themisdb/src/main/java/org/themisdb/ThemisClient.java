package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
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

/** A client for one database. Share one between all threads, and close it at the end. */
public final class ThemisClient extends Scope implements AutoCloseable {

  /** Options of a client. */
  public static final class Builder implements Cloneable {
    List<String> endpoints = List.of("http://127.0.0.1:8080");
    private String namespace = "default";
    Duration timeout = Duration.ofSeconds(30);
    int attemptsMax = 5;
    boolean readsOwnWrites;
    boolean spreadsReads;
    String consistency;
    Supplier<String> token;
    Supplier<String> renewToken;
    Protocol protocol = Protocol.AUTO;
    Tracing tracing;
    OrderSigner signer;
    SSLContext sslContext;
    Map<String, String> headers = new HashMap<>();

    private Builder() {}

    /**
     * The address of a node, or of several of one cluster. One is used until it fails, then the next;
     * writes go to the leader.
     */
    public Builder endpoints(String... addresses) {
      endpoints = List.of(addresses);
      return this;
    }

    /** Default {@code default}. */
    public Builder namespace(String name) {
      namespace = name;
      return this;
    }

    /** The deadline of a whole call, retries included. Default 30 seconds. */
    public Builder timeout(Duration value) {
      timeout = value;
      return this;
    }

    /** How often a call is sent at most. Default 5. */
    public Builder attemptsMax(int count) {
      attemptsMax = count;
      return this;
    }

    /** Reads at any node see what this client wrote or read before. */
    public Builder session() {
      readsOwnWrites = true;
      return this;
    }

    /** Read from all nodes in turn. */
    public Builder spreadReads() {
      spreadsReads = true;
      return this;
    }

    /** How fresh reads have to be: strong (default), bounded, bounded=milliseconds, eventual. */
    public Builder consistency(String value) {
      consistency = value;
      return this;
    }

    /** Gives an API key, or the token of a login, for each request. */
    public Builder token(Supplier<String> source) {
      token = source;
      return this;
    }

    /**
     * Called when the server refuses the token. The call is sent again with the new one, which holds
     * from then on.
     */
    public Builder renewToken(Supplier<String> source) {
      renewToken = source;
      return this;
    }

    /** A name and a password, instead of a token. */
    public Builder login(String user, String password) {
      byte[] both = (user + ":" + password).getBytes(StandardCharsets.UTF_8);
      return header("authorization", "Basic " + Base64.getEncoder().encodeToString(both));
    }

    /**
     * A folder that {@code themis secure} made: the authority of the nodes and, if it has one, the
     * certificate by which the client logs in.
     */
    public Builder certs(Path folder) {
      return sslContext(Certificates.in(folder));
    }

    /** For certificates that are kept in another way than {@link #certs} has them. */
    public Builder sslContext(SSLContext context) {
      sslContext = context;
      return this;
    }

    /** A folder with the certificate and the key that sign the changes of a secured cluster. */
    public Builder operator(Path folder) {
      signer = new OrderSigner(folder);
      return this;
    }

    /** How requests travel. Default {@link Protocol#AUTO}. */
    public Builder protocol(Protocol value) {
      protocol = value;
      return this;
    }

    /** Each call becomes a span of OpenTelemetry. Default: none does. */
    public Builder tracing(Tracing value) {
      tracing = value;
      return this;
    }

    /** Sent with every request. */
    public Builder header(String name, String value) {
      headers.put(name.toLowerCase(Locale.ROOT), value);
      return this;
    }

    /** Opens no connection yet. */
    public ThemisClient build() {
      return new ThemisClient(new Session(new Caller(copy()), namespace, null));
    }

    /** Later changes of a builder, such as another login, must not reach the clients it made. */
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

  public static Builder builder() {
    return new Builder();
  }

  /** A client with the usual options for a node such as {@code http://127.0.0.1:8080}. */
  public static ThemisClient connect(String... endpoints) {
    return builder().endpoints(endpoints).build();
  }

  /** A client for another namespace that shares the connections of this one. */
  public ThemisClient namespace(String name) {
    return new ThemisClient(new Session(session.caller(), name, null));
  }

  /**
   * Runs calls on a thread of their own, as in {@code client.async(c -> c.get("users/ada"))}. On Java
   * 21 and newer the thread is a virtual one.
   */
  public <R> CompletableFuture<R> async(Function<ThemisClient, R> calls) {
    return Threads.run(() -> calls.apply(this));
  }

  /** Creates a collection; COLLECTION_EXISTS if there is one of that name. */
  public ThemisCollection<ObjectNode> createCollection(String name) {
    return createCollection(Map.of("name", name), false);
  }

  /**
   * Creates a collection from the body of {@code POST /collections}: {@code name}, {@code type}, {@code
   * schema} … With {@code ifNotExists} one that is there is left as it is.
   */
  public ThemisCollection<ObjectNode> createCollection(Object definition, boolean ifNotExists) {
    JsonNode body = Json.tree(definition);
    String path = "/collections" + (ifNotExists ? "?if_not_exists=true" : "");
    Call call = Call.write("POST", path).json(body);
    session.call(ifNotExists ? call.repeatable() : call);
    return collection(body.path("name").asText());
  }

  /** The names of all collections, sorted. */
  public List<String> collections() {
    JsonNode answer = session.call(Call.read("GET", "/collections")).path("collections");
    return StreamSupport.stream(answer.spliterator(), false)
        .map(each -> each.path("name").asText())
        .sorted()
        .toList();
  }

  /** Opens a transaction with serializable isolation. */
  public Transaction begin() {
    return begin(Map.of());
  }

  /** Opens a transaction. {@code options} is the body of the route: {@code isolation} … */
  public Transaction begin(Map<String, ?> options) {
    // A transaction whose id never arrived stays empty, and expires.
    Call call = Call.write("POST", "/transaction/begin").json(Json.tree(options)).repeatable();
    String id = session.call(call).path("id").asText();
    return new Transaction(new Session(session.caller(), session.namespace(), id));
  }

  /**
   * Runs {@code body} in a transaction and commits it. After a conflict, or when the leader is lost, it
   * runs {@code body} again from the start, up to ten times, so {@code body} must have no effects outside
   * the database. Any other exception rolls back and is thrown.
   */
  public <R> R transaction(Function<Transaction, R> body) {
    Map<String, String> options = Map.of();
    for (int attempt = 1; ; attempt++) {
      try (Transaction transaction = begin(options)) {
        try {
          R result = body.apply(transaction);
          transaction.commit();
          return result;
        } catch (ThemisException error) {
          boolean isConflict = error.is(ErrorCode.WRITE_CONFLICT);
          boolean isLost =
              error.is(
                  ErrorCode.TRANSACTION_LOST, ErrorCode.CONNECTION_FAILED, ErrorCode.SHUTTING_DOWN);
          if (!(isConflict || isLost) || attempt >= 10) throw error;
          // After a conflict the server schedules the next attempt, so there is no need to wait here.
          options = isConflict ? Map.of("retry_of", transaction.id()) : Map.of();
          if (isLost) Caller.pause(Duration.ofMillis(ThreadLocalRandom.current().nextInt(1, 1000)));
        }
      }
    }
  }

  /**
   * Follows committed changes. {@code after} is the token to go on from, {@code "now"} begins with the
   * next change, null with the oldest that is kept. {@code collection} may be null for all.
   */
  public ChangeFeed changes(String after, String collection) {
    return new ChangeFeed(this, after, collection);
  }

  /** One page of changes; empty when none came within {@code wait}. Each argument but it may be null. */
  public Changes readChanges(String after, String collection, Integer limit, Duration wait) {
    StringBuilder path = new StringBuilder("/changefeed?wait_ms=").append(wait.toMillis());
    if (after != null) path.append("&after=").append(Paths.encode(after));
    if (collection != null) path.append("&collection=").append(Paths.encode(collection));
    if (limit != null) path.append("&limit=").append(limit);
    Call call = Call.read("GET", path.toString()).timeout(wait.plusSeconds(10));
    return Json.read(session.call(call), Changes.class);
  }

  /**
   * Calls any route of the HTTP API. {@code path} includes the query string, {@code json} may be null.
   * Only GET requests are sent again when the connection breaks.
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

  /** Closes the connections for frames. Calls after this fail with BAD_REQUEST. */
  @Override
  public void close() {
    session.caller().close();
  }
}
