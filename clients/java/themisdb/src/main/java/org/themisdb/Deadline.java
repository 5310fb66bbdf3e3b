package org.themisdb;

import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The deadline of a call, including retries and backoff delays. */
record Deadline(Duration timeout, long endNanos) {
  private static final Duration MAX = Duration.ofDays(24);

  static Deadline after(Duration wanted) {
    Duration timeout = wanted.compareTo(MAX) > 0 ? MAX : wanted;
    return new Deadline(timeout, System.nanoTime() + timeout.toNanos());
  }

  long remainingNanos() {
    return Math.max(0, endNanos - System.nanoTime());
  }

  /**
   * Returns a shorter deadline for a step that precedes the call, such as fetching the shard map.
   * The step gets at most a quarter of the remaining time.
   */
  Deadline share(Duration most) {
    return after(Duration.ofNanos(Math.min(most.toNanos(), remainingNanos() / 4)));
  }

  /**
   * Waits for {@code work}, and cancels it if the deadline expires or the thread is interrupted.
   */
  <T> T await(Future<T> work) throws ExecutionException {
    try {
      return work.get(remainingNanos(), TimeUnit.NANOSECONDS);
    } catch (TimeoutException error) {
      work.cancel(true);
      throw new ThemisException(
          ErrorCode.REQUEST_TIMEOUT,
          "no response within the deadline of " + timeout.toMillis() + " ms");
    } catch (InterruptedException error) {
      work.cancel(true);
      throw Caller.interrupted();
    }
  }
}
