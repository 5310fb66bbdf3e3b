import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.util.Properties;

/** Runs Debezium's embedded engine with the given properties, and prints each event as a line. */
public class Follower {
  public static void main(String[] args) {
    Properties properties = new Properties();
    for (String arg : args) properties.setProperty(arg.split("=")[0], arg.split("=", 2)[1]);
    DebeziumEngine.create(Json.class)
        .using(properties)
        .notifying(event -> System.out.println(event.value()))
        .using(
            (isOk, message, error) -> {
              if (error != null) error.printStackTrace();
              System.exit(1);
            })
        .build()
        .run();
  }
}
