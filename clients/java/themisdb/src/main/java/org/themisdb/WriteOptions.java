package org.themisdb;

import java.time.Duration;

/** Immutable write options. Start from {@link #none()}; each method returns a modified copy. */
public record WriteOptions(
    String ifMatch, String ifNoneMatch, String idempotencyKey, Duration timeout) {
  private static final WriteOptions none = new WriteOptions(null, null, null, null);

  /** Returns the default options: an unconditional write. */
  public static WriteOptions none() {
    return none;
  }

  /**
   * Writes only if the entity has this {@code _rev}, and otherwise fails with PRECONDITION_FAILED.
   */
  public WriteOptions ifMatch(String rev) {
    return new WriteOptions(rev, ifNoneMatch, idempotencyKey, timeout);
  }

  /** Writes only if the entity does not exist, and otherwise fails with PRECONDITION_FAILED. */
  public WriteOptions ifAbsent() {
    return new WriteOptions(ifMatch, "*", idempotencyKey, timeout);
  }

  /**
   * Calls with the same idempotency key take effect once and return the same result. By default,
   * each call generates its own key.
   */
  public WriteOptions idempotencyKey(String key) {
    return new WriteOptions(ifMatch, ifNoneMatch, key, timeout);
  }

  /** The timeout of the call, including retries. */
  public WriteOptions timeout(Duration value) {
    return new WriteOptions(ifMatch, ifNoneMatch, idempotencyKey, value);
  }

  Call apply(Call call) {
    return call.header("if-match", ifMatch == null ? null : "\"" + ifMatch + "\"")
        .header("if-none-match", ifNoneMatch)
        .timeout(timeout);
  }
}
