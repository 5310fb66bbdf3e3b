package org.themisdb;

import java.time.Duration;
import tools.jackson.databind.node.ObjectNode;

/** Immutable query options. Start from {@link #none()}; each method returns a modified copy. */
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

  /** Returns the default options. */
  public static QueryOptions none() {
    return none;
  }

  /** The maximum number of rows in a page. Further rows are fetched through a cursor. */
  public QueryOptions batchSize(int rows) {
    return with("batchSize", rows);
  }

  /**
   * Enables the result cache. A cached result is used until the data that it depends on changes.
   */
  public QueryOptions cache() {
    return with("cache", true);
  }

  /** Reports the row count before the last LIMIT in the query statistics. */
  public QueryOptions fullCount() {
    return with("fullCount", true);
  }

  /** Limits the execution time. The query fails with QUERY_TIMEOUT if it runs longer. */
  public QueryOptions maxRuntime(Duration value) {
    return with("maxRuntime", value.toMillis() / 1000.0);
  }

  /** The memory limit in bytes. The query fails with QUERY_MEMORY if it needs more. */
  public QueryOptions memoryLimit(long bytes) {
    return with("memoryLimit", bytes);
  }

  /** The maximum number of result rows. The query fails with QUERY_ROWS if it returns more. */
  public QueryOptions maxRows(long rows) {
    return with("maxRows", rows);
  }

  /** Fails the query with AQL_WARNING at the first warning. */
  public QueryOptions failOnWarning() {
    return with("failOnWarning", true);
  }

  /** Reads historical data as of a {@code _rev} or an ISO 8601 timestamp. */
  public QueryOptions asOf(String pointInTime) {
    return with("asOf", pointInTime);
  }

  /**
   * Runs the query on the leader of the shard that owns this shard key value. This only affects
   * routing and never filters rows.
   */
  public QueryOptions shardKey(String value) {
    return with("shardKey", value);
  }

  /** Sets any option of {@code POST /query/aql} by name. */
  public QueryOptions with(String name, Object value) {
    ObjectNode more = body.deepCopy();
    more.set(name, Json.tree(value));
    return new QueryOptions(more, consistency, timeout);
  }

  /** Overrides the client's read consistency level. */
  public QueryOptions consistency(String value) {
    return new QueryOptions(body, value, timeout);
  }

  /** Overrides the client's timeout for each request of this query. */
  public QueryOptions timeout(Duration value) {
    return new QueryOptions(body, consistency, value);
  }

  ObjectNode body() {
    return body;
  }
}
