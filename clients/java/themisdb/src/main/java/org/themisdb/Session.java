package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The namespace and optional transaction of a call. {@code lastPlacement} is the entity that the
 * transaction accessed last, if the database has several shards. {@code home} is the ring token of
 * the transaction's shard key, which routes all its calls.
 */
record Session(
    Caller caller,
    String namespace,
    String transaction,
    String home,
    AtomicReference<String> lastPlacement) {

  Session(Caller caller, String namespace, String transaction) {
    this(caller, namespace, transaction, null, new AtomicReference<>());
  }

  Session inTransaction(String id, String home) {
    return new Session(caller, namespace, id, home, new AtomicReference<>());
  }

  JsonNode call(Call call) {
    return caller.call(call, this);
  }

  /**
   * Returns the placement to route a call by, or null inside a transaction, which is pinned to one
   * node.
   */
  String placementOf(String reference) {
    String placement = caller.routes.placementOf(namespace, reference);
    if (transaction == null) return placement;
    lastPlacement.set(placement);
    return null;
  }

  /**
   * Sends a write with an idempotency key. Inside a transaction the key is omitted, because only
   * the commit needs one.
   */
  JsonNode write(Call call, String idempotencyKey) {
    if (transaction != null) return call(call);
    // The "@..." suffix makes the server store the idempotency record on the shard of the
    // entity being written.
    String suffix = call.placement == null ? "" : "@" + call.placement;
    String key = idempotencyKey == null ? UUID.randomUUID() + suffix : idempotencyKey;
    boolean isFree = call.isWrite && idempotencyKey == null && call.placement == null;
    call.hasMovableKey = isFree && caller.routes.mayBeSharded();
    return call(call.header("idempotency-key", key).repeatable());
  }
}
