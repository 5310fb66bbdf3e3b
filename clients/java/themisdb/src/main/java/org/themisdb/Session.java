package org.themisdb;

import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import tools.jackson.databind.JsonNode;

/**
 * The namespace and optional transaction of a call. If the database has several shards, {@code
 * lastPlacement} identifies the shard of the entity that the transaction accessed last. {@code
 * home} is the ring token (hash) of the transaction's shard key value; all calls of the transaction
 * are routed to the shard that owns this token.
 */
record Session(
    Caller caller,
    String namespace,
    TransactionHandle transaction,
    String home,
    AtomicReference<String> lastPlacement) {

  Session(Caller caller, String namespace) {
    this(caller, namespace, null, null, new AtomicReference<>());
  }

  Session inTransaction(String id, String home) {
    return new Session(caller, namespace, new TransactionHandle(id), home, new AtomicReference<>());
  }

  JsonNode call(Call call) {
    if (transaction == null) return caller.call(call, this);
    return transaction.run(
        () -> caller.call(call.opening("transaction"), this), () -> caller.call(call, this));
  }

  /** Opens a transaction, and returns its ID. */
  String begin(JsonNode options, String placement) {
    // This request is safe to retry. If its response is lost, the transaction that it began is
    // never used and expires.
    Call call = Call.write("POST", "/transaction/begin").json(options).repeatable();
    call.about(placement).opening("transaction");
    return new Session(caller, namespace).call(call).path("id").asString();
  }

  /** Returns the value of {@code X-Themis-Transaction}, or null outside a transaction. */
  String transactionHeader() {
    if (transaction == null) return null;
    return transaction.id == null ? "begin" : transaction.id;
  }

  /**
   * Returns the placement of an entity, which is the value that routes a call to the entity's
   * shard. Once a transaction has begun there is no placement, because all calls go to the node
   * that holds the transaction.
   */
  String placementOf(String reference) {
    String placement = caller.routes.placementOf(namespace, reference);
    if (transaction == null) return placement;
    lastPlacement.set(placement);
    return transaction.id == null ? placement : null;
  }

  /**
   * Sends a write with an idempotency key. Inside a transaction the key is omitted, because only
   * the commit needs one.
   */
  JsonNode write(Call call, String idempotencyKey) {
    if (transaction != null) return call(call);
    String id = UUID.randomUUID().toString();
    boolean isFree = call.isWrite && idempotencyKey == null && call.placement == null;
    if (isFree && call.isAnywhere) call.about(id);
    // The "@..." suffix of the idempotency key tells the server to store the key's record on the
    // same shard as the entity. The write then involves only one shard.
    String suffix = call.placement == null ? "" : "@" + call.placement;
    String key = idempotencyKey;
    if (key == null) key = caller.keyPrefix(call.timeout) + id + suffix;
    call.hasMovableKey = isFree && caller.routes.mayBeSharded();
    return call(call.header("idempotency-key", key).repeatable());
  }
}
