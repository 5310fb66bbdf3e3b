package org.themisdb;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;

/** How a query is run. Begin with {@link #none()}; each method gives a copy with one more option. */
public final class QueryOptions {
  private static final QueryOptions none = new QueryOptions(Json.object(), null, null);

  private final ObjectNode body;
  final String consistency;
  final Duration timeout;

  private QueryOptions(ObjectNode body, String consistency, Duration timeout) {
    this.body = body;
    this.consistency = consistency;
    this.timeout = timeout;
  }

  public static QueryOptions none() {
    return none;
  }

  /** Rows of a page; more wait behind a cursor. */
  public QueryOptions batchSize(int rows) {
    return with("batchSize", rows);
  }

  /** Keep the result, and use a kept one while nothing that it was computed from has changed. */
  public QueryOptions cache() {
    return with("cache", true);
  }

  /** Count the rows there would be without the last LIMIT, in {@code stats.fullCount}. */
  public QueryOptions fullCount() {
    return with("fullCount", true);
  }

  /** QUERY_TIMEOUT when it is over. */
  public QueryOptions maxRuntime(Duration value) {
    return with("maxRuntimeMs", value.toMillis());
  }

  /** In bytes; QUERY_MEMORY when the query needs more. */
  public QueryOptions memoryLimit(long bytes) {
    return with("memoryLimit", bytes);
  }

  /** QUERY_ROWS when the query gives more. */
  public QueryOptions maxRows(long rows) {
    return with("maxRows", rows);
  }

  /** The first warning is an error, AQL_WARNING. */
  public QueryOptions failOnWarning() {
    return with("failOnWarning", true);
  }

  /** Read an earlier moment: a {@code _rev} or an ISO 8601 date. */
  public QueryOptions asOf(String moment) {
    return with("asOf", moment);
  }

  /** Any option of {@code POST /query/aql}. */
  public QueryOptions with(String name, Object value) {
    ObjectNode more = body.deepCopy();
    more.set(name, Json.tree(value));
    return new QueryOptions(more, consistency, timeout);
  }

  /** How fresh the data has to be; overrides the client's setting. */
  public QueryOptions consistency(String value) {
    return new QueryOptions(body, value, timeout);
  }

  /** For each request; overrides the client's setting. */
  public QueryOptions timeout(Duration value) {
    return new QueryOptions(body, consistency, value);
  }

  ObjectNode body() {
    return body;
  }
}
