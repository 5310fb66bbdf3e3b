package org.themisdb;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;

/**
 * The results of a live query. Iteration blocks until a commit changes the result, and a slow loop
 * skips to the newest one. Any thread may close it, which ends the iteration.
 */
public final class LiveQuery<T> implements Iterable<List<T>>, AutoCloseable {
  private final Function<JsonNode, T> read;
  private final Runnable unsubscribe;
  private List<JsonNode> rows = List.of();
  private boolean isUnread;
  private boolean hasEnded;
  private RuntimeException error;

  LiveQuery(Function<JsonNode, T> read, Runnable unsubscribe) {
    this.read = read;
    this.unsubscribe = unsubscribe;
  }

  @Override
  public Iterator<List<T>> iterator() {
    return new Iterator<>() {
      private List<JsonNode> next;

      @Override
      public boolean hasNext() {
        if (next == null) next = take();
        return next != null;
      }

      @Override
      public List<T> next() {
        if (!hasNext()) throw new NoSuchElementException();
        List<JsonNode> taken = next;
        next = null;
        return taken.stream().map(read).toList();
      }
    };
  }

  /** Ends the subscription. */
  @Override
  public void close() {
    unsubscribe.run();
  }

  synchronized void update(JsonNode parts) {
    List<JsonNode> patched = new ArrayList<>();
    for (JsonNode part : parts) {
      int from = part.path("from").asInt();
      patched.addAll(rows.subList(from, from + part.path("count").asInt()));
      part.path("rows").forEach(patched::add);
    }
    rows = patched;
    isUnread = true;
    notifyAll();
  }

  synchronized void end(RuntimeException cause) {
    hasEnded = true;
    error = cause;
    notifyAll();
  }

  private synchronized List<JsonNode> take() {
    try {
      while (!isUnread && !hasEnded) wait();
    } catch (InterruptedException interrupt) {
      throw Caller.interrupted();
    }
    if (error != null) throw error;
    isUnread = false;
    return hasEnded ? null : rows;
  }
}
