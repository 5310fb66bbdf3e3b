import java.nio.file.Files;
import java.nio.file.Path;
import org.flywaydb.core.Flyway;

public class FlywayTask {
  public static void main(String[] args) throws Exception {
    var url = java.net.URI.create(System.getenv("DATABASE_URL"));
    var jdbc = "jdbc:postgresql://%s:%d%s".formatted(url.getHost(), url.getPort(), url.getPath());
    java.util.logging.LogManager.getLogManager().reset();
    System.out.println(org.flywaydb.core.internal.license.VersionPrinter.getVersion());
    Files.writeString(
        Path.of("V1__tables.sql"),
        """
        CREATE TYPE state AS ENUM ('open', 'paid');
        CREATE TABLE customers (id serial PRIMARY KEY, name text NOT NULL);
        CREATE TABLE shop.orders (customer int REFERENCES customers, state state);
        CREATE SEQUENCE invoices;
        INSERT INTO customers (name) VALUES ('Ann');
        """);
    Files.writeString(
        Path.of("V2__email.sql"),
        """
        ALTER TABLE customers ADD email text UNIQUE;
        CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM shop.orders;
        """);
    Files.writeString(Path.of("R__names.sql"), "CREATE VIEW names AS SELECT name FROM customers");
    var flyway =
        Flyway.configure()
            .dataSource(jdbc, url.getUserInfo(), "")
            .locations("filesystem:.")
            .schemas("public", "shop")
            .cleanDisabled(false)
            .load();
    for (int round = 0; round < 2; round++) {
      System.out.println(flyway.migrate().migrationsExecuted);
      System.out.println(flyway.migrate().migrationsExecuted);
      flyway.validate();
      System.out.println(flyway.clean().schemasCleaned);
    }
  }
}
