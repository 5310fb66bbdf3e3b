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
 * The client's copy of the shard map. Any node answers any request, so an outdated copy costs a hop
 * and nothing else. Each answer names the version that its node knows; another version makes the
 * client fetch it.
 */
final class ShardRoutes {
  /** While a range moves the map changes with every step; it is fetched at most this often. */
  private static final Duration REFRESH = Duration.ofSeconds(1);

  private static final Pattern urn = Pattern.compile("(?i)urn:themis:.*:([0-9a-f-]{36})");
  private static final Pattern id = Pattern.compile("(?s)([^/:]+)[/:](.+)");

  /** By the first token of each range. */
  private volatile NavigableMap<Long, String> leaders = new TreeMap<>();

  private volatile boolean isSharded;
  private String version;
  private String source;
  private Deadline pause = Deadline.after(Duration.ZERO);

  /** Records the header X-Themis-Shard-Map of an answer, which may be null. */
  synchronized void heard(String origin, String named) {
    if (named == null || named.equals(version)) return;
    isSharded = true;
    source = origin;
  }

  /** The node to fetch the map from; null unless that is due. */
  synchronized String beginRefresh() {
    if (source == null || pause.remainingNanos() > 0) return null;
    pause = Deadline.after(REFRESH);
    String origin = source;
    source = null;
    return origin;
  }

  synchronized void keep(JsonNode answer) {
    NavigableMap<Long, String> next = new TreeMap<>(Long::compareUnsigned);
    for (JsonNode range : answer.path("ranges")) {
      long first = Long.parseUnsignedLong(range.path("first").asText(), 16);
      next.put(first, range.path("leader_url").textValue());
    }
    leaders = next;
    version = answer.path("version").asText();
    source = null;
  }

  /** Null with one shard, where nobody needs it, and for a reference that names nothing. */
  String uuidOf(String namespace, String reference) {
    if (!isSharded) return null;
    Matcher parts = urn.matcher(reference);
    if (parts.matches()) return parts.group(1).toLowerCase(Locale.ROOT);
    parts = id.matcher(reference);
    if (!parts.matches()) return null;
    return Urn.uuidOfKey(namespace, parts.group(1), parts.group(2)).toString();
  }

  /** Null if it is not known. */
  String leaderOf(String uuid) {
    Map.Entry<Long, String> range = uuid == null ? null : leaders.floorEntry(Token.ofUuid(uuid));
    return range == null ? null : range.getValue();
  }
}
