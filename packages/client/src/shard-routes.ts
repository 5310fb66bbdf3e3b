import { isThemisError, type Value, type Awaitable } from '@themisdb/base';
import {
  uuidNamespaceOf,
  looksLikeUrn,
  tryUuid,
  uuidOfPlainKey,
  type BatchPutItem,
  type ShardMapResponse,
} from '@themisdb/protocol';
import {
  loadTokenHash,
  type TokenHash,
  prefixOfKey,
  prefixOfValue,
  ringRangeOfPrefix,
  tokenOfShardKey,
  tokenText,
} from '@themisdb/sharding';

export interface ShardRoute {
  readonly first: bigint;
  readonly shard: string;
  readonly leaderUrl: string | undefined;
}

/** The minimum interval between refreshes. The shard map changes often during a range move. */
const refreshMs = 1000;
const collectionsMax = 1000;
const queriesMax = 1000;
const queryLengthMax = 8192;
const tokenLength = 16;
/** The ring token of the whole tables. */
const wholeToken = '0000000100000000';

/**
 * The client's cached copy of the shard map, which says which node leads each shard. An outdated copy is
 * harmless, because any node forwards a request to the right one. Every response carries the version of the
 * current map, and the client fetches the map again if that version differs from its own.
 */
export class ShardRoutes {
  /** Whether the database has several shards. Undefined until the first response arrives. */
  #isSharded: boolean | undefined;
  #map: { version: string; routes: readonly ShardRoute[]; hash: TokenHash } | undefined;
  /** The node that reported a different version of the shard map. The new map is fetched from this node. */
  #source: string | undefined;
  #nextRefreshMs = 0;
  /** The shard key attribute of each collection that is known to have one, by `namespace/collection`. */
  readonly #withShardKey = new Map<string, string>();
  /** The ring token of each table that is known to be whole, by `namespace/collection`. */
  readonly #whole = new Map<string, string>();
  readonly #byUuid = new Set<string>();
  /**
   * For each namespace that is known to keep all its data on one shard, the ring token (hash) that selects
   * this shard.
   */
  readonly #colocated = new Map<string, string>();
  /** The `X-Themis-Routing-Parameter` of each query text. */
  readonly #routingParameters = new Map<string, string>();

  /** Records the shard map version from a response's `X-Themis-Shard-Map` header. */
  recordVersion(origin: string, version: string | undefined): void {
    this.#isSharded ||= version !== undefined;
    if (version === undefined) return;
    if (version !== this.#map?.version) this.#source = origin;
  }

  get isSharded(): boolean {
    return this.#isSharded === true;
  }

  /** True until a response shows that there is only one shard. */
  get mayBeSharded(): boolean {
    return this.#isSharded !== false;
  }

  get hasMap(): boolean {
    return this.#map !== undefined;
  }

  get isRefreshDue(): boolean {
    return this.#source !== undefined && performance.now() >= this.#nextRefreshMs;
  }

  /** Refreshes the shard map. Keeps the cached map if the request fails or times out. */
  async refresh(fetchFrom: (origin: string) => Promise<ShardMapResponse>): Promise<void> {
    this.#nextRefreshMs = performance.now() + refreshMs;
    try {
      const { version, ranges } = await fetchFrom(this.#source!);
      const routes = ranges.map(({ first, shard_id: shard, leader_url: leaderUrl }) => {
        return { first: BigInt(`0x${first}`), shard, leaderUrl };
      });
      this.#map = { version, routes, hash: await loadTokenHash() };
    } catch (error) {
      if (!isThemisError(error)) throw error;
    } finally {
      this.#source = undefined;
    }
  }

  /**
   * Returns the value that determines the shard of an entity. This is normally the entity's UUID. If the
   * collection has a shard key, it is the ring token (hash) of the shard key value instead. There is no
   * result if the reference is malformed, or if the database is known to have only one shard.
   */
  placementOf(namespace: string, reference: string): string | undefined {
    if (this.#isSharded === false) return undefined;
    if (this.#colocated.has(namespace)) return this.#colocated.get(namespace);
    if (looksLikeUrn(reference)) {
      const uuid = tryUuid(reference.slice(-36));
      const name = `${namespace}/${reference.split(':')[4]}`;
      if (this.#whole.has(name)) return this.#whole.get(name);
      return this.#withShardKey.has(name) ? uuid?.slice(0, 8).padEnd(tokenLength, '0') : uuid;
    }
    const end = reference.search(/[/:]/);
    if (end <= 0) return undefined;
    const [collection, key] = [reference.slice(0, end), reference.slice(end + 1)];
    const name = `${namespace}/${collection}`;
    if (this.#whole.has(name)) return this.#whole.get(name);
    if (this.#withShardKey.has(name)) return tokenText(ringRangeOfPrefix(prefixOfKey(key)).start);
    return uuidOfPlainKey(uuidNamespaceOf(namespace), key);
  }

  /**
   * Returns an entity reference by which a batch item can be routed to its shard. There is no such reference
   * if the item can go to any shard.
   */
  referenceOf(namespace: string, item: BatchPutItem | undefined): string | undefined {
    if (this.#isSharded === false || item === undefined || item === null) return undefined;
    if (typeof item.ref === 'string') return item.ref;
    const entity = (item.entity ?? {}) as Readonly<Record<string, Value | undefined>>;
    if (typeof entity['_key'] === 'string') return `${item.collection}/${entity['_key']}`;
    if (this.#whole.has(`${namespace}/${item.collection}`)) return `${item.collection}/any`;
    const encoded = this.#withShardKey.get(`${namespace}/${item.collection}`);
    const attribute = encoded && decodeURIComponent(encoded);
    const prefix = attribute && prefixOfValue(entity[attribute]);
    return prefix ? `${item.collection}/${prefix}` : undefined;
  }

  /** Returns the ring token of a shard key value, or undefined if there is only one shard. */
  async placementOfValue(shardKey: string | number): Promise<string | undefined> {
    const isKnown = this.isSharded && prefixOfValue(shardKey) !== undefined && (await canHash());
    return isKnown ? tokenText(tokenOfShardKey(shardKey)) : undefined;
  }

  /** Returns the placement of a query, if an earlier response has named the bind parameter that selects its shard. */
  placementOfQuery(
    namespace: string,
    text: string,
    params: Readonly<Record<string, unknown>>,
  ): Awaitable<string | undefined> {
    const [name, collection] = this.#routingParameters.get(text)?.split('=') ?? [];
    const value = name === undefined ? undefined : params[name];
    if (typeof value !== 'string' && typeof value !== 'number') return undefined;
    return collection === undefined
      ? this.placementOfValue(value)
      : this.placementOf(namespace, `${collection}/${value}`);
  }

  recordRoutingParameter(text: string, header: string | undefined): void {
    if (!this.isSharded || text.length > queryLengthMax) return;
    if (header === undefined) return void this.#routingParameters.delete(text);
    if (this.#routingParameters.size >= queriesMax) this.#routingParameters.clear();
    this.#routingParameters.set(text, header);
  }

  /**
   * If a namespace keeps all its data on one shard, returns the ring token that routes calls to that shard.
   * Returns undefined for any other namespace.
   */
  placementOfNamespace(namespace: string | undefined): string | undefined {
    return namespace === undefined ? undefined : this.#colocated.get(namespace);
  }

  /** Records how a collection or a namespace is placed, from `X-Themis-Placement` and `X-Themis-Shard-Key`. */
  recordRule(header: string | undefined, attribute = ''): Promise<void> | undefined {
    if (header === undefined) return undefined;
    const [name = '', rule] = header.split('=');
    if (rule === 'colocated') return this.#colocated.has(name) ? undefined : this.#colocate(name);
    this.#colocated.delete(name.split('/')[0]!);
    if (this.#whole.size >= collectionsMax) this.#whole.clear();
    if (rule?.startsWith('whole@') === true) this.#whole.set(name, rule.slice(-tokenLength));
    else this.#whole.delete(name);
    if (this.#byUuid.size >= collectionsMax) this.#byUuid.clear();
    if (rule === 'uuid') this.#byUuid.add(name);
    else this.#byUuid.delete(name);
    if (rule !== 'shard-key') return void this.#withShardKey.delete(name);
    if (this.#withShardKey.has(name)) return undefined;
    if (this.#withShardKey.size >= collectionsMax) this.#withShardKey.clear();
    return canHash().then((can) => void (can && this.#withShardKey.set(name, attribute)));
  }

  routeOf(placement: string | undefined): ShardRoute | undefined {
    if (placement === undefined || this.#map === undefined) return undefined;
    const token =
      placement.length === tokenLength ? BigInt(`0x${placement}`) : this.#map.hash(placement);
    return this.#map.routes.findLast(({ first }) => first <= token);
  }

  /** Returns the URL of the node that serves a call best. Every node reads the whole tables while the first shard has them. */
  leaderOf(placement: string | undefined, isWrite: boolean): string | undefined {
    const route = this.routeOf(placement);
    const isEverywhere = placement === wholeToken && route === this.#map?.routes[0];
    return isEverywhere && !isWrite ? undefined : route?.leaderUrl;
  }

  /** Whether the server has reported that a collection is spread over the shards by uuid. */
  isSpreadByUuid(namespace: string, collection: string | undefined): boolean {
    return this.#byUuid.has(`${namespace}/${collection}`);
  }

  async #colocate(namespace: string): Promise<void> {
    const placement = await this.placementOfValue(namespace);
    if (this.#colocated.size >= collectionsMax) this.#colocated.clear();
    if (placement !== undefined) this.#colocated.set(namespace, placement);
  }
}

/**
 * Loads the WebAssembly hash function that routing needs, and returns whether it is available. A web page's
 * content security policy may forbid WebAssembly. Calls then go to any node, which forwards them to the right
 * shard.
 */
function canHash(): Promise<boolean> {
  return loadTokenHash().then(
    () => true,
    () => false,
  );
}
