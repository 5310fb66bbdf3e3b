package org.themisdb;

import java.util.List;
import tools.jackson.databind.node.ObjectNode;

/** Selects the edges that a traversal or path search follows. Start from {@link #none()}. */
public final class GraphOptions {
  private static final GraphOptions none = new GraphOptions(Json.object());

  private final ObjectNode body;

  private GraphOptions(ObjectNode body) {
    this.body = body;
  }

  /** Returns the default options: all edge collections, outbound. */
  public static GraphOptions none() {
    return none;
  }

  /** Follows only the edges of a named graph. */
  public GraphOptions graph(String name) {
    return with("graph", name);
  }

  /** Follows only the edges in these collections. */
  public GraphOptions edges(List<String> collections) {
    return with("edges", collections);
  }

  /**
   * Follows only the edge collection with this name, or edges whose {@code type} attribute has this
   * value.
   */
  public GraphOptions edgeType(String type) {
    return with("edge_type", type);
  }

  /** Sets the direction: {@code outbound} (default), {@code inbound} or {@code any}. */
  public GraphOptions direction(String value) {
    return with("direction", value);
  }

  /** For path searches, sets the weight of an edge that lacks the weight attribute. */
  public GraphOptions defaultWeight(double weight) {
    return with("default_weight", weight);
  }

  private GraphOptions with(String name, Object value) {
    ObjectNode more = body.deepCopy();
    more.set(name, Json.tree(value));
    return new GraphOptions(more);
  }

  ObjectNode body() {
    return body.deepCopy();
  }
}
