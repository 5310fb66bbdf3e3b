package org.themisdb;

import java.net.URI;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Chooses the node for each call. One node is used until it fails, then the next. Writes go directly
 * to the leader if it is among them, which saves a hop; any other node forwards them.
 */
final class Endpoints {
  /** A node that failed is passed over for this long, even where it leads a shard. */
  private static final Duration AVOID = Duration.ofSeconds(5);

  private final Map<String, Deadline> avoided = new HashMap<>();
  private final List<String> origins;
  private final boolean spreadsReads;
  private int current;
  private int turn;
  private String leader;

  Endpoints(List<String> addresses, boolean spreadsReads) {
    this.origins = addresses.stream().map(Endpoints::originOf).distinct().toList();
    this.spreadsReads = spreadsReads;
    if (origins.isEmpty()) {
      throw new ThemisException(
          ErrorCode.INVALID_FIELD, "the client needs the address of at least one node");
    }
  }

  boolean areSeveral() {
    return origins.size() > 1;
  }

  /** {@code shardLeader} leads the shard of the entity that the call is about; it may be null. */
  synchronized String pick(boolean isWrite, String shardLeader) {
    if (shardLeader != null && admits(shardLeader)) return shardLeader;
    if (isWrite && leader != null && admits(leader)) return leader;
    if (spreadsReads && !isWrite) {
      for (int tried = 0; tried < origins.size(); tried++) {
        String origin = origins.get(Math.floorMod(turn++, origins.size()));
        if (admits(origin)) return origin;
      }
    }
    return origins.get(current);
  }

  /** Reports that a node did not answer or cannot serve; others are tried first from now on. */
  synchronized void failed(String origin) {
    avoided.put(origin, Deadline.after(AVOID));
    if (origin.equals(leader)) leader = null;
    if (origins.get(current).equals(origin)) current = (current + 1) % origins.size();
  }

  synchronized void answered(String origin) {
    avoided.remove(origin);
  }

  /** Credentials go to given addresses only. After a failure single calls try the node. */
  private boolean admits(String origin) {
    Deadline until = avoided.get(origin);
    if (until == null) return origins.contains(origin);
    if (until.remainingNanos() > 0) return false;
    avoided.put(origin, Deadline.after(AVOID));
    return true;
  }

  /** Records the leader's address, which servers name in their answers. */
  synchronized void heard(String leaderUrl) {
    if (origins.size() > 1 && origins.contains(leaderUrl)) leader = leaderUrl;
  }

  /** Scheme, host and port. {@code localhost:8080} is short for {@code http://localhost:8080}. */
  static String originOf(String address) {
    String text = address.trim();
    try {
      URI uri = URI.create(text.contains("://") ? text : "http://" + text);
      boolean isHttp = "http".equals(uri.getScheme()) || "https".equals(uri.getScheme());
      if (isHttp && uri.getHost() != null) {
        int usual = uri.getScheme().equals("http") ? 80 : 443;
        String port = uri.getPort() == -1 || uri.getPort() == usual ? "" : ":" + uri.getPort();
        return uri.getScheme() + "://" + uri.getHost() + port;
      }
    } catch (IllegalArgumentException error) {
      // The same message as for an address that can be parsed and is none.
    }
    throw new ThemisException(
        ErrorCode.INVALID_FIELD,
        "\"" + address + "\" is not the address of a server, which looks like http://127.0.0.1:8080");
  }
}
