package org.themisdb.conformance;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * The Java runner of {@code conformance/sdk}. Runs the cases in the given file, and prints one line
 * of JSON for each.
 */
public final class Main {
  private Main() {}

  public static void main(String[] args) throws IOException {
    JsonMapper mapper = new JsonMapper();
    PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    for (JsonNode each : mapper.readTree(Files.readString(Path.of(args[0])))) {
      ObjectNode line = mapper.createObjectNode().put("id", each.path("id").asString());
      ArrayNode results = line.putArray("results");
      Run run = new Run(each);
      for (JsonNode step : each.path("steps")) results.add(run.attempt(step));
      run.close();
      out.println(line);
    }
  }
}
