package org.themisdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import jdk.jshell.JShell;
import jdk.jshell.SnippetEvent;
import jdk.jshell.SourceCodeAnalysis.CompletionInfo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Runs the samples of the README one after the other, as a reader would type them into jshell. */
@EnabledIfEnvironmentVariable(named = "THEMIS_URL", matches = ".+", disabledReason = "no server")
class ReadmeTest {
  private static final Pattern block =
      Pattern.compile("^```java\\n(.*?)^```$", Pattern.MULTILINE | Pattern.DOTALL);

  @Test
  void samplesWork() throws IOException {
    String text = Files.readString(Path.of("../README.md"));
    List<String> samples =
        block.matcher(text).results().map((MatchResult each) -> each.group(1)).toList();
    assertTrue(samples.size() > 8);
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    try (JShell shell = shell(new PrintStream(printed, true, StandardCharsets.UTF_8))) {
      for (String sample : samples) {
        run(shell, sample.replace("http://127.0.0.1:8080", System.getenv("THEMIS_URL")));
      }
    }
    String output = printed.toString(StandardCharsets.UTF_8);
    for (String part :
        List.of("Ada\n", "changed meanwhile", "INVALID_KEY", "COLLECTION_NOT_FOUND")) {
      assertTrue(output.contains(part), output);
    }
  }

  private static JShell shell(PrintStream out) {
    // The default five-second startup timeout of jshell's remote JVM is too short on a busy
    // machine.
    String engine = "jdi:hostname(127.0.0.1),timeout(120000)";
    JShell shell = JShell.builder().executionEngine(engine).out(out).err(out).build();
    shell.addToClasspath(System.getProperty("java.class.path"));
    return shell;
  }

  private static void run(JShell shell, String sample) {
    String rest = sample;
    while (!rest.isBlank()) {
      CompletionInfo next = shell.sourceCodeAnalysis().analyzeCompletion(rest);
      String source = next.source() == null ? rest : next.source();
      for (SnippetEvent event : shell.eval(source)) {
        List<String> faults =
            shell.diagnostics(event.snippet()).map(each -> each.getMessage(null)).toList();
        assertEquals(List.of(), faults, source);
        if (event.exception() != null) throw new AssertionError(source, event.exception());
      }
      rest = next.remaining();
    }
  }
}
