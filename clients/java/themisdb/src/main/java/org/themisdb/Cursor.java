package org.themisdb;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import tools.jackson.databind.JsonNode;

/**
 * The rows of a query. They can be iterated only once. A modifying query is sent immediately, and a
 * read-only query when the first row is requested. Pages are fetched on demand. Use
 * try-with-resources to close the server-side cursor if you may stop early. Not thread-safe.
 */
public final class Cursor<T> implements Iterable<T>, AutoCloseable {
  private final Pages pages;
  private final Class<T> type;

  Cursor(Pages pages, Class<T> type) {
    this.pages = pages;
    this.type = type;
  }

  /**
   * Returns a view of this cursor that deserializes each row into {@code type}, such as a record
   * class.
   */
  public <R> Cursor<R> as(Class<R> type) {
    return new Cursor<>(pages, type);
  }

  @Override
  public Iterator<T> iterator() {
    pages.beginReading();
    return new Iterator<>() {
      private Iterator<JsonNode> page = List.<JsonNode>of().iterator();

      @Override
      public boolean hasNext() {
        while (!page.hasNext() && pages.mayHaveMore()) page = pages.next().iterator();
        return page.hasNext();
      }

      @Override
      public T next() {
        if (!hasNext()) throw new NoSuchElementException();
        return Json.read(page.next(), type);
      }
    };
  }

  /** Returns the rows as a stream. Closing the stream closes the cursor. */
  public Stream<T> stream() {
    return StreamSupport.stream(spliterator(), false).onClose(this::close);
  }

  /** Fetches all rows and closes the cursor. */
  public List<T> list() {
    try (this) {
      List<T> rows = new ArrayList<>();
      forEach(rows::add);
      return rows;
    }
  }

  /** Returns the first row, if any, and closes the cursor. */
  public Optional<T> first() {
    try (this) {
      Iterator<T> rows = iterator();
      return rows.hasNext() ? Optional.ofNullable(rows.next()) : Optional.empty();
    }
  }

  /** Returns the next page of rows, or an empty list after the last page. */
  public List<T> page() {
    List<T> rows = new ArrayList<>();
    while (rows.isEmpty() && pages.mayHaveMore()) {
      pages.next().forEach(row -> rows.add(Json.read(row, type)));
    }
    return rows;
  }

  /** The query statistics as of the last page fetched. They are final after the last row. */
  public JsonNode stats() {
    return pages.lastResponse().path("stats");
  }

  /** Returns the query's warnings, such as a division by zero. */
  public JsonNode warnings() {
    return pages.lastResponse().path("warnings");
  }

  /** Closes the cursor and discards any unread rows. */
  @Override
  public void close() {
    pages.close();
  }
}
