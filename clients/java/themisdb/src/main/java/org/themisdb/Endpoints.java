package org.themisdb;

import java.net.URI;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Chooses the node for each call. Uses one node until it fails, then fails over to the next. If the
 * leader is one of the configured endpoints, writes go directly to it, so that they need not be
 * forwarded.
 */
final class Endpoints {
  /** How long a failed node is avoided, even if it leads a shard. */
  private static final Duration AVOID = Duration.ofSeconds(5);

  private static final Pattern REGION = Pattern.compile("(.+);dur=(\\d{1,9})");

  private final Map<String, Deadline> avoided = new HashMap<>();
  private final Map<String, String> owners = new HashMap<>();
  private final Map<String, String> regions = new HashMap<>();
  private final List<String> origins;
  private final boolean spreadsReads;
  private int current;
  private int turn;
  private String leader;
  private String nearestRegion;
  private long nearestNanos = Long.MAX_VALUE;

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

  /**
   * Picks the node for a call. The leader of the entity's shard is preferred, but only if it is one
   * of the configured endpoints. Calls carry credentials, so they are never sent to any other
   * address.
   */
  synchronized String pick(boolean isWrite, String shardLeader, boolean isSharded) {
    boolean isFree = isWrite ? isSharded && shardLeader == null : isSharded || spreadsReads;
    String near = isFree && nearestRegion != null ? pickNear(shardLeader) : null;
    if (near != null) return near;
    if (shardLeader != null && isEligible(shardLeader)) return shardLeader;
    if (isWrite && !isSharded && leader != null && isEligible(leader)) return leader;
    if (isSharded || (spreadsReads && !isWrite)) {
      for (int tried = 0; tried < origins.size(); tried++) {
        String origin = origins.get(Math.floorMod(turn++, origins.size()));
        if (isEligible(origin)) return origin;
      }
    }
    return origins.get(current);
  }

  /** Picks a node of the nearest region, after one call has measured each node's distance. */
  private String pickNear(String preferred) {
    for (String origin : origins) {
      if (!regions.containsKey(origin) && isEligible(origin)) return origin;
    }
    if (isNear(preferred) && isEligible(preferred)) return preferred;
    for (int tried = 0; tried < origins.size(); tried++) {
      String origin = origins.get(Math.floorMod(turn++, origins.size()));
      if (isNear(origin) && isEligible(origin)) return origin;
    }
    return null;
  }

  private boolean isNear(String origin) {
    return nearestRegion.equals(regions.get(origin));
  }

  /** Records a header such as {@code eu;dur=3}: a node's region and its milliseconds of work. */
  synchronized void recordRegion(String header, String origin, long elapsedNanos) {
    Matcher parts = header == null ? null : REGION.matcher(header);
    if (parts == null || !parts.matches()) {
      if (nearestRegion != null) regions.putIfAbsent(origin, "");
      return;
    }
    regions.put(origin, parts.group(1));
    long roundTripNanos = elapsedNanos - Long.parseLong(parts.group(2)) * 1_000_000;
    if (roundTripNanos < nearestNanos) {
      nearestNanos = roundTripNanos;
      nearestRegion = parts.group(1);
    }
  }

  /**
   * Records which node issues transaction IDs with this prefix, as reported in a response header.
   * Later calls of such a transaction can then go directly to that node.
   */
  synchronized void recordOwner(String prefix, String origin) {
    if (prefix != null) owners.put(prefix, origin);
  }

  /** Returns the node that holds a transaction or cursor, or null if it is unknown. */
  synchronized String ownerOf(String id) {
    return id == null ? null : owners.get(id.split("-", 2)[0]);
  }

  /** Marks a node as unreachable or unavailable, so that other nodes are preferred. */
  synchronized void failed(String origin) {
    avoided.put(origin, Deadline.after(AVOID));
    if (origin.equals(leader)) leader = null;
    if (origins.get(current).equals(origin)) current = (current + 1) % origins.size();
  }

  synchronized void succeeded(String origin) {
    avoided.remove(origin);
  }

  /**
   * Whether a call may use this node. Only configured endpoints qualify, because calls carry
   * credentials. A node that has failed is avoided for a few seconds, and then gets a single call
   * to test whether it has recovered.
   */
  private boolean isEligible(String origin) {
    Deadline until = avoided.get(origin);
    if (until == null) return origins.contains(origin);
    if (until.remainingNanos() > 0) return false;
    avoided.put(origin, Deadline.after(AVOID));
    return true;
  }

  /** Records the leader's address from a response header. */
  synchronized void recordLeader(String leaderUrl) {
    if (origins.size() > 1 && origins.contains(leaderUrl)) leader = leaderUrl;
  }

  /** Normalizes an address to scheme, host, port and path. The scheme defaults to {@code http}. */
  static String originOf(String address) {
    String text = address.trim();
    try {
      URI uri = URI.create(text.contains("://") ? text : "http://" + text);
      boolean isHttp = "http".equals(uri.getScheme()) || "https".equals(uri.getScheme());
      if (isHttp && uri.getHost() != null) {
        if (uri.getQuery() != null || uri.getFragment() != null || uri.getUserInfo() != null) {
          throw new ThemisException(
              ErrorCode.INVALID_FIELD,
              "the address of "
                  + uri.getHost()
                  + " must not have a query, a fragment or a password; pass credentials as"
                  + " options");
        }
        String path = URI.create(uri.toASCIIString()).getRawPath().replaceFirst("/+$", "");
        int usual = uri.getScheme().equals("http") ? 80 : 443;
        String port = uri.getPort() == -1 || uri.getPort() == usual ? "" : ":" + uri.getPort();
        return uri.getScheme() + "://" + uri.getHost() + port + path;
      }
    } catch (IllegalArgumentException error) {
      // Falls through to the error below.
    }
    throw new ThemisException(
        ErrorCode.INVALID_FIELD,
        "\""
            + address
            + "\" is not a valid server address; expected a URL like http://127.0.0.1:8080");
  }
}
