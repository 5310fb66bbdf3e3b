package org.themisdb;

import java.time.Duration;
import java.util.Optional;
import java.util.function.DoubleSupplier;

/**
 * Decides whether and when to retry a call. The delay is random, up to a limit that doubles with
 * each attempt (exponential backoff with full jitter). A budget limits retries to about a tenth of
 * all calls, so that clients do not overload a struggling server.
 */
final class RetryPolicy {
  private static final double BUDGET_MAX = 10;
  private static final double DELAY_MIN_MS = 20;
  private static final double DELAY_MAX_MS = 2_000;

  private final int attemptsMax;
  private final DoubleSupplier random;
  private double tokens = BUDGET_MAX;

  RetryPolicy(int attemptsMax, DoubleSupplier random) {
    this.attemptsMax = attemptsMax;
    this.random = random;
  }

  synchronized void succeeded() {
    tokens = Math.min(BUDGET_MAX, tokens + 0.1);
  }

  /** Returns the delay before the next attempt, or nothing if the call must not be retried. */
  synchronized Optional<Duration> delay(int attempt, ThemisException error, boolean isRepeatable) {
    if (attempt >= attemptsMax || !mayRetry(error, isRepeatable)) return Optional.empty();
    if (attempt > 1 || !isNodeLost(error)) {
      if (tokens < 1) return Optional.empty();
      tokens--;
    }
    double ceiling = Math.min(DELAY_MAX_MS, DELAY_MIN_MS * Math.pow(2, attempt - 1));
    Duration jitter = Duration.ofNanos((long) (random.getAsDouble() * ceiling * 1e6));
    Duration wanted = error.retryAfter();
    return Optional.of(wanted.compareTo(jitter) > 0 ? wanted : jitter);
  }

  /**
   * Whether the error means that the node went down. All calls in flight then fail at once and
   * would exhaust the retry budget, so their first retry is not counted. An error with an HTTP
   * status does not qualify, because it came from a proxy that may be overloaded.
   */
  private static boolean isNodeLost(ThemisException error) {
    return error.is(ErrorCode.SHUTTING_DOWN)
        || (error.is(ErrorCode.CONNECTION_FAILED) && !error.details().has("status"));
  }

  /** Whether the attempt failed before any server began to execute it. */
  static boolean wasNeverStarted(ThemisException error) {
    if (!error.is(ErrorCode.SHUTTING_DOWN, ErrorCode.CONNECTION_FAILED)) return false;
    String flag = error.is(ErrorCode.SHUTTING_DOWN) ? "started" : "sent";
    return !error.details().path(flag).asBoolean(true) && !error.details().has("committed");
  }

  /**
   * Whether a transaction has lost against another one: by a write conflict, a serialization
   * failure or a deadlock.
   */
  static boolean isConflict(ThemisException error) {
    if (error.details().has("committed")) return false;
    String sqlstate = error.details().path("sqlstate").asString();
    return error.is(ErrorCode.WRITE_CONFLICT)
        || sqlstate.equals("40001")
        || sqlstate.equals("40P01");
  }

  /** Whether the call was interrupted and may have taken effect. */
  static boolean isInDoubt(ThemisException error) {
    return mayRetry(error, true) && !mayRetry(error, false);
  }

  /**
   * After errors such as WRITE_CONFLICT the call had no effect, so it is always safe to retry.
   * After a connection failure, only idempotent calls are safe to retry.
   */
  static boolean mayRetry(ThemisException error, boolean isRepeatable) {
    if (error.is(ErrorCode.UNKNOWN_OUTCOME)) return isRepeatable;
    if (!error.isRetryable()) return false;
    // If the server had already started the call when it began to shut down, the call may have
    // taken effect in part.
    if (error.is(ErrorCode.SHUTTING_DOWN)) {
      return isRepeatable || !error.details().path("started").asBoolean(true);
    }
    if (error.is(ErrorCode.CONNECTION_FAILED)) {
      return isRepeatable || !error.details().path("sent").asBoolean(true);
    }
    return error.kind() != ErrorKind.TIMEOUT || isRepeatable;
  }
}
