package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The namespace and optional transaction of a call. {@code lastUuid} is the entity that the
 * transaction accessed last, if the database has several shards.
 */
record Session(
    Caller caller, String namespace, String transaction, AtomicReference<String> lastUuid) {

  Session(Caller caller, String namespace, String transaction) {
    this(caller, namespace, transaction, new AtomicReference<>());
  }

  JsonNode call(Call call) {
    return caller.call(call, this);
  }

  /**
   * Returns the UUID to route a call by, or null inside a transaction, which is pinned to one
   * node.
   */
  String uuidOf(String reference) {
    String uuid = caller.routes.uuidOf(namespace, reference);
    if (transaction == null) return uuid;
    lastUuid.set(uuid);
    return null;
  }

  /**
   * Writes get an idempotency key, except inside a transaction, where only the commit needs one.
   */
  JsonNode write(Call call, String idempotencyKey) {
    if (transaction != null) return call(call);
    // The {@code @uuid} suffix makes the server store the idempotency record on that entity's
    // shard.
    String suffix = call.uuid == null ? "" : "@" + call.uuid;
    String key = idempotencyKey == null ? UUID.randomUUID() + suffix : idempotencyKey;
    return call(call.header("idempotency-key", key).repeatable());
  }
}
