import { randomUUID } from 'node:crypto';
import type { RedisClientType } from '@redis/client';
import { hasCode, parseJson, stringifyJson, type ThemisClient } from '@themisdb/client';
import { formatUrn, parseUrn } from '@themisdb/protocol';

const entityTtlMs = 300_000;
const missingTtlMs = 5_000;
const leaseTtlMs = 10_000;
const leasePrefix = 'lease ';

const setIfLeased = `if redis.call('GET', KEYS[1]) == ARGV[1] then
  redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
end`;

/**
 * A read-through cache in Redis for the entities of one namespace, keyed by URN and invalidated by the
 * change feed. Applications write to ThemisDB as usual. A cached entity is stale only until `follow` has
 * seen the write.
 *
 * A reader could load an entity, be overtaken by a write and its invalidation, and then cache the old
 * version. Leases prevent that, as in "Scaling Memcache at Facebook": a reader first puts a lease under
 * the key, an invalidation deletes the lease, and only a reader whose lease is still there may fill the key.
 */
export class RedisCache {
  readonly #themis: ThemisClient;
  readonly #redis: RedisClientType;
  readonly #namespace: string;

  constructor(themis: ThemisClient, redis: RedisClientType, namespace: string) {
    this.#themis = themis.namespace(namespace);
    this.#redis = redis;
    this.#namespace = namespace;
  }

  /** Returns the entity, or null if it does not exist. */
  async get(urn: string): Promise<unknown> {
    const parsed = parseUrn(urn);
    if (parsed.namespace !== this.#namespace)
      throw new Error(`${urn} is not in the namespace ${this.#namespace}`);
    // The feed writes UUIDs in lower case.
    const key = formatUrn(parsed);
    const cached = await this.#redis.get(key);
    if (cached !== null && !cached.startsWith(leasePrefix)) return parseJson(cached);

    const lease = leasePrefix + randomUUID();
    await this.#redis.set(key, lease, {
      condition: 'NX',
      expiration: { type: 'PX', value: leaseTtlMs },
    });
    const entity = (await this.#themis.get(key)) ?? null;
    const ttlMs = entity === null ? missingTtlMs : entityTtlMs;
    await this.#redis.eval(setIfLeased, {
      keys: [key],
      arguments: [lease, stringifyJson(entity), String(ttlMs)],
    });
    return entity;
  }

  /**
   * Invalidates changed entities until `signal` aborts. Run it in one process. Its resume token is kept in
   * Redis, so after a restart it catches up on the writes that it missed.
   */
  async follow(signal: AbortSignal): Promise<void> {
    const tokenKey = `themis:resume-token:${this.#namespace}`;
    let after = (await this.#redis.get(tokenKey)) ?? (await this.#startOver());
    while (!signal.aborted) {
      await this.#redis.set(tokenKey, after);
      try {
        const page = await this.#themis.readChanges({ after, waitMs: 25_000, signal });
        // A truncation, a drop or a schema change has no URN, and concerns the whole collection.
        for (const { urn, collection } of page.changes)
          await (urn === undefined ? this.#clear(collection) : this.#redis.del(urn));
        after = page.next;
      } catch (error) {
        if (signal.aborted) return;
        // The resume token has expired or predates a restore, so the cache has to start over.
        if (!hasCode(error, 'CHANGES_TRIMMED', 'INVALID_FIELD')) throw error;
        after = await this.#startOver();
      }
    }
  }

  /**
   * Clears the cache and returns a new resume token. The token is obtained first, so that the feed
   * includes every write made during the clearing.
   */
  async #startOver(): Promise<string> {
    const { next } = await this.#themis.readChanges({ after: 'now' });
    await this.#clear('*');
    return next;
  }

  async #clear(collection: string): Promise<void> {
    const MATCH = `urn:themis:*:${this.#namespace}:${collection}:*`;
    for await (const keys of this.#redis.scanIterator({ MATCH, COUNT: 1000 }))
      if (keys.length > 0) await this.#redis.unlink(keys);
  }
}
