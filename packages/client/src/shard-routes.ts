import { isThemisError } from '@themisdb/base';
import {
  collectionUuidNamespace,
  looksLikeUrn,
  tryUuid,
  uuidOfKey,
  type ShardMapAnswer,
} from '@themisdb/protocol';
import { loadTokenHash, type TokenHash } from '@themisdb/sharding';

export interface ShardRoute {
  readonly first: bigint;
  readonly shard: string;
  readonly leaderUrl: string | undefined;
}

/** While a range moves the map changes with every step; it is fetched at most this often. */
const refreshMs = 1000;
const uuidNamespacesMax = 1000;

/**
 * The client's copy of the shard map. Any node answers any request, so an outdated copy costs a hop and
 * nothing else. Each answer names the version that its node knows; another version makes the client fetch it.
 */
export class ShardRoutes {
  #isSharded = false;
  #map: { version: string; routes: readonly ShardRoute[]; hash: TokenHash } | undefined;
  /** The node that named another version. */
  #source: string | undefined;
  #nextRefreshMs = 0;
  readonly #uuidNamespaces = new Map<string, Uint8Array>();

  /** Records the header X-Themis-Shard-Map of an answer. */
  heard(origin: string, version: string | undefined): void {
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

  /** Keeps the old map if no new one is to be had. */
  async refresh(fetchFrom: (origin: string) => Promise<ShardMapAnswer>): Promise<void> {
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

  /** Undefined with one shard, where nobody needs it, and for a reference that the server will refuse. */
  uuidOf(namespace: string, reference: string): string | undefined {
    if (!this.#isSharded) return undefined;
    if (looksLikeUrn(reference)) return tryUuid(reference.slice(-36));
    const end = reference.search(/[/:]/);
    if (end <= 0) return undefined;
    return uuidOfKey(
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
