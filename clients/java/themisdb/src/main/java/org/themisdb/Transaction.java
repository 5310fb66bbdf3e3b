package org.themisdb;

import java.time.Duration;

/**
 * An open transaction. Use it with try-with-resources: {@link #close} rolls back an uncommitted
 * transaction.
 */
public final class Transaction extends Scope implements AutoCloseable {
  private boolean isOpen = true;
  private String commitKey;

  /**
   * Whether an earlier commit attempt may have succeeded. If so, the failure of a later attempt
   * does not prove that the transaction aborted.
   */
  private boolean isInDoubt;

  Transaction(Session session) {
    super(session);
  }

  /**
   * Returns the transaction ID that the server assigned. Begins the transaction if no operation has
   * done so.
   */
  public String id() {
    TransactionHandle handle = session.transaction();
    return handle.run(() -> handle.id = session.begin(Json.object(), null), () -> handle.id);
  }

  /**
   * Commits the transaction. Its writes are durable when this returns. If the response is lost, the
   * commit is resent with the same idempotency key.
   *
   * @throws ThemisException WRITE_CONFLICT if the transaction conflicts with a concurrent one.
   * @throws ThemisException TRANSACTION_LOST if the node that held the transaction has lost it.
   * @throws ThemisException UNKNOWN_OUTCOME if no node reports the outcome before the timeout. Call
   *     {@code commit} again to find out.
   */
  public String commit() {
    // The suffix of the idempotency key tells the server on which shard to store the key's record.
    // Choose a shard that the transaction already uses, so that the commit does not involve an
    // additional one.
    String placement = session.home() == null ? session.lastPlacement().get() : session.home();
    String suffix = placement == null ? "" : "@" + placement;
    if (commitKey == null) commitKey = session.caller().keyPrefix(null) + "commit-" + id() + suffix;
    Deadline deadline = Deadline.after(session.caller().timeout());
    while (true) {
      Call call = Call.write("POST", "/transaction/commit").header("idempotency-key", commitKey);
      call.isRepeatable = isInDoubt;
      try {
        return end(call.timeout(Duration.ofNanos(deadline.remainingNanos())));
      } catch (ThemisException error) {
        // An interrupted commit may not have been sent, so close() must still roll back.
        isOpen = error.is(ErrorCode.REQUEST_CANCELLED);
        isInDoubt |= RetryPolicy.isInDoubt(error) || error.is(ErrorCode.REQUEST_CANCELLED);
        if (!isInDoubt || isDefiniteOutcome(error)) throw error;
        if (call.isRepeatable || deadline.remainingNanos() == 0) throw unknownOutcome(error);
      }
    }
  }

  /** Rolls back the transaction and discards its writes. */
  public String rollback() {
    // Only a transaction that has begun can refuse later operations.
    id();
    return end(Call.write("POST", "/transaction/rollback"));
  }

  @Override
  public void close() {
    if (isOpen) Threads.release(() -> session.transaction().run(() -> null, this::rollback));
  }

  private String end(Call call) {
    isOpen = false;
    return session.call(call).path("state").asString();
  }

  private static boolean isDefiniteOutcome(ThemisException error) {
    return error.is(
        ErrorCode.WRITE_CONFLICT, ErrorCode.TRANSACTION_LOST, ErrorCode.TRANSACTION_ENDED);
  }

  private static ThemisException unknownOutcome(ThemisException cause) {
    String message =
        "the transaction may or may not have committed; commit it again, or read before running it"
            + " again (%s)";
    return new ThemisException(ErrorCode.UNKNOWN_OUTCOME, message.formatted(cause.getMessage()));
  }
}
