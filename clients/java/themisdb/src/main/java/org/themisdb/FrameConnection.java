package org.themisdb;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.themisdb.Frames.Frame;
import tools.jackson.databind.JsonNode;

/**
 * A frame protocol connection to one node, multiplexed across all threads. Dedicated reader and
 * writer threads do the I/O, so callers never block on the socket and can always be interrupted.
 */
final class FrameConnection {
  private static final int OPENING_MS = 5_000;

  /**
   * How long the server may be silent before the client sends a ping. If the server does not
   * respond within the same time, the connection is closed.
   */
  private static final int SILENCE_MS = 15_000;

  private static final int HEAD_BYTES_MAX = 16_384;

  /** Completes when the connection attempt has succeeded or failed. */
  final CompletableFuture<Void> opening = new CompletableFuture<>();

  private final Socket socket = new Socket();
  private final Map<String, String> defaults;
  private final BlockingQueue<Frame> outgoing = new LinkedBlockingQueue<>();
  private final Map<Integer, CompletableFuture<Transport.Response>> calls =
      new ConcurrentHashMap<>();
  private int lastCall;

  /** The server's limits, or null while the connection does not accept calls. */
  private volatile Frames.Peer peer;

  /** The earliest time to reconnect, or null until this connection has closed. */
  private volatile Deadline pause;

  /**
   * Starts connecting. {@code defaults} are the headers that apply unless a request overrides them.
   */
  FrameConnection(URI origin, SSLContext tls, Map<String, String> defaults) {
    this.defaults = defaults;
    Threads.start(() -> run(origin, tls));
  }

  boolean mayBeReplaced() {
    return pause != null && pause.remainingNanos() == 0;
  }

  /**
   * Sends a request, or returns null if it must use HTTP. Cancelling the future cancels the call.
   */
  CompletableFuture<Transport.Response> send(Transport.Request request) {
    Frames.Peer known = peer;
    byte[] body = known == null ? null : Frames.encodeRequest(request, defaults, known);
    return body == null ? null : enqueue(body);
  }

  void close() {
    try {
      socket.close();
    } catch (IOException error) {
      // The socket is being discarded anyway.
    }
  }

  private synchronized CompletableFuture<Transport.Response> enqueue(byte[] body) {
    if (peer == null || calls.size() >= peer.callsMax()) return null;
    CompletableFuture<Transport.Response> response = new CompletableFuture<>();
    do lastCall = lastCall % Integer.MAX_VALUE + 1;
    while (calls.putIfAbsent(lastCall, response) != null);
    int call = lastCall;
    outgoing.add(new Frame(Frames.REQUEST, Frames.END, call, body));
    response.whenComplete((value, error) -> {
      if (response.isCancelled()) outgoing.add(Frame.empty(Frames.CANCEL, call));
    });
    return response;
  }

  private void run(URI origin, SSLContext tls) {
    Duration wait = Duration.ofSeconds(1);
    Future<?> writer = null;
    Exception reason = null;
    try {
      Socket stream = connect(origin, tls);
      DataInputStream in = new DataInputStream(new BufferedInputStream(stream.getInputStream()));
      OutputStream out = new BufferedOutputStream(stream.getOutputStream());
      if (!upgrade(origin, in, out)) {
        wait = Duration.ofMinutes(1);
        return;
      }
      outgoing.add(Frames.hello());
      writer = Threads.start(() -> write(out));
      peer = Frames.decodeHello(Frame.read(in).body());
      opening.complete(null);
      stream.setSoTimeout(SILENCE_MS);
      read(in);
    } catch (IOException | RuntimeException error) {
      reason = error;
    } finally {
      if (writer != null) writer.cancel(true);
      end(reason, wait);
    }
  }

  private synchronized void end(Exception reason, Duration wait) {
    peer = null;
    pause = Deadline.after(wait);
    close();
    opening.complete(null);
    IOException broken =
        reason instanceof ConnectException unsent
            ? unsent
            : new IOException("the connection broke: " + reason, reason);
    calls.values().forEach(response -> response.completeExceptionally(broken));
  }

  private Socket connect(URI origin, SSLContext tls) throws IOException {
    boolean isSecure = origin.getScheme().equals("https");
    int port = origin.getPort() != -1 ? origin.getPort() : isSecure ? 443 : 80;
    socket.connect(new InetSocketAddress(origin.getHost(), port), OPENING_MS);
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(OPENING_MS);
    if (!isSecure) return socket;
    SSLSocket secure =
        (SSLSocket) tls.getSocketFactory().createSocket(socket, origin.getHost(), port, true);
    SSLParameters parameters = secure.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    secure.setSSLParameters(parameters);
    return secure;
  }

  /**
   * Performs the HTTP upgrade by hand, because {@code java.net.http} does not expose upgraded
   * sockets.
   */
  private boolean upgrade(URI origin, DataInputStream in, OutputStream out) throws IOException {
    StringBuilder request =
        new StringBuilder("GET " + origin.getRawPath() + "/frames HTTP/1.1\r\n");
    request.append("host: " + origin.getAuthority() + "\r\n");
    defaults.forEach((name, value) -> request.append(name + ": " + value + "\r\n"));
    request.append("connection: Upgrade\r\nupgrade: " + Frames.PROTOCOL + "\r\n\r\n");
    out.write(Frames.latin1(request.toString()));
    out.flush();
    StringBuilder head = new StringBuilder();
    while (head.indexOf("\r\n\r\n", head.length() - 4) < 0) {
      if (head.length() > HEAD_BYTES_MAX) return false;
      head.append((char) in.readUnsignedByte());
    }
    return head.indexOf("HTTP/1.1 101") == 0;
  }

  private void write(OutputStream out) {
    try {
      while (true) {
        outgoing.take().write(out);
        if (outgoing.isEmpty()) out.flush();
      }
    } catch (IOException | InterruptedException error) {
      close();
    }
  }

  private void read(DataInputStream in) throws IOException {
    // At most one fragmented message is in flight, but other frames may arrive between its
    // fragments.
    int longType = 0;
    ByteArrayOutputStream parts = new ByteArrayOutputStream();
    while (true) {
      pingIfSilent(in);
      Frame frame = Frame.read(in);
      boolean isContinued = frame.type() == Frames.CONTINUATION;
      if ((frame.flags() & Frames.MORE) != 0) {
        if (!isContinued) longType = frame.type();
        parts.writeBytes(frame.body());
      } else if (isContinued) {
        parts.writeBytes(frame.body());
        receive(longType, frame.call(), parts.toByteArray());
        parts = new ByteArrayOutputStream();
      } else {
        receive(frame.type(), frame.call(), frame.body());
      }
    }
  }

  private void pingIfSilent(DataInputStream in) throws IOException {
    in.mark(1);
    try {
      in.readByte();
      in.reset();
    } catch (SocketTimeoutException silence) {
      outgoing.add(Frame.empty(Frames.PING, 0));
    }
  }

  private void receive(int type, int call, byte[] body) throws IOException {
    switch (type) {
      case Frames.PING -> outgoing.add(Frame.empty(Frames.PONG, 0));
      case Frames.PONG -> {}
      case Frames.RESPONSE -> {
        Transport.Response response = Frames.decodeResponse(body);
        if ("close".equals(response.headers().get("connection"))) leave();
        finished(call).complete(response);
      }
      case Frames.ERROR -> {
        JsonNode error = Json.parse(new String(body, StandardCharsets.UTF_8));
        finished(call).completeExceptionally(ThemisException.of(error, 503, error));
      }
      case Frames.GOODBYE ->
          throw body.length > 0 && body[0] == Frames.DRAINED
              ? new ConnectException("the server is stopping")
              : new IOException("the server closed the connection");
      default -> throw new ProtocolException("a frame of type " + type + " was not expected");
    }
  }

  /**
   * Stops using this connection for new calls. The server is shutting down, and will only finish
   * the calls that are in flight.
   */
  private synchronized void leave() {
    peer = null;
  }

  private CompletableFuture<Transport.Response> finished(int call) throws ProtocolException {
    CompletableFuture<Transport.Response> response = calls.remove(call);
    if (response == null) throw new ProtocolException("received a response for an unknown call");
    return response;
  }
}
