package org.themisdb;

import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * Names the transaction of a call. Without an ID, the next call begins the transaction, which saves
 * a request and places the transaction on the leader of its first key.
 */
final class TransactionHandle {
  volatile String id;
  private final ReentrantLock beginning = new ReentrantLock();

  TransactionHandle(String id) {
    this.id = id;
  }

  /** Runs {@code first} if the transaction has yet to begin, while other threads wait. */
  <T> T run(Supplier<T> first, Supplier<T> otherwise) {
    if (id != null) return otherwise.get();
    try {
      beginning.lockInterruptibly();
    } catch (InterruptedException error) {
      throw Caller.interrupted();
    }
    try {
      if (id == null) return first.get();
    } finally {
      beginning.unlock();
    }
    return otherwise.get();
  }
}
