package org.themisdb;

import java.time.Duration;

/**
 * Reads and writes of one open transaction. {@link #close} rolls it back unless it was committed, so
 * use it in a {@code try} block.
 */
public final class Transaction extends Scope implements AutoCloseable {
  private boolean isOpen = true;
  private String commitKey;

  /** A commit may have taken effect, so the failure of a later one does not mean that none did. */
  private boolean isInDoubt;

  Transaction(Session session) {
    super(session);
  }

  public String id() {
    return session.transaction();
  }

  /**
   * What was written is durable when this returns. Gives the state, {@code committed}.
   * If the answer is lost, the client asks again. UNKNOWN_OUTCOME if no node can tell in time, or if
   * the thread is interrupted; a later call asks once more.
   */
  public String commit() {
    // The answer is kept on a shard that takes part anyway.
    String uuid = session.lastUuid().get();
    if (commitKey == null) commitKey = "commit-" + id() + (uuid == null ? "" : "@" + uuid);
    Deadline deadline = Deadline.after(session.caller().timeout());
    while (true) {
      Call call = Call.write("POST", "/transaction/commit").header("idempotency-key", commitKey);
      call.isRepeatable = isInDoubt;
      try {
        return end(call.timeout(Duration.ofNanos(deadline.remainingNanos())));
      } catch (ThemisException error) {
        isInDoubt |= RetryPolicy.isInDoubt(error) || error.is(ErrorCode.REQUEST_CANCELLED);
        if (!isInDoubt || tellsOutcome(error)) throw error;
        if (call.isRepeatable || deadline.remainingNanos() == 0) throw unknownOutcome(error);
      }
    }
  }

  public String rollback() {
    return end(Call.write("POST", "/transaction/rollback"));
  }

  @Override
  public void close() {
    if (!isOpen) return;
    try {
      rollback();
    } catch (ThemisException error) {
      // The server has ended the transaction or will do so.
    }
  }

  private String end(Call call) {
    isOpen = false;
    return session.call(call).path("state").asText();
  }

  private static boolean tellsOutcome(ThemisException error) {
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
