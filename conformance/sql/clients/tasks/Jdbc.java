import java.math.BigDecimal;
import java.net.URI;
import java.sql.*;
import java.time.LocalDate;

public class Jdbc {
  static void print(ResultSet rows) throws SQLException {
    int width = rows.getMetaData().getColumnCount();
    while (rows.next()) {
      for (int i = 1; i <= width; i++) System.out.print(rows.getObject(i) + "|");
      System.out.println();
    }
  }

  public static void main(String[] args) throws Exception {
    URI uri = new URI(args[0]);
    String url = "jdbc:postgresql://" + uri.getHost() + ":" + uri.getPort() + uri.getPath();
    try (Connection connection = DriverManager.getConnection(url, uri.getUserInfo(), "")) {
      DatabaseMetaData meta = connection.getMetaData();
      System.out.println(meta.getDatabaseProductName() + " " + meta.getDatabaseMajorVersion());
      print(meta.getSchemas());
      print(meta.getTables(null, "public", "%", new String[] {"TABLE", "VIEW", "SEQUENCE"}));
      print(meta.getColumns(null, "public", "books", "%"));
      print(meta.getPrimaryKeys(null, "public", "books"));
      print(meta.getImportedKeys(null, "public", "books"));
      print(meta.getExportedKeys(null, "public", "authors"));
      ResultSet indexes = meta.getIndexInfo(null, "public", "books", false, true);
      while (indexes.next())
        System.out.println(indexes.getString("INDEX_NAME") + " " + indexes.getString("COLUMN_NAME") + " " + indexes.getBoolean("NON_UNIQUE"));
      System.out.println(meta.getSQLKeywords().contains("ilike"));

      PreparedStatement insert = connection.prepareStatement("INSERT INTO authors (name, born) VALUES (?, ?)", Statement.RETURN_GENERATED_KEYS);
      insert.setString(1, "Calvino");
      insert.setObject(2, LocalDate.of(1923, 10, 15));
      insert.executeUpdate();
      print(insert.getGeneratedKeys());

      connection.setAutoCommit(false);
      PreparedStatement batch = connection.prepareStatement("INSERT INTO books (author, title, price, added, tags) VALUES (?, ?, ?, ?, ?)");
      for (int n = 0; n < 50; n++) {
        batch.setInt(1, 3);
        batch.setString(2, "book " + n);
        batch.setBigDecimal(3, BigDecimal.valueOf(n, 1));
        batch.setTimestamp(4, new Timestamp(86_400_000L * n));
        batch.setArray(5, connection.createArrayOf("text", new String[] {"t" + n}));
        batch.addBatch();
      }
      System.out.println(batch.executeBatch().length);
      connection.commit();

      // After five executions, the driver prepares the statement and switches to the binary format.
      PreparedStatement select = connection.prepareStatement("SELECT * FROM books WHERE price > ? ORDER BY id LIMIT 3");
      select.setFetchSize(2);
      for (int n = 0; n < 7; n++) {
        select.setInt(1, n);
        print(select.executeQuery());
      }
      ResultSetMetaData columns = select.getMetaData();
      for (int i = 1; i <= columns.getColumnCount(); i++)
        System.out.println(columns.getColumnName(i) + " " + columns.getColumnTypeName(i) + " " + columns.getTableName(i) + " " + columns.isNullable(i));
      try {
        insert.executeUpdate();
      } catch (SQLException error) {
        System.out.println(error.getSQLState());
        connection.rollback();
      }
    }
  }
}
