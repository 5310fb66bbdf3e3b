package org.themisdb;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.OutputStream;
import java.math.BigDecimal;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Language-specific tests. Behavior shared by all clients is tested in {@code conformance/sdk}. */
@EnabledIfEnvironmentVariable(named = "THEMIS_URL", matches = ".+", disabledReason = "no server")
class ClientTest {
  private static final String LONG_QUERY =
      "FOR a IN 1..30000 FOR b IN 1..30000 FILTER a * b < 0 RETURN 1";

  private final ThemisClient client =
      ThemisClient.builder()
          .endpoints(System.getenv("THEMIS_URL"))
          .namespace("t" + UUID.randomUUID())
          .protocol(protocol())
          .build();

  Protocol protocol() {
    return Protocol.HTTP;
  }

  @AfterEach
  void close() {
    client.close();
  }

  record Sale(BigDecimal price, Instant at) {}

  @Test
  void sqlRowsAreMappedByName() {
    SqlResult result = client.sql("SELECT 'epoch'::timestamptz AS at, 1.50 AS price, 2 AS price");
    assertEquals(List.of(new Sale(new BigDecimal("1.50"), Instant.EPOCH)), result.as(Sale.class));
    assertEquals(2, result.rows().get(0).get("price_2").asInt());
  }

  @Test
  void theBuilderQuotesNames() {
    var items = client.createCollection("items");
    for (int n = 0; n < 6; n++) {
      var entity = Map.of("n", n, "a\"]", Map.of("odd", n % 2));
      client.batchPut(List.of(Map.of("ref", "items/" + n, "entity", entity)));
    }
    items.batchDelete(List.of("5"));
    QueryBuilder some = QueryBuilder.from("items").filter("n", ">", 0);
    QueryBuilder page = some.sort("a\"].odd").sort("n", "DESC").limit(2, 1).select("n");
    assertEquals("[{\"n\":2}, {\"n\":3}]", client.query(page).list().toString());
    assertEquals("[4]", client.query(some.count()).list().toString());
    assertEquals(2, client.query(some.countBy("a\"].odd")).list().size());
    assertThrows(ThemisException.class, () -> some.filter("n", "== 1 OR", 1));
  }

  @Test
  void threadsThatChangeOneDocumentAllSucceed() {
    client.createCollection("c").put("counter", Map.of("n", 0));
    List<CompletableFuture<WriteResult>> all =
        IntStream.range(0, 12).mapToObj(i -> client.async(ClientTest::increment)).toList();
    all.forEach(CompletableFuture::join);
    assertEquals(12, client.get("c/counter").orElseThrow().path("n").asInt());
  }

  private static WriteResult increment(ThemisClient client) {
    return client.transaction(tx -> {
      int n = tx.get("c/counter").orElseThrow().path("n").asInt();
      return tx.patch("c/counter", Map.of("n", n + 1));
    });
  }

  @Test
  void cancellingAFutureEndsTheQueryOnTheServer() throws InterruptedException {
    CompletableFuture<?> rows = client.async(c -> c.query(LONG_QUERY).list());
    while (client.request("GET", "/queries", null).path("queries").isEmpty()) Thread.sleep(10);
    rows.cancel(true);
    assertThrows(CancellationException.class, rows::join);
    while (!client.request("GET", "/queries", null).path("queries").isEmpty()) Thread.sleep(10);
  }

  @Test
  void anInterruptAtAnyMomentLeavesNoTransactionOrCursorOpen() throws Exception {
    long before = openOnServer();
    for (int n = 0; n < 60; n++) {
      Cursor<?> rows = client.query("FOR i IN 1..5000 RETURN i");
      rows.page();
      Thread thread =
          new Thread(() -> {
            try (rows) {
              client.query("FOR i IN 1..5000 RETURN i").first();
              client.transaction(tx -> tx.query("RETURN 1").list());

            } catch (ThemisException error) {
              // The interrupt is expected to end the call with this exception.
            }
          });
      thread.start();
      LockSupport.parkNanos(n * 100_000L);
      thread.interrupt();
      thread.join();
    }
    for (int n = 0; n < 200 && openOnServer() > before; n++) Thread.sleep(50);
    assertTrue(openOnServer() <= before);
  }

  @Test
  void aTransactionThatArrivesAfterItsFutureWasCancelledIsRolledBack() throws Exception {
    long before = openOnServer();
    var begun = new CompletableFuture<Void>();
    var cancelled = new CompletableFuture<Void>();
    CompletableFuture<Transaction> result =
        client.async(c -> {
          Transaction transaction = c.begin();
          begun.complete(null);
          cancelled.join();
          return transaction;
        });
    begun.join();
    result.cancel(true);
    cancelled.complete(null);
    for (int n = 0; n < 400 && openOnServer() > before; n++) Thread.sleep(50);
    assertTrue(openOnServer() <= before);
  }

  private static long openOnServer() throws IOException {
    try (var in = URI.create(System.getenv("THEMIS_URL") + "/metrics").toURL().openStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> line.matches("themis_(cursors|transactions)_open.*"))
          .mapToLong(line -> Long.parseLong(line.substring(line.lastIndexOf(' ') + 1)))
          .sum();
    }
  }

  record Item(BigDecimal price, BigDecimal total, byte[] digest) {}

  @Test
  void decimalsAndBytesComeBackAsTheyWere() {
    Map<String, ?> price = Map.of("name", "price", "type", "decimal", "precision", 9, "scale", 2);
    var items =
        client.createCollection(
            Map.of("name", "items", "model", "relational", "columns", List.of(price)), false);
    Map<String, ?> total = Map.of("name", "total", "type", "decimal");
    items.alter(Map.of("addColumns", List.of(total, Map.of("name", "digest", "type", "bytes"))));
    var big = new BigDecimal("12345678901234567890.12");
    Item item = new Item(new BigDecimal("19.99"), big, new byte[] {0, -1});
    items.put("a", item);
    Item found = client.query("FOR i IN items RETURN i").as(Item.class).first().orElseThrow();
    assertEquals(List.of(item.price(), big), List.of(found.price(), found.total()));
    assertArrayEquals(item.digest(), found.digest());
  }

  @Test
  void anEdgeWithoutTheWeightHasTheDefaultWeight() {
    client
        .createCollection("v")
        .batchPut(List.of(Json.object().put("_key", "a"), Json.object().put("_key", "b")));
    client
        .createCollection(Map.of("name", "e", "type", "edge"), false)
        .put("e", Map.of("_from", "v/a", "_to", "v/b"));
    GraphOptions options = GraphOptions.none().defaultWeight(4);
    assertEquals(4, client.shortestPaths("v/a", "v/b", "km", 1, options).get(0).weight());
  }

  @Test
  void anInterruptedThreadStaysInterrupted() {
    Thread.currentThread().interrupt();
    ThemisException error = assertThrows(ThemisException.class, () -> client.get("c/a"));
    assertTrue(Thread.interrupted());
    assertTrue(error.is(ErrorCode.REQUEST_CANCELLED));
  }

  @Test
  void theDeadlineHoldsThoughTheServerKeepsSending() throws IOException {
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      Thread thread = new Thread(() -> drip(server));
      thread.start();
      ThemisClient slow =
          ThemisClient.builder()
              .endpoints("127.0.0.1:" + server.getLocalPort())
              .timeout(Duration.ofMillis(200))
              .build();
      ThemisException error = assertThrows(ThemisException.class, () -> slow.get("c/a"));
      assertTrue(error.is(ErrorCode.REQUEST_TIMEOUT));
    }
  }

  /** Sends a body that never ends, until the client hangs up. */
  private static void drip(ServerSocket server) {
    try (Socket socket = server.accept();
        OutputStream out = socket.getOutputStream()) {
      String head = "HTTP/1.1 200 OK\r\ncontent-length: 100000000\r\n\r\n";
      out.write(head.getBytes(StandardCharsets.US_ASCII));
      while (true) {
        out.write(' ');
        Thread.sleep(10);
      }
    } catch (IOException | InterruptedException error) {
      // The client gave up, as it should.
    }
  }

  @Test
  void longResponsesOfManyThreadsAreNotMixedUp() {
    String query = "FOR i IN 1..30 RETURN REPEAT(TO_STRING(@n), 50000)";
    client.collections();
    var responses =
        IntStream.range(0, 6)
            .mapToObj(n -> client.async(c -> c.query(query, Map.of("n", n)).list()))
            .toList();
    for (int n = 0; n < responses.size(); n++) {
      assertEquals(Integer.toString(n).repeat(50000), responses.get(n).join().get(29).asString());
    }
  }

  @Test
  void withATracerACallIsASpan() {
    InMemorySpanExporter exporter = InMemorySpanExporter.create();
    SdkTracerProvider provider =
        SdkTracerProvider.builder().addSpanProcessor(SimpleSpanProcessor.create(exporter)).build();
    ThemisClient.Builder builder = ThemisClient.builder().endpoints(System.getenv("THEMIS_URL"));
    try (ThemisClient traced = builder.tracing(Tracing.of(provider.get("test"))).build()) {
      assertThrows(ThemisException.class, () -> traced.put("nowhere/ada", Map.of()));
    }
    SpanData span = exporter.getFinishedSpanItems().get(0);
    assertEquals("PUT /entity", span.getName());
    assertEquals(
        "COLLECTION_NOT_FOUND", span.getAttributes().get(AttributeKey.stringKey("error.type")));
  }

  @Test
  void aClientKeepsTheOptionsItWasBuiltWith() {
    ThemisClient.Builder builder = ThemisClient.builder().endpoints(System.getenv("THEMIS_URL"));
    try (ThemisClient first = builder.timeout(Duration.ofSeconds(Long.MAX_VALUE)).build()) {
      builder.header("authorization", "not\nvalid").timeout(Duration.ZERO);
      assertEquals(List.of(1), first.query("RETURN 1").as(Integer.class).list());
    }
  }

  @Test
  void aFractionIsNotCutOffAndNullIsNoKey() {
    var things = client.createCollection("things");
    assertEquals(List.of(2), client.query("RETURN 0.5 * 4").as(Integer.class).list());
    Cursor<Integer> rows = client.query("RETURN 1.9").as(Integer.class);
    assertTrue(assertThrows(ThemisException.class, rows::list).is(ErrorCode.INVALID_FIELD));
    assertThrows(ThemisException.class, () -> things.put(null, Map.of()));
  }

  record Person(List<Person> friends) {}

  @Test
  void recordsThatContainEachOtherAreRefused() {
    Person ada = new Person(new ArrayList<>());
    ada.friends().add(new Person(List.of(ada)));
    ThemisException error = assertThrows(ThemisException.class, () -> client.put("c/ada", ada));
    assertTrue(error.getMessage().startsWith("a value contains itself"));
  }

  @Test
  void errorsCanBeSerialized() throws IOException, ClassNotFoundException {
    ThemisException error = assertThrows(ThemisException.class, () -> client.get("nowhere/a"));
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    new ObjectOutputStream(bytes).writeObject(error);
    Object copy = new ObjectInputStream(new ByteArrayInputStream(bytes.toByteArray())).readObject();
    assertEquals(error.toString(), copy.toString());
    assertTrue(((ThemisException) copy).details().isEmpty());
  }
}
