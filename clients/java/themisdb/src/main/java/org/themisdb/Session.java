package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The namespace and, if there is one, the transaction that calls belong to. {@code lastUuid} is the
 * entity that a transaction on several shards named last.
 */
record Session(
    Caller caller, String namespace, String transaction, AtomicReference<String> lastUuid) {

  Session(Caller caller, String namespace, String transaction) {
    this(caller, namespace, transaction, new AtomicReference<>());
  }

  JsonNode call(Call call) {
    return caller.call(call, this);
  }

  /** What a call about this entity is routed by. A transaction stays on its node. */
  String uuidOf(String reference) {
    String uuid = caller.routes.uuidOf(namespace, reference);
    if (transaction == null) return uuid;
    lastUuid.set(uuid);
    return null;
  }

  /**
   * Sends a write under an idempotency key. Inside a transaction only the commit needs protection, so
   * there is no key.
   */
  JsonNode write(Call call, String idempotencyKey) {
    if (transaction != null) return call(call);
    // The server keeps the answer to a key that ends in a uuid on the shard of that entity.
    String place = call.uuid == null ? "" : "@" + call.uuid;
    String key = idempotencyKey == null ? UUID.randomUUID() + place : idempotencyKey;
    return call(call.header("idempotency-key", key).repeatable());
  }
}
