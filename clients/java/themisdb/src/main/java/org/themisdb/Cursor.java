package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * The rows of one query, which can be read once. A query that writes is sent at once, any other when
 * the first row is asked for; pages are fetched as needed. Use it in a {@code try} block if you may
 * leave before the last row: then the cursor is closed on the server. For one thread.
 */
public final class Cursor<T> implements Iterable<T>, AutoCloseable {
  private final Pages pages;
  private final Class<T> type;

  Cursor(Pages pages, Class<T> type) {
    this.pages = pages;
    this.type = type;
  }

  /** The same query with its rows as {@code type}, such as a record of your own. */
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

  /** The rows; closing the stream closes the cursor. */
  public Stream<T> stream() {
    return StreamSupport.stream(spliterator(), false).onClose(this::close);
  }

  public List<T> list() {
    try (this) {
      List<T> rows = new ArrayList<>();
      forEach(rows::add);
      return rows;
    }
  }

  /** The first row. The others are given up. */
  public Optional<T> first() {
    try (this) {
      Iterator<T> rows = iterator();
      return rows.hasNext() ? Optional.ofNullable(rows.next()) : Optional.empty();
    }
  }

  /** The next page; empty after the last one. */
  public List<T> page() {
    List<T> rows = new ArrayList<>();
    while (rows.isEmpty() && pages.mayHaveMore()) {
      pages.next().forEach(row -> rows.add(Json.read(row, type)));
    }
    return rows;
  }

  /** Statistics of the last page fetched; they are final after the last row. */
  public JsonNode stats() {
    return pages.lastAnswer().path("stats");
  }

  public JsonNode warnings() {
    return pages.lastAnswer().path("warnings");
  }

  /** Gives up the rows that were not read. */
  @Override
  public void close() {
    pages.close();
  }
}
