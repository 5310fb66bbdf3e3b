package org.themisdb;

import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpResponse.BodySubscribers;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import tools.jackson.databind.node.ObjectNode;

/** Sends requests over the frame protocol when possible, and otherwise over HTTP. */
final class Transport {
  /**
   * The number of HTTP requests after which the client switches to the frame protocol. Short-lived
   * programs would not benefit from a second connection.
   */
  private static final int REQUESTS_BEFORE_FRAMES = 8;

  /** The time to wait for a connection before failing over to the next node. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(10);

  /** One attempt of a call. Header names are lowercase, and {@code body} may be null. */
  record Request(
      String origin, String method, String path, Map<String, String> headers, String body) {}

  record Response(int status, Map<String, String> headers, String body) {}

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

  Response send(
      Request request, Deadline deadline, Consumer<Flow.Publisher<List<ByteBuffer>>> onStream) {
    try {
      FrameConnection connection = onStream == null ? connectionFor(request) : null;
      if (connection == null) return byHttp(request, deadline, onStream);
      if (protocol == Protocol.FRAMES) deadline.await(connection.opening.copy());
      Future<Response> response = connection.send(request);
      return response == null ? byHttp(request, deadline, null) : deadline.await(response);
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
      // These headers are the same in all of a client's requests, so they are sent only once, when
      // the connection is opened.
      Map<String, String> defaults = new HashMap<>(request.headers());
      defaults.keySet().retainAll(List.of("authorization", "x-themis-namespace"));
      connection = new FrameConnection(URI.create(request.origin()), http.sslContext(), defaults);
      connections.put(request.origin(), connection);
    }
    return connection;
  }

  private Response byHttp(
      Request request, Deadline deadline, Consumer<Flow.Publisher<List<ByteBuffer>>> onStream)
      throws ExecutionException {
    HttpRequest.Builder sent =
        HttpRequest.newBuilder(URI.create(request.origin() + request.path()));
    sent.method(
        request.method(),
        request.body() == null ? BodyPublishers.noBody() : BodyPublishers.ofString(request.body()));
    request.headers().forEach(sent::setHeader);
    HttpResponse.BodyHandler<String> handler =
        head -> {
          if (onStream == null || head.statusCode() != 200)
            return BodyHandlers.ofString().apply(head);
          return BodySubscribers.mapping(
              BodySubscribers.ofPublisher(),
              body -> {
                onStream.accept(body);
                return "";
              });
        };
    HttpResponse<String> response = deadline.await(http.sendAsync(sent.build(), handler));
    Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    response.headers().map().forEach((name, values) -> headers.put(name, values.get(0)));
    return new Response(response.statusCode(), headers, response.body());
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
    boolean isUntrusted = reason.contains("certification path");
    String message =
        isUntrusted
            ? "the certificate of "
                + origin
                + " is not trusted: specify its certificate authority with certs()"
            : "no response from " + origin + " (" + reason + "); is the server running there?";
    if (!isUntrusted && (!isUnsent || cause instanceof SSLException))
      message += schemeAdvice(origin);
    return new ThemisException(ErrorCode.CONNECTION_FAILED, message, details);
  }

  /**
   * Returns advice for the error message when a server accepts a connection but does not respond. A
   * common cause is that only one side uses TLS.
   */
  private static String schemeAdvice(String origin) {
    return origin.startsWith("https:")
        ? " If it runs without TLS, use " + origin.replaceFirst("https:", "http:")
        : " If it runs with TLS, use " + origin.replaceFirst("http:", "https:");
  }
}
