package org.themisdb;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;

/**
 * The client's cached copy of the shard map, which says which node leads each shard. An outdated
 * copy is harmless, because any node forwards a request to the right one. Every response carries
 * the version of the current map, and the client fetches the map again if that version differs from
 * its own.
 */
final class ShardRoutes {
  private static final int QUERIES_MAX = 1000;
  private static final int QUERY_LENGTH_MAX = 4096;

  /** The minimum interval between refreshes. The shard map changes often during a range move. */
  private static final Duration REFRESH = Duration.ofSeconds(1);

  private static final int COLLECTIONS_MAX = 1000;

  /** The ring token of the whole tables. */
  private static final long WHOLE_TOKEN = 1L << 32;

  private static final Pattern urn =
      Pattern.compile("(?i)urn:themis:.*:(.*):([0-9a-f]{8}-[0-9a-f-]{27})");
  private static final Pattern id = Pattern.compile("(?s)([^/:]+)[/:](.+)");

  /** Leader URLs, keyed by the first ring token of each range. */
  private volatile NavigableMap<Long, String> leaders = new TreeMap<>();

  /** The known shard keys, by {@code namespace/collection}. */
  private final Map<String, String> shardKeys = new ConcurrentHashMap<>();

  /**
   * For each namespace that is known to keep all its data on one shard, the ring token (hash) that
   * selects this shard.
   */
  private final Map<String, String> colocated = new ConcurrentHashMap<>();

  /** The ring token of each table that is known to be whole. */
  private final Map<String, String> whole = new ConcurrentHashMap<>();

  private final Set<String> byUuid = ConcurrentHashMap.newKeySet();

  /** The {@code X-Themis-Routing-Parameter} of each query text. */
  private final Map<String, String> parameters = new ConcurrentHashMap<>();

  private volatile boolean isSharded;
  private volatile boolean hasResponse;
  private String version;
  private String source;
  private Deadline pause = Deadline.after(Duration.ZERO);

  boolean isSharded() {
    return isSharded;
  }

  /** True until a response shows that there is only one shard. */
  boolean mayBeSharded() {
    return !hasResponse || isSharded;
  }

  synchronized boolean hasMap() {
    return version != null;
  }

  /** Records the shard map version from a response's {@code X-Themis-Shard-Map} header. */
  synchronized void recordVersion(String origin, String named) {
    if (named != null && !named.equals(version)) {
      isSharded = true;
      source = origin;
    }
    hasResponse = true;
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
      long first = Long.parseUnsignedLong(range.path("first").asString(), 16);
      next.put(first, range.path("leader_url").stringValue(null));
    }
    leaders = next;
    version = response.path("version").asString();
    source = null;
  }

  /**
   * Records how a collection or namespace is assigned to shards, as reported by the response
   * headers {@code X-Themis-Placement} and {@code X-Themis-Shard-Key}.
   */
  void recordRule(String header, String attribute) {
    if (header == null) return;
    String[] parts = header.split("=", 2);
    if (header.endsWith("=colocated")) {
      if (colocated.size() >= COLLECTIONS_MAX) colocated.clear();
      colocated.computeIfAbsent(parts[0], ShardRoutes::tokenOfPrefix);
      return;
    }
    colocated.remove(parts[0].split("/", 2)[0]);
    if (whole.size() >= COLLECTIONS_MAX) whole.clear();
    if (header.contains("=whole@")) whole.put(parts[0], header.split("@", 2)[1]);
    else whole.remove(parts[0]);
    if (byUuid.size() >= COLLECTIONS_MAX) byUuid.clear();
    if (header.endsWith("=uuid")) byUuid.add(parts[0]);
    else byUuid.remove(parts[0]);
    if (!header.endsWith("=shard-key")) {
      shardKeys.remove(parts[0]);
      return;
    }
    if (shardKeys.size() >= COLLECTIONS_MAX) shardKeys.clear();
    shardKeys.put(parts[0], URLDecoder.decode(attribute, StandardCharsets.UTF_8));
  }

  /**
   * Returns the value by which to route a call. In a namespace that keeps all its data on one
   * shard, this is the ring token of the namespace. In any other namespace, it is the given
   * default.
   */
  String placementIn(String namespace, String otherwise) {
    return colocated.getOrDefault(namespace, otherwise);
  }

  /**
   * Returns an entity reference by which a batch item can be routed to its shard. There is no such
   * reference if the item can go to any shard.
   */
  String referenceOf(String namespace, JsonNode item) {
    if (!item.isObject()) return item.stringValue(null);
    if (item.path("ref").isString()) return item.path("ref").stringValue(null);
    String collection = item.path("collection").asString("");
    JsonNode entity = item.path("entity");
    if (entity.path("_key").isString()) return collection + "/" + entity.path("_key").asString();
    if (whole.containsKey(namespace + "/" + collection)) return collection + "/any";
    String attribute = shardKeys.get(namespace + "/" + collection);
    if (attribute == null) return null;
    JsonNode value = entity.path(attribute);
    boolean isValid = value.isString() || value.isIntegralNumber();
    return isValid ? collection + "/" + prefixOf(value) : null;
  }

  /**
   * Returns the value that determines the shard of an entity. This is normally the entity's UUID.
   * If the collection has a shard key, it is the ring token (hash) of the shard key value instead.
   * There is no result if the reference is malformed, or if the database is known to have only one
   * shard.
   */
  String placementOf(String namespace, String reference) {
    if (!mayBeSharded()) return null;
    Matcher parts = urn.matcher(reference);
    boolean isUrn = parts.matches();
    if (!isUrn) parts = id.matcher(reference);
    if (!parts.matches()) return null;
    String token = whole.get(namespace + "/" + parts.group(1));
    if (token != null) return token;
    boolean isKeyed = shardKeys.containsKey(namespace + "/" + parts.group(1));
    if (isUrn) {
      String uuid = parts.group(2).toLowerCase(Locale.ROOT);
      return isKeyed ? uuid.substring(0, 8) + "00000000" : uuid;
    }
    if (isKeyed) return tokenOfPrefix(parts.group(2).split(":", 2)[0]);
    return Urn.uuidOfKey(namespace, parts.group(2)).toString();
  }

  /** Whether the collection of a batch item is known to be spread over the shards by UUID. */
  boolean isSpreadByUuid(String namespace, JsonNode item) {
    return byUuid.contains(namespace + "/" + item.path("collection").asString(""));
  }

  /** Returns the ring token of a shard key value, or null if there is only one shard. */
  String placementOfValue(JsonNode shardKey) {
    if (!isSharded || !shardKey.isString()) return null;
    return tokenOfPrefix(prefixOf(shardKey));
  }

  void recordParameter(String query, String header) {
    if (query == null || query.length() > QUERY_LENGTH_MAX) return;
    if (parameters.size() >= QUERIES_MAX) parameters.clear();
    if (header == null) parameters.remove(query);
    else parameters.put(query, header);
  }

  /** Routes a query by the bind parameter that an earlier response has named. */
  String placementOfQuery(String namespace, String query, JsonNode params) {
    String[] parts = parameters.getOrDefault(query, "").split("=", 2);
    JsonNode value = params.path(parts[0]);
    if (!value.isString() && !value.isIntegralNumber()) return null;
    return parts.length == 1
        ? tokenOfPrefix(prefixOf(value))
        : placementOf(namespace, parts[1] + "/" + value.asString());
  }

  /**
   * Returns the URL of the leader of the placement's shard, or null if it is unknown or of no use.
   * Every node reads the whole tables while the first shard has them.
   */
  String leaderOf(String placement, boolean isWrite) {
    if (placement == null) return null;
    long token =
        placement.length() == 16
            ? Long.parseUnsignedLong(placement, 16)
            : RingToken.ofUuid(placement);
    Map.Entry<Long, String> range = leaders.floorEntry(token);
    if (range == null || (token == WHOLE_TOKEN && range.getKey() == 0 && !isWrite)) return null;
    return range.getValue();
  }

  private static String prefixOf(JsonNode value) {
    return value.asString().replace("%", "%25").replace(":", "%3A");
  }

  private static String tokenOfPrefix(String prefix) {
    return "%08x00000000".formatted(RingToken.ofUuid(prefix) >>> 32);
  }
}
