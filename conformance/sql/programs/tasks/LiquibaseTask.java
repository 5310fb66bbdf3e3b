import java.nio.file.Files;
import java.nio.file.Path;
import liquibase.command.CommandScope;

public class LiquibaseTask {
  public static void main(String[] args) throws Exception {
    var url = java.net.URI.create(System.getenv("DATABASE_URL"));
    var jdbc = "jdbc:postgresql://%s:%d%s".formatted(url.getHost(), url.getPort(), url.getPath());
    java.util.logging.LogManager.getLogManager().reset();
    System.setProperty("liquibase.analytics.enabled", "false");
    System.out.println(liquibase.util.LiquibaseUtil.getBuildVersion());
    var out = System.out;
    System.setOut(new java.io.PrintStream("progress.log"));
    liquibase.Scope.enter(java.util.Map.of("ui", new liquibase.ui.LoggerUIService()));
    Files.writeString(
        Path.of("log.yaml"),
        """
        databaseChangeLog:
        - changeSet:
            id: 1
            author: ann
            changes:
            - createTable:
                tableName: person
                columns:
                - column: {name: id, type: int, autoIncrement: true, constraints: {primaryKey: true}}
                - column: {name: name, type: varchar(50), defaultValue: none, remarks: Full name}
                - column: {name: boss, type: int}
            - addForeignKeyConstraint: {baseTableName: person, baseColumnNames: boss, deferrable: true,
                referencedTableName: person, referencedColumnNames: id, constraintName: works_for}
            - addUniqueConstraint: {tableName: person, columnNames: name, constraintName: one_name}
            - createSequence: {sequenceName: tickets, cacheSize: 5}
            - createView: {viewName: bosses, selectQuery: select name from person where boss is null}
        """);
    for (var name : "update generateChangelog rollbackCount update dropAll".split(" ")) {
      var file = name.startsWith("generate") ? "found.yaml" : "log.yaml";
      new CommandScope(name)
          .addArgumentValue("url", jdbc)
          .addArgumentValue("username", url.getUserInfo())
          .addArgumentValue("changelogFile", file)
          .addArgumentValue("count", 1)
          .execute();
    }
    // The order of independent changes is arbitrary.
    var changes = Files.readString(Path.of("found.yaml")).split("- changeSet:\\s+id: .*");
    java.util.Arrays.stream(changes).map(String::strip).sorted().forEach(out::println);
  }
}
