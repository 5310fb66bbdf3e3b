import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.themisdb.Protocol;
import org.themisdb.ThemisClient;

/** The Java side of client-frames.ts. */
public class Callers {
  public static void main(String[] args) throws Exception {
    ThemisClient http = ThemisClient.builder().endpoints(args[0]).protocol(Protocol.HTTP).build();
    ThemisClient frames =
        ThemisClient.builder().endpoints(args[0]).protocol(Protocol.FRAMES).build();
    ExecutorService pool = Executors.newCachedThreadPool();
    Scanner input = new Scanner(System.in);
    while (input.hasNext()) {
      ThemisClient client = input.next().equals("http") ? http : frames;
      String call = input.next();
      int callers = input.nextInt();
      long endNanos = System.nanoTime() + (long) (1e9 * Double.parseDouble(input.next()));
      List<Callable<Integer>> tasks = new ArrayList<>();
      for (int caller = 0; caller < callers; caller++) {
        int first = 100 * caller;
        tasks.add(() -> repeat(client, call, first, endNanos));
      }
      int total = 0;
      for (Future<Integer> count : pool.invokeAll(tasks)) total += count.get();
      System.out.println(total);
    }
    System.exit(0);
  }

  private static int repeat(ThemisClient client, String call, int first, long endNanos) {
    int count = 0;
    for (; System.nanoTime() < endNanos; count++) {
      int n = first + count % 100;
      switch (call) {
        case "get" -> client.get("authors/" + n).orElseThrow();
        case "put" -> client.put("notes/" + n, Map.of("text", "A short note", "n", n));
        default -> client.sql("SELECT id, name FROM authors WHERE id = $1", n);
      }
    }
    return count;
  }
}
