package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** One call of the HTTP API. It belongs to the thread that sends it. */
final class Call {
  final String method;
  final String path;
  final Map<String, String> headers = new HashMap<>();
  String body;

  /** Repeating the call has no further effect: reads, and writes with an idempotency key. */
  boolean isRepeatable;

  /** The call has to run on the leader; any node accepts it and forwards it. */
  boolean isWrite;

  /** The entity that the call is about, where there are several shards: its leader is asked. */
  String uuid;

  /** The cluster that has asked for the signature of an operator. */
  String signFor;

  Duration timeout;
  String consistency;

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
    // Encoding would turn a lone surrogate into a question mark.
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
    uuid = value;
    return this;
  }

  Call repeatable() {
    isRepeatable = true;
    return this;
  }
}
