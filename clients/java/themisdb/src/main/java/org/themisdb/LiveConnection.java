package org.themisdb;

import java.net.http.HttpResponse.BodySubscribers;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** All subscriptions of a client to one namespace. They share a stream while there are any. */
final class LiveConnection {
  private static final int PER_REQUEST_MAX = 500;
  private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(60);

  /** The server sends a line at least every 10 seconds. */
  private static final long SILENCE_MS_MAX = 20_000;

  private record Subscription(ObjectNode request, LiveQuery<?> results) {}

  private final Session session;
  private final Map<String, Subscription> subscriptions = new HashMap<>();
  private final Map<String, Long> lostSince = new HashMap<>();
  private Stream current;
  private long lastId;

  LiveConnection(Session session) {
    this.session = session;
  }

  synchronized <T> LiveQuery<T> subscribe(String query, Object params, Class<T> type) {
    String id = Long.toString(++lastId);
    ObjectNode request = Json.object().put("id", id).put("query", query);
    Function<JsonNode, T> read;
    if (params instanceof List<?> values) {
      SqlParameters.addTo(request.put("language", "sql"), values);
      read = new SqlRowReader<>(type)::read;
    } else {
      request.put("language", "aql").set("params", Json.tree(params));
      read = row -> Json.read(row, type);
    }
    Json.checkText(query, "");
    LiveQuery<T> results = new LiveQuery<>(read, () -> end(id, null));
    subscriptions.put(id, new Subscription(request, results));
    if (current == null) replaceStream(0);
    else announce(id);
    return results;
  }

  synchronized void close() {
    List.copyOf(subscriptions.keySet()).forEach(id -> end(id, null));
  }

  private synchronized void end(String id, RuntimeException error) {
    Subscription subscription = subscriptions.remove(id);
    if (subscription == null) return;
    lostSince.remove(id);
    subscription.results().end(error);
    if (subscriptions.isEmpty()) replaceStream(0);
    else announce(id);
  }

  private void announce(String id) {
    current.unsent.add(id);
    current.flush();
  }

  private void replaceStream(long delayMs) {
    if (current != null) current.lines.thenAcceptAsync(Flow.Subscription::cancel, Threads::start);
    current = subscriptions.isEmpty() ? null : new Stream();
    if (current != null) after(delayMs, current::open);
  }

  private synchronized void restart(Stream stream, RuntimeException cause) {
    if (stream != current) return;
    // The next attempt renews an expired credential, or fails before its stream opens.
    boolean isTransient =
        cause instanceof ThemisException error
            && (error.isRetryable()
                || (stream.id != null
                    && error.is(
                        ErrorCode.UNAUTHENTICATED,
                        ErrorCode.CURSOR_NOT_FOUND,
                        ErrorCode.CURSOR_LOST)));
    long now = System.nanoTime();
    for (String id : List.copyOf(subscriptions.keySet())) {
      lostSince.putIfAbsent(id, now);
      if (!isTransient || now - lostSince.get(id) >= RETRY_NANOS) end(id, cause);
    }
    replaceStream(ThreadLocalRandom.current().nextLong(1000));
  }

  private synchronized void handle(Stream stream, JsonNode event) {
    if (stream != current) return;
    String id = event.path("id").asString();
    if (event.has("stream")) {
      stream.id = event.path("stream").asString();
      stream.flush();
    } else if (event.has("problem")) {
      JsonNode problem = event.path("problem");
      var error =
          ThemisException.of(problem.path("error"), problem.path("status").asInt(), problem);
      // Another node may still reach the data.
      boolean isTransient = error.isRetryable() && error.kind() != ErrorKind.EXHAUSTED;
      if (id.isEmpty() || isTransient) restart(stream, error);
      else end(id, error);
    } else if (subscriptions.containsKey(id)) {
      lostSince.remove(id);
      subscriptions.get(id).request().set("after", event.path("token"));
      subscriptions.get(id).results().update(event.path("parts"));
    }
  }

  private synchronized List<String> takeUnsent(Stream stream) {
    List<String> ids =
        stream.unsent.stream().limit(stream == current ? PER_REQUEST_MAX : 0).toList();
    ids.forEach(stream.unsent::remove);
    stream.isSending = !ids.isEmpty();
    return ids;
  }

  private synchronized Call changeOf(Stream stream, List<String> ids) {
    ObjectNode body = Json.object();
    var added = body.putArray("subscribe");
    var removed = body.putArray("unsubscribe");
    for (String id : ids) {
      if (subscriptions.containsKey(id)) added.add(subscriptions.get(id).request());
      else removed.add(id);
    }
    return Call.read("POST", "/live/" + stream.id).json(body);
  }

  private static void after(long delayMs, Runnable work) {
    CompletableFuture.delayedExecutor(delayMs, TimeUnit.MILLISECONDS, Threads::start).execute(work);
  }

  /** One attempt to keep a stream open. */
  private final class Stream implements Flow.Subscriber<String> {
    /** The subscriptions that were added or removed, and of which the server does not know yet. */
    final Set<String> unsent = new HashSet<>(subscriptions.keySet());

    final CompletableFuture<Flow.Subscription> lines = new CompletableFuture<>();
    String id;
    boolean isSending;
    private volatile boolean isSilent;

    void open() {
      Call call = Call.read("POST", "/live").json(Json.object());
      call.onStream = body -> body.subscribe(BodySubscribers.fromLineSubscriber(this));
      try {
        session.call(call);
        watch();
      } catch (RuntimeException error) {
        restart(this, error);
      }
    }

    private void watch() {
      if (isSilent) onComplete();
      else after(SILENCE_MS_MAX, this::watch);
      isSilent = true;
    }

    void flush() {
      if (id == null || isSending) return;
      isSending = true;
      Threads.start(() -> {
        for (var ids = takeUnsent(this); !ids.isEmpty(); ids = takeUnsent(this)) send(ids);
      });
    }

    private void send(List<String> ids) {
      try {
        session.call(changeOf(this, ids));
      } catch (RuntimeException cause) {
        boolean isRefused =
            cause instanceof ThemisException error
                && (error.kind() == ErrorKind.INVALID
                    || error.is(ErrorCode.BODY_TOO_LARGE, ErrorCode.LIMIT_EXCEEDED));
        if (!isRefused) restart(this, cause);
        else if (ids.size() == 1) end(ids.get(0), cause);
        else ids.forEach(each -> send(List.of(each)));
      }
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      if (lines.complete(subscription)) subscription.request(Long.MAX_VALUE);
      else subscription.cancel();
    }

    @Override
    public void onNext(String line) {
      isSilent = false;
      try {
        if (line.startsWith("data: ")) handle(this, Json.parse(line.substring(6)));
      } catch (JacksonException error) {
        onComplete();
      }
    }

    @Override
    public void onError(Throwable error) {
      onComplete();
    }

    @Override
    public void onComplete() {
      restart(
          this,
          new ThemisException(ErrorCode.CONNECTION_FAILED, "the stream of live queries has ended"));
    }
  }
}
