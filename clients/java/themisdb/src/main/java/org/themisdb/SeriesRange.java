package org.themisdb;

import java.time.Instant;
import java.util.Map;
import tools.jackson.databind.node.ObjectNode;

/** Selects time series by tags, and their points by time range. Start from {@link #all()}. */
public final class SeriesRange {
  private static final SeriesRange all = new SeriesRange(Json.object());

  private final ObjectNode body;

  private SeriesRange(ObjectNode body) {
    this.body = body;
  }

  /** Selects all points of all series. */
  public static SeriesRange all() {
    return all;
  }

  /** Selects series by tag value. A list matches any of its values. */
  public SeriesRange tags(Map<String, ?> tags) {
    return with("tags", tags);
  }

  /** Sets the start of the time range, inclusive. */
  public SeriesRange from(Instant first) {
    return with("from", first);
  }

  /** Sets the end of the time range, exclusive. */
  public SeriesRange to(Instant end) {
    return with("to", end);
  }

  private SeriesRange with(String name, Object value) {
    ObjectNode more = body.deepCopy();
    more.set(name, Json.tree(value));
    return new SeriesRange(more);
  }

  ObjectNode body(String collection) {
    return body.deepCopy().put("collection", collection);
  }
}
