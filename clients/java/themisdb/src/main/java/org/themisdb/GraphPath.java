package org.themisdb;

import java.util.List;

/** A path: the URNs of its vertices and edges from start to target, and its total weight. */
public record GraphPath(List<String> nodes, List<String> edges, double weight) {}
