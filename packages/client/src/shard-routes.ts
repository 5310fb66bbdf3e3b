import { isThemisError } from '@themisdb/base';
import {
  collectionUuidNamespace,
  looksLikeUrn,
  tryUuid,
  uuidOfPlainKey,
  type ShardMapResponse,
} from '@themisdb/protocol';
import { loadTokenHash, type TokenHash } from '@themisdb/sharding';

export interface ShardRoute {
  readonly first: bigint;
  readonly shard: string;
  readonly leaderUrl: string | undefined;
}

/** The minimum interval between refreshes. The shard map changes often during a range move. */
const refreshMs = 1000;
const uuidNamespacesMax = 1000;

/**
 * The client's cached shard map. A stale map only costs a forwarding hop, because any node can
 * serve any request. Responses carry the map's version, and a mismatch triggers a refresh.
 */
export class ShardRoutes {
  #isSharded = false;
  #map: { version: string; routes: readonly ShardRoute[]; hash: TokenHash } | undefined;
  /** The node that reported a different shard map version. */
  #source: string | undefined;
  #nextRefreshMs = 0;
  readonly #uuidNamespaces = new Map<string, Uint8Array>();

  /** Records the shard map version from a response's `X-Themis-Shard-Map` header. */
  recordVersion(origin: string, version: string | undefined): void {
    if (version === undefined) return;
    this.#isSharded = true;
    if (version !== this.#map?.version) this.#source = origin;
  }

  get isSharded(): boolean {
    return this.#isSharded;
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
   * Returns the UUID of the referenced entity, or undefined if there is only one shard or the
   * reference is malformed.
   */
  uuidOf(namespace: string, reference: string): string | undefined {
    if (!this.#isSharded) return undefined;
    if (looksLikeUrn(reference)) return tryUuid(reference.slice(-36));
    const end = reference.search(/[/:]/);
    if (end <= 0) return undefined;
    return uuidOfPlainKey(
      this.#uuidNamespace(namespace, reference.slice(0, end)),
      reference.slice(end + 1),
    );
  }

  routeOf(uuid: string | undefined): ShardRoute | undefined {
    if (uuid === undefined || this.#map === undefined) return undefined;
    const token = this.#map.hash(uuid);
    return this.#map.routes.findLast(({ first }) => first <= token);
  }

  #uuidNamespace(namespace: string, collection: string): Uint8Array {
    const name = `${namespace}/${collection}`;
    let known = this.#uuidNamespaces.get(name);
    if (known === undefined) {
      if (this.#uuidNamespaces.size >= uuidNamespacesMax) this.#uuidNamespaces.clear();
      this.#uuidNamespaces.set(name, (known = collectionUuidNamespace(namespace, collection)));
    }
    return known;
  }
}
