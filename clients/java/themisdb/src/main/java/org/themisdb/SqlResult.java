package org.themisdb;

import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * The result of an SQL statement.
 *
 * @param columns The names and SQL types of the columns.
 * @param rows Each row has its values by column name. A repeated name gets a number, as in {@code
 *     id_2}.
 * @param rowCount The number of rows that the statement has returned or changed.
 * @param commandTag As in PostgreSQL, such as {@code INSERT 0 2}.
 */
public record SqlResult(
    List<Column> columns, List<JsonNode> rows, long rowCount, String commandTag) {
  /** A column of the result. */
  public record Column(String name, String type) {}

  /**
   * Converts the rows to a record or class whose fields are named like the columns. Case and
   * underscores are ignored, so the column {@code first_name} fills the field {@code firstName}.
   *
   * @throws ThemisException INVALID_FIELD if a field has no column, or cannot hold its value.
   */
  public <T> List<T> as(Class<T> type) {
    return rows.stream().map(new SqlRowReader<>(type)::read).toList();
  }

  static SqlResult of(JsonNode response) {
    List<Column> columns = new ArrayList<>();
    for (JsonNode each : response.path("columns")) {
      columns.add(new Column(each.path("name").asString(), each.path("type").asString()));
    }
    List<JsonNode> rows = new ArrayList<>();
    for (JsonNode values : response.path("rows")) {
      ObjectNode row = Json.object();
      for (int i = 0; i < columns.size(); i++) {
        String name = columns.get(i).name();
        for (int n = 2; row.has(name); n++) name = columns.get(i).name() + "_" + n;
        row.set(name, values.get(i));
      }
      rows.add(row);
    }
    return new SqlResult(
        columns,
        rows,
        response.path("row_count").asLong(),
        response.path("command_tag").asString());
  }
}
