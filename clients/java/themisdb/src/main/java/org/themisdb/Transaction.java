package org.themisdb;

/**
 * Reads and writes of one open transaction. {@link #close} rolls it back unless it was committed, so
 * use it in a {@code try} block.
 */
public final class Transaction extends Scope implements AutoCloseable {
  private boolean isOpen = true;

  Transaction(Session session) {
    super(session);
  }

  public String id() {
    return session.transaction();
  }

  /**
   * What was written is durable when this returns. Gives the state, {@code committed}.
   * UNKNOWN_OUTCOME if the answer is lost.
   */
  public String commit() {
    try {
      return end("commit");
    } catch (ThemisException error) {
      if (!RetryPolicy.isInDoubt(error)) throw error;
      String message =
          "the transaction may or may not have committed; read before running it again (%s)";
      throw new ThemisException(ErrorCode.UNKNOWN_OUTCOME, message.formatted(error.getMessage()));
    }
  }

  public String rollback() {
    return end("rollback");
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

  private String end(String how) {
    isOpen = false;
    return session.call(Call.write("POST", "/transaction/" + how)).path("state").asText();
  }
}
