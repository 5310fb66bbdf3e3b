package org.themisdb;

import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Encodes and decodes the frame protocol. See {@code docs/internals/frames.md}. */
final class Frames {
  static final String PROTOCOL = "themis-frames";
  static final int HELLO = 0x01;
  static final int GOODBYE = 0x02;
  static final int PING = 0x03;
  static final int PONG = 0x04;
  static final int CONTINUATION = 0x05;
  static final int REQUEST = 0x11;
  static final int CANCEL = 0x13;
  static final int RESPONSE = 0x20;
  static final int ERROR = 0x22;
  static final int END = 0x01;
  static final int MORE = 0x02;

  /** The reason of a goodbye after which calls without a response were never started. */
  static final int DRAINED = 10;

  private static final int BODY_BYTES_MAX = 1 << 20;
  private static final String MAGIC = "ThemisDB";
  private static final List<String> methods =
      List.of("GET", "POST", "PUT", "PATCH", "DELETE", "HEAD");
  private static final List<String> headerNames =
      List.of(
          "accept",
          "authorization",
          "content-type",
          "idempotency-key",
          "if-match",
          "if-none-match",
          "x-request-id",
          "x-request-timeout",
          "x-themis-consistency",
          "x-themis-leader",
          "x-themis-namespace",
          "x-themis-commit-token",
          "x-themis-transaction",
          "etag",
          "location",
          "retry-after");

  record Frame(int type, int flags, int call, byte[] body) {
    static Frame empty(int type, int call) {
      return new Frame(type, 0, call, new byte[0]);
    }

    static Frame read(DataInputStream in) throws IOException {
      int length = in.readInt() - 6;
      if (length < 0 || length > BODY_BYTES_MAX) {
        throw new ProtocolException("a frame claims a length of " + length + " bytes");
      }
      Frame frame =
          new Frame(in.readUnsignedByte(), in.readUnsignedByte(), in.readInt(), new byte[length]);
      in.readFully(frame.body);
      return frame;
    }

    void write(OutputStream out) throws IOException {
      ByteBuffer head = ByteBuffer.allocate(10).putInt(6 + body.length);
      out.write(head.put((byte) type).put((byte) flags).putInt(call).array());
      out.write(body);
    }
  }

  /**
   * The server's handshake parameters. {@code operation} is the ID of the {@code request}
   * operation.
   */
  record Peer(int bodyBytesMax, int callsMax, int operation) {}

  private Frames() {}

  static Frame hello() {
    ByteBuffer out = ByteBuffer.allocate(64).put(latin1(MAGIC));
    // The fields of the hello message: the lowest and highest protocol version, the node ID, and
    // the limits for frame size, message size, flow-control window and concurrent calls.
    out.putShort((short) 1).putShort((short) 1).putLong(0);
    out.putInt(BODY_BYTES_MAX).putInt(Integer.MAX_VALUE).putInt(BODY_BYTES_MAX).putInt(1);
    for (String name : List.of(PROTOCOL, "client")) out.put((byte) name.length()).put(latin1(name));
    out.putShort((short) 0);
    return new Frame(HELLO, 0, 0, Arrays.copyOf(out.array(), out.position()));
  }

  static Peer decodeHello(byte[] body) throws ProtocolException {
    ByteBuffer in = ByteBuffer.wrap(body);
    if (text(in, MAGIC.length()).equals(MAGIC) && in.getShort() <= 1) {
      int bodyBytesMax = in.getInt(20);
      int callsMax = in.position(32).getInt();
      text(in, in.get() & 0xff); // cluster
      text(in, in.get() & 0xff); // role
      int count = in.getChar();
      for (int number = 0; number < count; number++) {
        in.get(); // kind
        if (text(in, in.get() & 0xff).equals("request")) {
          return new Peer(bodyBytesMax, callsMax, number);
        }
      }
    }
    throw new ProtocolException("the server uses an incompatible frame protocol version");
  }

  /**
   * Encodes a request, omitting the connection's default headers. Returns null if the request
   * cannot be sent as a frame.
   */
  static byte[] encodeRequest(Transport.Request request, Map<String, String> defaults, Peer peer) {
    int method = methods.indexOf(request.method());
    Map<String, String> own = new HashMap<>(request.headers());
    defaults.forEach(own::remove);
    boolean isPlain = request.path().chars().allMatch(c -> c > ' ' && c <= '~');
    if (method < 0 || own.size() > 0xff || !isPlain) return null;
    ByteArrayOutputStream out = new ByteArrayOutputStream(256);
    out.writeBytes(ByteBuffer.allocate(6).putShort((short) peer.operation()).array());
    out.write(method);
    writeText(out, request.path());
    out.write(own.size());
    own.forEach((name, value) -> {
      int number = headerNames.indexOf(name) + 1;
      out.write(number);
      if (number == 0) writeText(out, name);
      writeText(out, value);
    });
    // Each string's length is stored in two bytes. If the headers exceed 65,535 bytes, one of those
    // lengths may have overflowed, so the request must use HTTP.
    if (out.size() > 0xffff) return null;
    if (request.body() != null) out.writeBytes(request.body().getBytes(StandardCharsets.UTF_8));
    return out.size() <= peer.bodyBytesMax() ? out.toByteArray() : null;
  }

  static Transport.Response decodeResponse(byte[] body) {
    ByteBuffer in = ByteBuffer.wrap(body);
    int status = in.getChar();
    Map<String, String> headers = new HashMap<>();
    for (int count = in.get() & 0xff; count > 0; count--) {
      int number = in.get() & 0xff;
      String name = number == 0 ? text(in, in.getChar()) : headerNames.get(number - 1);
      headers.put(name, text(in, in.getChar()));
    }
    String text = new String(body, in.position(), in.remaining(), StandardCharsets.UTF_8);
    return new Transport.Response(status, headers, text);
  }

  static byte[] latin1(String text) {
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }

  private static void writeText(ByteArrayOutputStream out, String text) {
    out.write(text.length() >> 8);
    out.write(text.length());
    out.writeBytes(latin1(text));
  }

  private static String text(ByteBuffer in, int length) {
    byte[] bytes = new byte[length];
    in.get(bytes);
    return new String(bytes, StandardCharsets.ISO_8859_1);
  }
}
