package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The namespace and optional transaction of a call. If the database has several shards, {@code
 * lastPlacement} identifies the shard of the entity that the transaction accessed last. {@code
 * home} is the ring token (hash) of the transaction's shard key value; all calls of the transaction
 * are routed to the shard that owns this token.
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
   * Returns the placement of an entity, which is the value that routes a call to the entity's
   * shard. Inside a transaction there is no placement, because all calls go to the node that holds
   * the transaction.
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
    // The "@..." suffix of the idempotency key tells the server to store the key's record on the
    // same shard as the entity. The write then involves only one shard.
    String suffix = call.placement == null ? "" : "@" + call.placement;
    String key = idempotencyKey;
    if (key == null) key = caller.keyPrefix(call.timeout) + UUID.randomUUID() + suffix;
    boolean isFree = call.isWrite && idempotencyKey == null && call.placement == null;
    call.hasMovableKey = isFree && caller.routes.mayBeSharded();
    return call(call.header("idempotency-key", key).repeatable());
  }
}
