import { assert, compareBytes } from '@themisdb/base';
import type {
  KvEngine,
  KvEntry,
  KvRange,
  KvSnapshot,
  ReadOptions,
  ScanOptions,
} from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { ShardMap } from '@themisdb/sharding';
import { mergeSorted, type ShardSnapshot } from '@themisdb/storage';
import {
  decodeCount,
  encodeCount,
  KeySpace,
  metaName,
  noShard,
  onShard,
  partsOfRange,
  space,
  spaceOf,
  tokenOfKey,
} from '@themisdb/storage/internal';

/** The state of every shard at one moment; of one shard alone for a transaction that is likely to need no other. */
export class DistributedSnapshot implements KvSnapshot {
  readonly states: ReadonlyMap<number, ShardSnapshot>;
  /** Which shard had which tokens at that moment. */
  readonly map: ShardMap;
  /** Ids of the shards that owned tokens. */
  readonly shards: readonly number[];
  /** Whether a shard was needed whose state is not there. */
  isTooNarrow = false;

  constructor(states: ReadonlyMap<number, ShardSnapshot>, map: ShardMap) {
    this.states = states;
    this.map = map;
    this.shards = map.shards;
  }

  /** WRITE_CONFLICT where the snapshot has only one shard, and the transaction needs another. */
  at(shard: number): ShardSnapshot {
    const state = this.states.get(shard);
    if (state !== undefined) return state;
    this.isTooNarrow = true;
    throw themisError('WRITE_CONFLICT', {
      message: 'the transaction concerns more shards than it began with; run it again',
    });
  }

  release(): void {
    for (const state of this.states.values()) state.release();
  }
}

/**
 * Reads the engines of several shards as if they were one, whose keys name no shard: each key at the shard that has its
 * token, and ranges of all shards in one order.
 */
export class DistributedEngine implements Pick<KvEngine, 'get' | 'multiGet' | 'scan'> {
  async get(key: Uint8Array, options?: ReadOptions): Promise<Uint8Array | undefined> {
    const [value] = await this.multiGet([key], options);
    return value;
  }

  async multiGet(
    keys: readonly Uint8Array[],
    options?: ReadOptions,
  ): Promise<(Uint8Array | undefined)[]> {
    const snapshot = snapshotOf(options);
    const out = new Array<Uint8Array | undefined>(keys.length).fill(undefined);
    const wanted = new Map<number, { keys: Uint8Array[]; places: number[] }>();
    const counts: Promise<void>[] = [];
    keys.forEach((key, i) => {
      const token = tokenOfKey(key);
      if (token === undefined) {
        counts.push(this.#sum(snapshot, key).then((sum) => void (out[i] = sum)));
        return;
      }
      const shard = snapshot.map.shardOf(token);
      let at = wanted.get(shard);
      if (at === undefined) wanted.set(shard, (at = { keys: [], places: [] }));
      at.keys.push(onShard(key, shard));
      at.places.push(i);
    });
    await Promise.all(
      [...wanted].map(async ([shard, at]) => {
        const values = await snapshot.at(shard).get(at.keys);
        values.forEach((value, i) => (out[at.places[i]!] = value));
      }),
    );
    await Promise.all(counts);
    return out;
  }

  async *scan(range: KvRange, options?: ScanOptions): AsyncIterableIterator<KvEntry[]> {
    const states = snapshotOf(options);
    const { gte, lt } = range;
    assert(gte !== undefined && lt !== undefined, 'a scan over shards has two bounds');
    const { snapshot: _, ...rest } = options ?? {};
    const batches =
      spaceOf(gte) === space.index || spaceOf(gte) === space.version
        ? this.#merged(states, { gte, lt }, rest)
        : this.#oneAfterTheOther(states, { gte, lt }, rest);
    let left = options?.limit ?? Infinity;
    if (left <= 0) return;
    for await (const batch of batches) {
      if (batch.length === 0) continue;
      const entries = batch.length > left ? batch.slice(0, left) : batch;
      left -= entries.length;
      yield entries;
      if (left <= 0) return;
    }
  }

  /** The number of entities is the sum of those of all shards. */
  async #sum(states: DistributedSnapshot, key: Uint8Array): Promise<Uint8Array> {
    const counts = await Promise.all(
      states.shards.map(async (shard) => {
        const [count] = await states.at(shard).get([onShard(key, shard)]);
        return decodeCount(count);
      }),
    );
    return encodeCount(counts.reduce((sum, count) => sum + count, 0));
  }

  /** Records and history: in the order of tokens, as the shards are. */
  async *#oneAfterTheOther(
    states: DistributedSnapshot,
    { gte, lt }: Required<KvRange> & { readonly gte: Uint8Array; readonly lt: Uint8Array },
    options: Omit<ScanOptions, 'snapshot'>,
  ): AsyncGenerator<KvEntry[]> {
    const parts = partsOfRange(states.map, gte, lt);
    if (options.reverse === true) parts.reverse();
    const cursors = parts.map(
      ({ shard, ...range }) => new BatchCursor(states.at(shard).scan(range, options)),
    );
    // Those next in turn read their first batch meanwhile, unless that is likely to be all that is wanted.
    const ahead = (options.limit ?? Infinity) <= aheadEntriesMin ? 1 : aheadMax;
    const filling: Promise<void>[] = [];
    try {
      for (const [n, cursor] of cursors.entries()) {
        while (filling.length < Math.min(n + ahead, cursors.length)) {
          const filled = cursors[filling.length]!.fill();
          // Whoever gets there hears of an error.
          filled.catch(() => undefined);
          filling.push(filled);
        }
        for (await filling[n]; cursor.head !== undefined; await cursor.fill()) yield cursor.take();
      }
    } finally {
      await Promise.all(cursors.slice(0, filling.length).map((cursor) => cursor.close()));
    }
  }

  /** Index entries are ordered by value on each shard, changes by version. */
  async *#merged(
    states: DistributedSnapshot,
    { gte, lt }: { readonly gte: Uint8Array; readonly lt: Uint8Array },
    options: Omit<ScanOptions, 'snapshot'>,
  ): AsyncGenerator<KvEntry[]> {
    const sign = options.reverse === true ? -1 : 1;
    // A shard that has given all its tokens away still has the changes that were made on it.
    const ids = spaceOf(gte) === space.version ? [...states.states.keys()] : states.shards;
    const shards = ids.map((shard) => {
      const range = { gte: onShard(gte, shard), lt: onShard(lt, shard) };
      return ofNoShards(states.at(shard).scan(range, options));
    });
    yield* mergeSorted(shards, (a, b) => sign * compareBytes(a.key, b.key));
  }
}

/** The edition of a collection is that of its parts on all shards. */
export async function collectionVersionOnShards(
  snapshot: KvSnapshot,
  collectionId: number,
): Promise<string | undefined> {
  const states = snapshotOf({ snapshot });
  const answers = await Promise.all(
    states.shards.map((shard) =>
      states.at(shard).get([new KeySpace(shard).meta(metaName.collectionVersion, collectionId)]),
    ),
  );
  const collectionVersions = answers.flat();
  if (collectionVersions.includes(undefined)) return undefined;
  return states.shards
    .map((shard, n) => `${shard}:${decodeCount(collectionVersions[n])}`)
    .join(' ');
}

async function* ofNoShards(batches: AsyncIterable<KvEntry[]>): AsyncGenerator<KvEntry[], void> {
  for await (const batch of batches) yield batch.map(ofNoShard);
}

/** Shards that read at the same time for one scan. */
const aheadMax = 4;
const aheadEntriesMin = 100;

class BatchCursor {
  readonly #batches: AsyncIterator<KvEntry[]>;
  #batch: KvEntry[] = [];
  at = 0;

  constructor(batches: AsyncIterableIterator<KvEntry[]>) {
    this.#batches = batches;
  }

  get head(): KvEntry | undefined {
    return this.#batch[this.at];
  }

  async fill(): Promise<void> {
    const next = await this.#batches.next();
    this.#batch = next.done === true ? [] : next.value.map(ofNoShard);
    this.at = 0;
  }

  /** The rest of the batch. */
  take(): KvEntry[] {
    return this.at === 0 ? this.#batch : this.#batch.slice(this.at);
  }

  async close(): Promise<void> {
    await this.#batches.return?.();
  }
}

function ofNoShard({ key, value }: KvEntry): KvEntry {
  return { key: onShard(key, noShard), value };
}

function snapshotOf(options: ReadOptions | undefined): DistributedSnapshot {
  const snapshot = options?.snapshot;
  assert(snapshot instanceof DistributedSnapshot, 'several shards are read at a moment');
  return snapshot;
}
