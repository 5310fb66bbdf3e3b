package org.themisdb;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The client's cached shard map. A stale map only costs a forwarding hop, because any node can
 * serve any request. Responses carry the map's version, and a mismatch triggers a refresh.
 */
final class ShardRoutes {
  /** The minimum interval between refreshes. The shard map changes often during a range move. */
  private static final Duration REFRESH = Duration.ofSeconds(1);

  private static final Pattern urn = Pattern.compile("(?i)urn:themis:.*:([0-9a-f-]{36})");
  private static final Pattern id = Pattern.compile("(?s)([^/:]+)[/:](.+)");

  /** Leader URLs, keyed by the first ring token of each range. */
  private volatile NavigableMap<Long, String> leaders = new TreeMap<>();

  private volatile boolean isSharded;
  private String version;
  private String source;
  private Deadline pause = Deadline.after(Duration.ZERO);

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

  /**
   * Returns the UUID of the referenced entity, or null if there is only one shard or the reference
   * is malformed.
   */
  String uuidOf(String namespace, String reference) {
    if (!isSharded) return null;
    Matcher parts = urn.matcher(reference);
    if (parts.matches()) return parts.group(1).toLowerCase(Locale.ROOT);
    parts = id.matcher(reference);
    if (!parts.matches()) return null;
    return Urn.uuidOfKey(namespace, parts.group(1), parts.group(2)).toString();
  }

  /** Returns the URL of the leader of the entity's shard, or null if it is unknown. */
  String leaderOf(String uuid) {
    Map.Entry<Long, String> range = uuid == null ? null : leaders.floorEntry(RingToken.ofUuid(uuid));
    return range == null ? null : range.getValue();
  }
}
