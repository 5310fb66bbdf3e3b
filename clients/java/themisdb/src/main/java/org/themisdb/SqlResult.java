package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.List;

/**
 * The result of an SQL statement.
 *
 * @param columns The names and SQL types of the columns.
 * @param rows Each row is an array with one value for each column.
 * @param rowCount The number of rows that the statement has returned or changed.
 * @param commandTag As in PostgreSQL, such as {@code INSERT 0 2}.
 */
public record SqlResult(
    List<Column> columns, List<JsonNode> rows, long rowCount, String commandTag) {
  /** A column of the result. */
  public record Column(String name, String type) {}

  static SqlResult of(JsonNode response) {
    List<Column> columns = new ArrayList<>();
    for (JsonNode each : response.path("columns")) {
      columns.add(new Column(each.path("name").asText(), each.path("type").asText()));
    }
    List<JsonNode> rows = new ArrayList<>();
    response.path("rows").forEach(rows::add);
    return new SqlResult(
        columns, rows, response.path("row_count").asLong(), response.path("command_tag").asText());
  }
}
