package org.themisdb;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Supplier;

/** Runs background work and asynchronous calls. */
final class Threads {
  private static final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();

  private Threads() {}

  static Future<?> start(Runnable work) {
    return executor.submit(work);
  }

  /**
   * Releases a server-side resource, in the background if the calling thread is interrupted.
   * Failures are ignored, because the server expires idle cursors and transactions anyway.
   */
  static void release(Runnable call) {
    try {
      call.run();
    } catch (ThemisException error) {
      if (error.is(ErrorCode.REQUEST_CANCELLED)) start(call);
    }
  }

  /**
   * Runs work on another thread. Cancelling the future interrupts that thread, which ends the call.
   */
  static <R> CompletableFuture<R> run(Supplier<R> work) {
    CompletableFuture<R> result = new CompletableFuture<>();
    Future<?> thread =
        executor.submit(() -> {
          try {
            R value = work.get();
            if (!result.complete(value)) discard(value);
          } catch (Throwable error) {
            result.completeExceptionally(error);
          }
        });
    result.whenComplete((value, error) -> {
      if (result.isCancelled()) thread.cancel(true);
    });
    return result;
  }

  /** Closes a result that arrived after its future was cancelled. */
  private static void discard(Object value) {
    if (value instanceof Cursor<?> cursor) cursor.close();
    if (value instanceof Transaction transaction) transaction.close();
  }
}
