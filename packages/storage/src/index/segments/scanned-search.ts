// The segments of an index are deleted when it is dropped, or its collection truncated. An older snapshot still has the
// records, so its searches score them one by one, as they do the transaction's own writes.
import { compareBytes, type Value } from '@themisdb/base';
import type { KvSnapshot } from '@themisdb/kv';
import type { Uuid } from '@themisdb/protocol';
import { tokenOf } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import {
  scoreOf,
  type InMemoryIndex,
  type SearchHit,
  type SearchRequest,
} from '../../contract/search-index.ts';
import type { StoredRecord } from '../../contract/transaction.ts';
import { rangeOf, space } from '../../format/keys.ts';
import { CommittedRecord } from '../../format/record.ts';
import type { ShardState } from '../../mvcc/shard-state.ts';
import { sizedScan } from '../../mvcc/sized-scan.ts';
import type { EntityChange } from './entity-change.ts';
import { noSlots } from './slot-sets.ts';

/** One scan finds this many hits. A caller that reads on causes another scan. */
const hitsPerScan = 10_000;
const hitsPerBatch = 32;

interface Ranked {
  readonly uuid: Uuid;
  readonly key: Uint8Array;
  readonly score: number;
}

/** The same as `hitOrder`, with record keys that are known already. */
const bestFirst = (a: Ranked, b: Ranked): number => b.score - a.score || compareBytes(a.key, b.key);

/** Searches a snapshot without an index. The generators yield often, so that the caller can pause. */
export class ScannedSearch {
  readonly #context: Pick<ShardState, 'engine' | 'keys'>;
  readonly #snapshot: KvSnapshot;
  readonly #collection: CollectionInfo;
  readonly #empty: InMemoryIndex;
  readonly #changed: ReadonlyMap<Uuid, StoredRecord | undefined>;

  /** @param empty An empty segment of the index. */
  constructor(
    context: Pick<ShardState, 'engine' | 'keys'>,
    snapshot: KvSnapshot,
    collection: CollectionInfo,
    empty: InMemoryIndex,
    changes: readonly EntityChange[],
  ) {
    this.#context = context;
    this.#snapshot = snapshot;
    this.#collection = collection;
    this.#empty = empty;
    this.#changed = new Map(changes.map(({ uuid, after }) => [uuid, after]));
  }

  async *hits(request: SearchRequest): AsyncGenerator<readonly SearchHit[], void> {
    const search = this.#empty.search(request, noSlots);
    let last: Ranked | undefined;
    do {
      const best: Ranked[] = [];
      for await (const records of this.#records(request.among)) {
        for (const record of records) {
          const scoring = scoreOf(search, record);
          let next = scoring.next();
          for (; next.done !== true; next = scoring.next()) yield [];
          const score = next.value;
          if (score === undefined) continue;
          const hit = { uuid: record.uuid, key: this.#keyOf(record.uuid), score };
          if (last === undefined || bestFirst(last, hit) < 0) best.push(hit);
        }
        if (best.length > 2 * hitsPerScan) best.sort(bestFirst).splice(hitsPerScan);
        yield [];
      }
      best.sort(bestFirst).splice(hitsPerScan);
      last = best[hitsPerScan - 1];
      while (best.length > 0) yield await this.#withRecords(best.splice(0, hitsPerBatch));
    } while (last !== undefined);
  }

  /** Passes the statistics of each record to `add`. */
  async *measure(
    query: Value,
    among: ReadonlySet<Uuid> | undefined,
    add: (numbers: readonly number[]) => void,
  ): AsyncGenerator<void, void> {
    const zeros = this.#empty.measure!(query, noSlots);
    let step = zeros.next();
    while (step.done !== true) step = zeros.next();
    add(step.value);
    for await (const records of this.#records(among)) {
      for (const record of records) add(this.#empty.measureOf!(query, record));
      yield;
    }
  }

  /** Whether the snapshot has no committed record of the collection. */
  async isEmpty(): Promise<boolean> {
    for await (const records of this.#committedRecords()) if (records.length > 0) return false;
    return true;
  }

  async *#records(among: ReadonlySet<Uuid> | undefined): AsyncGenerator<StoredRecord[], void> {
    for await (const records of this.#committedRecords())
      yield records.filter(({ uuid }) => !this.#changed.has(uuid) && among?.has(uuid) !== false);
    for (const [uuid, record] of this.#changed)
      if (record !== undefined && among?.has(uuid) !== false) yield [record];
  }

  async *#committedRecords(): AsyncGenerator<StoredRecord[], void> {
    const { engine, keys } = this.#context;
    const range = rangeOf(keys.owned(space.record, this.#collection.id));
    const options = { snapshot: this.#snapshot, batchEntries: 64 };
    for await (const batch of sizedScan(engine, range, options))
      yield batch.map(({ key, value }) => new CommittedRecord(this.#collection, key, value));
  }

  #keyOf(uuid: Uuid): Uint8Array {
    return this.#context.keys.record(this.#collection.id, tokenOf(this.#collection, uuid), uuid);
  }

  async #withRecords(hits: readonly Ranked[]): Promise<SearchHit[]> {
    const keys = hits.map(({ key }) => key);
    const values = await this.#context.engine.multiGet(keys, { snapshot: this.#snapshot });
    return hits.map(({ uuid, key, score }, i) => ({
      score,
      record: this.#changed.get(uuid) ?? new CommittedRecord(this.#collection, key, values[i]!),
    }));
  }
}
