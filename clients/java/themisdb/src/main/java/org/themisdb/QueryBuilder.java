package org.themisdb;

import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Builds AQL line by line, in the order of the calls. Each method returns a new builder. Values
 * become bind parameters and names are quoted, so both may come from users.
 *
 * <pre>{@code
 * client.query(QueryBuilder.from("users").filter("age", ">=", 18).sort("name").limit(10));
 * }</pre>
 */
public final class QueryBuilder {
  private static final List<String> COMPARISONS =
      List.of("==", "!=", "<", "<=", ">", ">=", "IN", "NOT IN", "LIKE");

  private final String lines;
  private final String end;
  private final Map<String, Object> params;

  private QueryBuilder(String lines, String end, Map<String, Object> params) {
    this.lines = lines;
    this.end = end;
    this.params = params;
  }

  /** Starts building a query over a collection. */
  public static QueryBuilder from(String collection) {
    return new QueryBuilder(
        "FOR doc IN @@collection", "RETURN doc", Map.of("@collection", collection));
  }

  /** Returns the generated AQL text. */
  public String query() {
    return lines + "\n  " + end;
  }

  /** Returns the bind parameters of the generated query. */
  public Map<String, Object> params() {
    return Collections.unmodifiableMap(params);
  }

  /**
   * Keeps the documents that satisfy a comparison. The field can be a path such as {@code
   * address.city}.
   */
  public QueryBuilder filter(String field, String comparison, Object value) {
    return bind("\n  FILTER " + access(field) + " " + oneOf(COMPARISONS, comparison), value);
  }

  /** Sorts by an attribute, in ascending order. */
  public QueryBuilder sort(String field) {
    return sort(field, "ASC");
  }

  /**
   * Sorts by an attribute, {@code ASC} or {@code DESC}. Consecutive calls add further sort keys.
   */
  public QueryBuilder sort(String field, String direction) {
    String lead = lines.startsWith("\n  SORT", lines.lastIndexOf('\n')) ? ", " : "\n  SORT ";
    String key = access(field) + " " + oneOf(List.of("ASC", "DESC"), direction);
    return new QueryBuilder(lines + lead + key, end, params);
  }

  /** Keeps at most {@code count} documents. */
  public QueryBuilder limit(long count) {
    return limit(count, 0);
  }

  /** Keeps at most {@code count} documents, after skipping the first {@code offset}. */
  public QueryBuilder limit(long count, long offset) {
    return bind("\n  LIMIT", offset).bind(",", count);
  }

  /** Projects each row to the named attributes. */
  public QueryBuilder select(String... names) {
    return endingIn(
        Arrays.stream(names)
            .map(name -> quoted(name) + ": doc[" + quoted(name) + "]")
            .collect(Collectors.joining(", ", "RETURN { ", " }")));
  }

  /** Makes the number of matching documents the only row. */
  public QueryBuilder count() {
    return endingIn("COLLECT WITH COUNT INTO total RETURN total");
  }

  /** Groups by a field. Each row has its {@code value}, and the {@code total} of its documents. */
  public QueryBuilder countBy(String field) {
    return endingIn(
        "COLLECT value = " + access(field) + " WITH COUNT INTO total RETURN { value, total }");
  }

  private QueryBuilder endingIn(String text) {
    return new QueryBuilder(lines, text, params);
  }

  private QueryBuilder bind(String text, Object value) {
    String name = "value" + params.size();
    Map<String, Object> bound = new HashMap<>(params);
    bound.put(name, value);
    return new QueryBuilder(lines + text + " @" + name, end, bound);
  }

  private static String quoted(String name) {
    return Json.text(Json.tree(name));
  }

  private static String access(String path) {
    return Arrays.stream(path.split("\\.", -1))
        .map(QueryBuilder::quoted)
        .collect(Collectors.joining("][", "doc[", "]"));
  }

  private static String oneOf(List<String> allowed, String given) {
    if (allowed.contains(given)) return given;
    throw new ThemisException(
        ErrorCode.INVALID_FIELD,
        "the query builder was given "
            + quoted(given)
            + "; allowed: "
            + String.join(", ", allowed));
  }
}
