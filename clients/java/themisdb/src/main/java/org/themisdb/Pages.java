package org.themisdb;

import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Fetches the pages of a query. A modifying query is sent immediately, because the caller may never
 * read a row.
 */
final class Pages {
  // Detects queries that modify data by their keywords. A false positive is harmless, because it
  // only causes a read-only query to be sent to the leader.
  private static final Pattern modifying =
      Pattern.compile("\\b(insert|update|replace|remove|upsert)\\b", Pattern.CASE_INSENSITIVE);

  private final Session session;
  private final String query;
  private final JsonNode params;
  private final QueryOptions options;
  private final boolean isWrite;
  private JsonNode last = MissingNode.getInstance();
  private boolean isStarted;
  private boolean isPageWaiting;
  private boolean isRead;
  private ThemisException failure;
  private String id;

  Pages(Session session, String query, JsonNode params, QueryOptions options) {
    this.session = session;
    this.query = query;
    this.params = params;
    this.options = options;
    this.isWrite = modifying.matcher(query).find();
    if (isWrite) load();
  }

  JsonNode lastResponse() {
    return last;
  }

  /** Allows only one iteration, because a second one would miss the rows already fetched. */
  void beginReading() {
    if (isRead) {
      throw new ThemisException(
          ErrorCode.BAD_REQUEST,
          "the rows of a cursor can only be read once; store them, or run the query again");
    }
    isRead = true;
  }

  /** Closes the cursor and discards any unread rows. */
  void close() {
    isRead = true;
    isPageWaiting = false;
    isStarted = true;
    String open = id;
    id = null;
    if (open == null) return;
    Threads.release(() -> session.call(Call.read("DELETE", "/cursor/" + Paths.encode(open))));
  }

  boolean mayHaveMore() {
    if (failure != null) throw failure;
    return isPageWaiting || !isStarted || id != null;
  }

  JsonNode next() {
    if (!isPageWaiting) load();
    isPageWaiting = false;
    return last.path("results");
  }

  private void load() {
    try {
      last = id == null ? start() : fetch();
    } catch (ThemisException error) {
      failure = error;
      close();
      throw error;
    }
    isStarted = true;
    id = last.path("has_more").asBoolean() ? last.path("cursor").asString() : null;
    isPageWaiting = true;
  }

  private JsonNode start() {
    ObjectNode body = Json.object().put("query", query);
    body.set("params", params);
    body.set("options", options.body());
    Call call = isWrite ? Call.write("POST", "/query/aql") : Call.read("POST", "/query/aql");
    call.about(session.caller().routes.placementOfValue(options.body().path("shardKey")));
    if (!isWrite && session.transaction() == null && !options.body().has("shardKey")) {
      call.routedQuery = query;
      call.about(session.caller().routes.placementOfQuery(session.namespace(), query, params));
    }
    // Inside a transaction the response has all rows.
    if (session.transaction() == null) call.opens = "cursor";
    return session.write(
        call.json(body).consistency(options.consistency).timeout(options.timeout), null);
  }

  private JsonNode fetch() {
    Call call = Call.read("POST", "/cursor/" + Paths.encode(id)).timeout(options.timeout);
    // Do not retry this call. Fetching a page advances the cursor, so a retry after a lost response
    // would skip a page.
    call.isRepeatable = false;
    return session.call(call);
  }
}
