package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The client's cached shard map. A stale map only costs a forwarding hop, because any node can
 * serve any request. Responses carry the map's version, and a mismatch triggers a refresh.
 */
final class ShardRoutes {
  /** The minimum interval between refreshes. The shard map changes often during a range move. */
  private static final Duration REFRESH = Duration.ofSeconds(1);

  private static final int COLLECTIONS_MAX = 1000;

  private static final Pattern urn =
      Pattern.compile("(?i)urn:themis:.*:(.*):([0-9a-f]{8}-[0-9a-f-]{27})");
  private static final Pattern id = Pattern.compile("(?s)([^/:]+)[/:](.+)");

  /** Leader URLs, keyed by the first ring token of each range. */
  private volatile NavigableMap<Long, String> leaders = new TreeMap<>();

  /** The collections that are known to have a shard key, as {@code namespace/collection}. */
  private final Set<String> withShardKey = ConcurrentHashMap.newKeySet();

  private volatile boolean isSharded;
  private String version;
  private String source;
  private Deadline pause = Deadline.after(Duration.ZERO);

  boolean isSharded() {
    return isSharded;
  }

  /** Records the shard map version from a response's {@code X-Themis-Shard-Map} header. */
  synchronized void recordVersion(String origin, String named) {
    if (named == null || named.equals(version)) return;
    isSharded = true;
    source = origin;
  }

  /** Returns the node to fetch the shard map from, or null if no refresh is due. */
  synchronized String beginRefresh() {
    if (source == null || pause.remainingNanos() > 0) return null;
    pause = Deadline.after(REFRESH);
    String origin = source;
    source = null;
    return origin;
  }

  synchronized void keep(JsonNode response) {
    NavigableMap<Long, String> next = new TreeMap<>(Long::compareUnsigned);
    for (JsonNode range : response.path("ranges")) {
      long first = Long.parseUnsignedLong(range.path("first").asText(), 16);
      next.put(first, range.path("leader_url").textValue());
    }
    leaders = next;
    version = response.path("version").asText();
    source = null;
  }

  /** Records whether a collection has a shard key, from {@code X-Themis-Placement}. */
  void recordRule(String header) {
    if (header == null) return;
    String[] parts = header.split("=", 2);
    if (!header.endsWith("=shard-key")) {
      withShardKey.remove(parts[0]);
      return;
    }
    if (withShardKey.size() >= COLLECTIONS_MAX) withShardKey.clear();
    withShardKey.add(parts[0]);
  }

  /**
   * Returns the UUID of the referenced entity, or the ring token of its shard key value. Null if
   * there is only one shard or the reference is malformed.
   */
  String placementOf(String namespace, String reference) {
    if (!isSharded) return null;
    Matcher parts = urn.matcher(reference);
    boolean isUrn = parts.matches();
    if (!isUrn) parts = id.matcher(reference);
    if (!parts.matches()) return null;
    boolean isKeyed = withShardKey.contains(namespace + "/" + parts.group(1));
    if (isUrn) {
      String uuid = parts.group(2).toLowerCase(Locale.ROOT);
      return isKeyed ? uuid.substring(0, 8) + "00000000" : uuid;
    }
    if (isKeyed) return tokenOfPrefix(parts.group(2).split(":", 2)[0]);
    return Urn.uuidOfKey(namespace, parts.group(1), parts.group(2)).toString();
  }

  /** Returns the ring token of a shard key value, or null if there is only one shard. */
  String placementOfValue(JsonNode shardKey) {
    if (!isSharded || !shardKey.isTextual()) return null;
    return tokenOfPrefix(shardKey.asText().replace("%", "%25").replace(":", "%3A"));
  }

  /** Returns the URL of the leader of the placement's shard, or null if it is unknown. */
  String leaderOf(String placement) {
    if (placement == null) return null;
    long token =
        placement.length() == 16
            ? Long.parseUnsignedLong(placement, 16)
            : RingToken.ofUuid(placement);
    Map.Entry<Long, String> range = leaders.floorEntry(token);
    return range == null ? null : range.getValue();
  }

  private static String tokenOfPrefix(String prefix) {
    return "%08x00000000".formatted(RingToken.ofUuid(prefix) >>> 32);
  }
}
