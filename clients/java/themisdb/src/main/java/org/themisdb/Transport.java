package org.themisdb;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;

/** Frames where the server takes them, and HTTP for all else. */
final class Transport {
  /** Programs that ask less than this are not worth a second connection. */
  private static final int REQUESTS_BEFORE_FRAMES = 8;

  /** After this time a host that takes no connection is given up for the next node. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);

  /** One attempt of a call. Names of headers are in lower case; {@code body} may be null. */
  record Request(
      String origin, String method, String path, Map<String, String> headers, String body) {}

  record Answer(int status, Map<String, String> headers, String body) {}

  private final Protocol protocol;
  private final HttpClient http;
  private final Map<String, FrameConnection> connections = new HashMap<>();
  private long requests;
  private boolean isClosed;

  Transport(Protocol protocol, SSLContext tls) {
    this.protocol = protocol;
    HttpClient.Builder builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1);
    if (tls != null) builder.sslContext(tls);
    this.http = builder.connectTimeout(CONNECT_TIMEOUT).build();
  }

  Answer send(Request request, Deadline deadline) {
    try {
      FrameConnection connection = connectionFor(request);
      if (connection == null) return byHttp(request, deadline);
      if (protocol == Protocol.FRAMES) deadline.await(connection.opening.copy());
      Future<Answer> answer = connection.send(request);
      return answer == null ? byHttp(request, deadline) : deadline.await(answer);
    } catch (IllegalArgumentException error) {
      throw new ThemisException(
          ErrorCode.INVALID_FIELD, "the request cannot be sent: " + error.getMessage());
    } catch (ExecutionException error) {
      if (error.getCause() instanceof ThemisException typed) throw typed;
      throw connectionFailed(request.origin(), error.getCause());
    }
  }

  synchronized void close() {
    isClosed = true;
    connections.values().forEach(FrameConnection::close);
  }

  private synchronized FrameConnection connectionFor(Request request) {
    boolean isEarly = protocol == Protocol.AUTO && ++requests <= REQUESTS_BEFORE_FRAMES;
    if (protocol == Protocol.HTTP || isEarly || isClosed) return null;
    FrameConnection connection = connections.get(request.origin());
    if (connection == null || connection.mayBeReplaced()) {
      // Every later request has these too, with the same value or its own.
      Map<String, String> lasting = new HashMap<>(request.headers());
      lasting.keySet().retainAll(List.of("authorization", "x-themis-namespace"));
      connection = new FrameConnection(URI.create(request.origin()), http.sslContext(), lasting);
      connections.put(request.origin(), connection);
    }
    return connection;
  }

  private Answer byHttp(Request request, Deadline deadline) throws ExecutionException {
    HttpRequest.Builder sent = HttpRequest.newBuilder(URI.create(request.origin() + request.path()));
    sent.method(
        request.method(),
        request.body() == null ? BodyPublishers.noBody() : BodyPublishers.ofString(request.body()));
    request.headers().forEach(sent::setHeader);
    HttpResponse<String> response =
        deadline.await(http.sendAsync(sent.build(), BodyHandlers.ofString()));
    Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    response.headers().map().forEach((name, values) -> headers.put(name, values.get(0)));
    return new Answer(response.statusCode(), headers, response.body());
  }

  private static ThemisException connectionFailed(String origin, Throwable cause) {
    if (!(cause instanceof IOException)) throw new IllegalStateException(cause);
    boolean isUnsent =
        cause instanceof ConnectException
            || cause instanceof HttpConnectTimeoutException
            || cause instanceof SSLHandshakeException;
    String reason =
        cause.getMessage() == null ? cause.getClass().getSimpleName() : cause.getMessage();
    ObjectNode details =
        Json.object().put("origin", origin).put("reason", reason).put("sent", !isUnsent);
    boolean isDistrust = reason.contains("certification path");
    String message =
        isDistrust
            ? "the certificate of " + origin + " is not trusted: give its authority by certs()"
            : "no answer from " + origin + " (" + reason + "); is the server running there?";
    if (!isDistrust && (!isUnsent || cause instanceof SSLException)) message += schemeAdvice(origin);
    return new ThemisException(ErrorCode.CONNECTION_FAILED, message, details);
  }

  /** For a port that takes connections and gives no answer, as when only one side speaks TLS. */
  private static String schemeAdvice(String origin) {
    return origin.startsWith("https:")
        ? " If it runs without TLS, use " + origin.replaceFirst("https:", "http:")
        : " If it runs with TLS, use " + origin.replaceFirst("http:", "https:");
  }
}
