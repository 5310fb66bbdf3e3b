package org.themisdb;

import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * An endless change feed that uses long polling and survives server restarts. To resume later, save
 * {@link #token} after processing a change and pass it to {@link ThemisClient#changes}.
 */
public final class ChangeFeed implements Iterable<Change>, Iterator<Change> {
  private static final Duration wait = Duration.ofSeconds(25);
  private static final Duration retryTimeout = Duration.ofMinutes(1);

  private final ThemisClient client;
  private final String collection;
  private Iterator<Change> page = List.<Change>of().iterator();
  private boolean previous;
  private String pageEnd;
  private String token;

  ChangeFeed(ThemisClient client, String after, String collection) {
    this.client = client;
    this.collection = collection;
    this.pageEnd = after;
    this.token = after;
  }

  /**
   * Makes updates and removals include the entity as it was before.
   *
   * @return This feed.
   */
  public ChangeFeed withPrevious() {
    previous = true;
    return this;
  }

  /**
   * Returns the resume token of the most recently returned change. Pass it as {@code after} to
   * resume the feed.
   */
  public String token() {
    return token;
  }

  @Override
  public Iterator<Change> iterator() {
    return this;
  }

  /** Waits until the next change is available. */
  @Override
  public boolean hasNext() {
    while (!page.hasNext()) {
      token = pageEnd;
      Changes more = read();
      page = more.changes().iterator();
      pageEnd = more.next();
    }
    return true;
  }

  @Override
  public Change next() {
    hasNext();
    Change change = page.next();
    token = change.token();
    return change;
  }

  private Changes read() {
    long start = System.nanoTime();
    while (true) {
      try {
        return client.readChanges(pageEnd, collection, null, wait, previous);
      } catch (ThemisException error) {
        boolean isOver = System.nanoTime() - start >= retryTimeout.plus(wait).toNanos();
        if (!error.isRetryable() || isOver) throw error;
        Caller.pause(Duration.ofMillis(ThreadLocalRandom.current().nextInt(100, 2000)));
      }
    }
  }
}
