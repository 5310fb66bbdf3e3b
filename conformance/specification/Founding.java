import java.util.List;
import java.util.Map;
import org.themisdb.SearchHit;
import org.themisdb.ThemisClient;

/** Runs the Java example from the founding documents (strategic direction, phase 3). */
public class Founding {
  public static void main(String[] args) {
    String urn = "urn:themis:vector:embeddings:documents:f47ac10b-58cc-4372-a567-0e02b2c3d479";
    try (ThemisClient server = ThemisClient.connect(System.getenv("THEMIS_URL"))) {
      ThemisClient client = server.namespace("embeddings");
      float[] embedding = {0.1f, 0.2f, 0.3f};
      client.put(urn, Map.of("embedding", List.of(0.1, 0.2, 0.3)));

      List<SearchHit> hits = client.vectorSearch(embedding, 10);

      if (hits.size() != 1 || !hits.get(0).urn().equals(urn)) throw new AssertionError(hits);
      client.collection("documents").drop();
    }
  }
}
