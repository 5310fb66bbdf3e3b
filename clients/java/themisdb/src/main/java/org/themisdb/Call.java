package org.themisdb;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import tools.jackson.databind.JsonNode;

/** One HTTP API call. Not thread-safe. */
final class Call {
  final String method;
  final String path;
  final Map<String, String> headers = new HashMap<>();
  String body;

  /** Whether the call is idempotent: a read, or a write with an idempotency key. */
  boolean isRepeatable;

  /** Whether the call must run on the leader. Any other node forwards it. */
  boolean isWrite;

  /**
   * Whether a write may turn out to be a read. It then goes to any node, with the consistency level
   * of a read.
   */
  boolean mayOnlyRead;

  /**
   * Identifies the data that the call accesses, so that the call can be sent to the leader of the
   * right shard. The value is either an entity's UUID or a ring token (the hash that selects a
   * shard) in hexadecimal.
   */
  String placement;

  /**
   * The name of the cluster, which the signature must include. It is set once the server has
   * responded that the call needs an operator's signature.
   */
  String signFor;

  /**
   * The resource that the call may open: {@code cursor}, {@code transaction} or null. The server is
   * told to close it if the call is cancelled or times out.
   */
  String opens;

  /** Whether the idempotency key is new and names no shard, so that the server may propose one. */
  boolean hasMovableKey;

  /** Whether the call creates an entity that any shard can hold. */
  boolean isAnywhere;

  Duration timeout;
  String consistency;

  /** The text of a query whose response may name the bind parameter that selects its shard. */
  String routedQuery;

  /** If set, it receives the body of a successful response as a stream. */
  Consumer<Flow.Publisher<List<ByteBuffer>>> onStream;

  private Call(String method, String path) {
    this.method = method;
    this.path = path;
  }

  static Call read(String method, String path) {
    Call call = new Call(method, path);
    call.isRepeatable = true;
    return call;
  }

  static Call write(String method, String path) {
    Call call = new Call(method, path);
    call.isWrite = true;
    return call;
  }

  Call json(JsonNode json) {
    return body("application/json", Json.text(json));
  }

  Call body(String type, String text) {
    headers.put("content-type", type);
    // Validate the text first, because encoding would silently turn a lone surrogate into a
    // question mark.
    Json.checkText(text, "");
    body = text;
    return this;
  }

  Call header(String name, String value) {
    if (value != null) headers.put(name, value);
    return this;
  }

  Call timeout(Duration value) {
    timeout = value;
    return this;
  }

  Call consistency(String value) {
    consistency = value;
    return this;
  }

  Call about(String value) {
    placement = value;
    return this;
  }

  Call opening(String resource) {
    opens = resource;
    return this;
  }

  /** Whether the call writes, or begins a transaction that may write. */
  boolean leadsToCommit() {
    return isWrite || "transaction".equals(opens);
  }

  boolean prefersLeader() {
    return mayOnlyRead ? "transaction".equals(opens) : leadsToCommit();
  }

  Call repeatable() {
    isRepeatable = true;
    return this;
  }
}
