package org.themisdb;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;
import tools.jackson.databind.node.ObjectNode;

/** Executes calls: picks a node, enforces the deadline, and retries when that is safe. */
final class Caller {
  private static final Duration MAP_TIMEOUT = Duration.ofSeconds(2);
  private static final Duration TIMED_KEY = Duration.ofMinutes(15);
  private static final Pattern COMMIT_TOKEN = Pattern.compile("[0-9a-f]{16}");
  private static final Duration ABANDON_TIMEOUT = Duration.ofSeconds(10);

  /** How long {@link #close} waits for the server to learn of abandoned calls. */
  private static final long CLOSE_WAIT_MS = 1000;

  private static final String CURSORS = "/cursor/";

  /**
   * The maximum number of times that one call is signed. Each signature is accepted only once. If a
   * leader accepts a request and then steps down, it forwards the request to the new leader, which
   * rejects it as a replay. The client must then sign the request again.
   */
  private static final int SIGNATURES_MAX = 4;

  final ShardRoutes routes = new ShardRoutes();

  /** The live queries of each namespace. */
  final Map<String, LiveConnection> live = new ConcurrentHashMap<>();

  private final ThemisClient.Builder options;
  private final Endpoints endpoints;
  private final RetryPolicy retry;
  private final Transport transport;
  private final Object renewing = new Object();
  private final Set<CompletableFuture<?>> abandoning = ConcurrentHashMap.newKeySet();
  private volatile Supplier<String> token;
  private volatile boolean isClosed;

  /**
   * The newest commit token seen in any response. Comparing two commit tokens as strings shows
   * which is newer.
   */
  private String seen = "";

  Caller(ThemisClient.Builder options) {
    this.options = options;
    this.endpoints = new Endpoints(options.endpoints, options.spreadsReads);
    this.retry =
        new RetryPolicy(options.attemptsMax, () -> ThreadLocalRandom.current().nextDouble());
    this.transport = new Transport(options.protocol, options.sslContext);
    this.token = options.token;
  }

  /**
   * Returns the start of a generated idempotency key. A key that names a recent commit token is
   * cheaper for the server, but is valid for only an hour from that token's time.
   */
  synchronized String keyPrefix(Duration timeout) {
    if (!COMMIT_TOKEN.matcher(seen).lookingAt()) return "";
    long ageMs = System.currentTimeMillis() - Long.parseLong(seen.substring(0, 12), 16);
    boolean isShort = (timeout == null ? options.timeout : timeout).compareTo(TIMED_KEY) < 0;
    boolean isRecent = Math.abs(ageMs) < TIMED_KEY.toMillis();
    return isShort && isRecent ? "timed-" + seen.substring(0, 16) + "-" : "";
  }

  /** The default timeout of a call. */
  Duration timeout() {
    return options.timeout;
  }

  void close() {
    live.values().forEach(LiveConnection::close);
    CompletableFuture.allOf(abandoning.toArray(CompletableFuture<?>[]::new))
        .exceptionally(error -> null)
        .completeOnTimeout(null, CLOSE_WAIT_MS, TimeUnit.MILLISECONDS)
        .join();

    isClosed = true;
    transport.close();
  }

  JsonNode call(Call call, Session session) {
    if (call.opens == null) return traced(call, session);
    String id = UUID.randomUUID().toString();
    try {
      return traced(call.header("x-themis-call", id), session);
    } catch (ThemisException error) {
      if (error.is(ErrorCode.REQUEST_CANCELLED, ErrorCode.REQUEST_TIMEOUT)) {
        abandon(
            Call.read("DELETE", "/calls/" + id + "/" + call.opens),
            new Session(this, session.namespace()));
      }
      throw error;
    }
  }

  /**
   * Runs in the background. Failures are ignored, because the server expires idle cursors and
   * transactions anyway.
   */
  private void abandon(Call call, Session session) {
    CompletableFuture<?> done = Threads.run(() -> attempts(call.timeout(ABANDON_TIMEOUT), session));
    abandoning.add(done);
    done.whenComplete((response, error) -> abandoning.remove(done));
  }

  private JsonNode traced(Call call, Session session) {

    if (options.tracing == null) return attempts(call, session);
    return options.tracing.around(call, session.namespace(), () -> attempts(call, session));
  }

  private JsonNode attempts(Call call, Session session) {
    Deadline deadline = Deadline.after(call.timeout == null ? options.timeout : call.timeout);
    String own = session.home() == null ? call.placement : session.home();
    String placement = routes.placementIn(session.namespace(), own);
    if (placement != null && endpoints.areSeveral()) refreshRoutes(session, deadline);
    String heldId =
        call.path.startsWith(CURSORS)
            ? call.path.substring(CURSORS.length())
            : session.transactionHeader();
    boolean mayRenew = options.renewToken != null;
    int signatures = 1;
    int attempt = 1;
    ThemisException doubt = null;
    while (true) {
      Supplier<String> used = token;
      try {
        String owner = endpoints.ownerOf(heldId);
        String preferred = owner == null ? routes.leaderOf(placement, call.prefersLeader()) : owner;
        String origin = endpoints.pick(call.prefersLeader(), preferred, routes.isSharded());
        JsonNode response = once(origin, call, session, deadline);
        retry.succeeded();
        return response;
      } catch (ThemisException error) {
        if (mayRenew && error.is(ErrorCode.UNAUTHENTICATED)) {
          mayRenew = false;
          renew(used);
          continue;
        }
        boolean maySign = options.signer != null && call.signFor == null;
        if (maySign && error.is(ErrorCode.SIGNATURE_REQUIRED)) {
          call.signFor = error.details().path("cluster").asString();
          continue;
        }
        boolean isReplayed = call.signFor != null && error.is(ErrorCode.REQUEST_REPLAYED);
        if (isReplayed && signatures++ < SIGNATURES_MAX) continue;
        if (call.hasMovableKey && !RetryPolicy.wasNeverStarted(error)) {
          call.hasMovableKey = false;
          if (error.is(ErrorCode.IDEMPOTENCY_SHARD_DOWN)) {
            String suffix = "@" + error.details().path("ring_token").asString();
            call.headers.merge("idempotency-key", suffix, String::concat);
            continue;
          }
        }
        Optional<Duration> delay = delayAfter(error, attempt++, call, session);
        if (delay.isEmpty() || delay.get().toNanos() >= deadline.remainingNanos()) {
          // A refused retry must not hide that an earlier attempt may have taken effect.
          throw doubt != null && RetryPolicy.mayRetry(error, false) ? doubt : error;
        }
        if (call.isWrite && session.transaction() == null && RetryPolicy.isInDoubt(error)) {
          doubt = error;
        }
        pause(delay.get());
      }
    }
  }

  /** Renews the access token. Concurrent calls that fail authentication share one renewal. */
  private void renew(Supplier<String> refused) {
    synchronized (renewing) {
      if (token != refused) return;
      String next = options.renewToken.get();
      token = () -> next;
    }
  }

  private void refreshRoutes(Session session, Deadline deadline) {
    String origin = routes.beginRefresh();
    if (origin == null) return;
    String namespace = session.namespace();
    // Wait for the refresh only if there is no shard map yet. An outdated map is good enough,
    // because a node that receives a call for another node's shard forwards it.
    if (routes.hasMap()) {
      Threads.start(() -> fetchMap(origin, namespace, Deadline.after(MAP_TIMEOUT)));
    } else {
      fetchMap(origin, namespace, deadline.share(MAP_TIMEOUT));
    }
  }

  private void fetchMap(String origin, String namespace, Deadline deadline) {
    try {
      Call call = Call.read("GET", "/v1/shard-map");
      routes.keep(once(origin, call, new Session(this, namespace), deadline));
    } catch (ThemisException error) {
      // Ignore the failure. A stale shard map is safe, because any node can forward a request.
    }
  }

  private Optional<Duration> delayAfter(
      ThemisException error, int attempt, Call call, Session session) {
    // After these errors, the application must restart the whole transaction or query.
    boolean isFinal =
        error.is(ErrorCode.TRANSACTION_LOST, ErrorCode.CURSOR_LOST)
            || (session.transaction() != null && error.is(ErrorCode.WRITE_CONFLICT));
    return isFinal ? Optional.empty() : retry.delay(attempt, error, call.isRepeatable);
  }

  private JsonNode once(String origin, Call call, Session session, Deadline deadline) {
    if (isClosed) {
      throw new ThemisException(ErrorCode.BAD_REQUEST, "the client was closed; create a new one");
    }
    if (Thread.currentThread().isInterrupted()) throw interrupted();
    Map<String, String> headers = headers(call, session, deadline);
    long sentNanos = System.nanoTime();
    Transport.Response response;
    try {
      var request = new Transport.Request(origin, call.method, call.path, headers, call.body);
      response = transport.send(request, deadline, call.onStream);
    } catch (ThemisException error) {
      if (!error.is(ErrorCode.REQUEST_CANCELLED)) endpoints.failed(origin);
      throw error;
    }
    endpoints.succeeded(origin);
    long elapsedNanos = System.nanoTime() - sentNanos;
    endpoints.recordRegion(response.headers().get("x-themis-region"), origin, elapsedNanos);
    endpoints.recordOwner(response.headers().get("x-themis-owner"), origin);
    endpoints.recordLeader(response.headers().getOrDefault("x-themis-leader", ""));
    routes.recordVersion(origin, response.headers().get("x-themis-shard-map"));
    routes.recordRule(
        response.headers().get("x-themis-placement"),
        response.headers().getOrDefault("x-themis-shard-key", ""));
    saw(response.headers().getOrDefault("x-themis-commit-token", ""));
    recordTransaction(session.transaction(), call, response);
    JsonNode body = parse(response);
    if (response.status() < 300) {
      routes.recordParameter(
          call.routedQuery, response.headers().get("x-themis-routing-parameter"));
      return body;
    }
    if (response.status() == 503) endpoints.failed(origin);
    JsonNode error = body.path("error");
    if (!error.path("code").isString()) throw unexpectedResponse(response.status());
    throw ThemisException.of(error, response.status(), body);
  }

  private static void recordTransaction(
      TransactionHandle transaction, Call call, Transport.Response response) {
    if (transaction == null || transaction.id != null) return;
    transaction.id = response.headers().get("x-themis-transaction");
    // A write that the commit would miss must not look successful.
    if (transaction.id == null && call.isWrite && response.status() < 300) {
      throw new ThemisException(
          ErrorCode.PROTOCOL_ERROR,
          "the response has no header X-Themis-Transaction; a proxy must pass it on in both"
              + " directions");
    }
  }

  private Map<String, String> headers(Call call, Session session, Deadline deadline) {
    Map<String, String> headers = new HashMap<>(options.headers);
    if (token != null) headers.put("authorization", "Bearer " + token.get());
    headers.put("x-themis-namespace", session.namespace());
    String transaction = session.transactionHeader();
    if (transaction != null) headers.put("x-themis-transaction", transaction);
    if (call.hasMovableKey) headers.put("x-themis-first-attempt", "true");
    // Each shard takes commit timestamps from its own clock. Sending the newest commit token
    // ensures that this write gets a later timestamp than the client's earlier writes to other
    // shards.
    String newest = call.leadsToCommit() && routes.isSharded() ? seen() : "";
    if (!newest.isEmpty()) headers.put("x-themis-commit-token", newest);
    String consistency = call.isWrite && !call.mayOnlyRead ? null : consistency(call);
    if (consistency != null) headers.put("x-themis-consistency", consistency);
    long remainingMs = Math.max(1, deadline.remainingNanos() / 1_000_000);
    headers.put("x-request-timeout", Long.toString(remainingMs));
    headers.putAll(call.headers);
    if (call.signFor != null) headers.putAll(options.signer.headers(call));
    headers.forEach(Caller::checkHeader);
    return headers;
  }

  private static void checkHeader(String name, String value) {
    if (value.chars().allMatch(c -> c >= ' ' && c <= '~')) return;
    throw new ThemisException(
        ErrorCode.INVALID_FIELD,
        "the header " + name + " must contain only printable ASCII characters");
  }

  private synchronized String seen() {
    return seen;
  }

  private synchronized void saw(String token) {
    if (token.compareTo(seen) > 0) seen = token;
  }

  private synchronized String consistency(Call call) {
    if (call.consistency != null) return call.consistency;
    return options.readsOwnWrites && !seen.isEmpty() ? "at-least=" + seen : options.consistency;
  }

  private static JsonNode parse(Transport.Response response) {
    if (response.body().isEmpty()) return MissingNode.getInstance();
    try {
      return Json.parse(response.body());
    } catch (JacksonException error) {
      throw unexpectedResponse(response.status());
    }
  }

  private static ThemisException unexpectedResponse(int status) {
    ObjectNode details = Json.object().put("status", status).put("sent", true);
    String message =
        "the response with status %d did not come from ThemisDB; is there a proxy in between?";
    return new ThemisException(ErrorCode.CONNECTION_FAILED, message.formatted(status), details);
  }

  static void pause(Duration delay) {
    try {
      TimeUnit.NANOSECONDS.sleep(delay.toNanos());
    } catch (InterruptedException error) {
      throw interrupted();
    }
  }

  /** Restores the thread's interrupt flag and returns the matching exception. */
  static ThemisException interrupted() {
    Thread.currentThread().interrupt();
    return new ThemisException(ErrorCode.REQUEST_CANCELLED, "the calling thread was interrupted");
  }
}
