// A pinned state lives in the memory of one node. If that node stops, the reader continues at its timestamp on the shard's
// next leader, whose history has the same rows:
//
// 1. The transaction takes a newer snapshot of all shards, and takes another whenever that one is lost too.
// 2. Records are read as of the timestamp, as for time travel. That needs no memory, however much has been written since.
// 3. Indexes and counts have no history. At their first use, one scan of the table finds the rows that have changed, and
//    derives the patches that undo those changes.
//
// Invariant: a read returns exactly what the lost state had, or else fails with WRITE_CONFLICT.
import { prefixEnd, type Env } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { KvEntry, ScanOptions } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import {
  type OwnedRanges,
  type SchemaVersions,
  type ShardSnapshot,
  type Timestamp,
  keyText,
  type CatalogView,
  unread,
} from '@themisdb/storage';
import {
  coversRanges,
  decodeCount,
  encodeCount,
  idAtEnd,
  isMeta,
  KeySpace,
  metaName,
  onShard,
  rangeOf,
  space,
  spaceOf,
  timestampOf,
  tokenOfKey,
} from '@themisdb/storage/format';
import { indexEntriesOf, type KeyRange } from '@themisdb/storage/indexes';
import { mergeScan, type ShardContext } from '@themisdb/storage/commit';
import { recordVersions, type RecordVersions } from './record-versions.ts';
import { SortedTexts } from '@themisdb/storage/mvcc';
import { type Patch } from '@themisdb/storage/participant';
import { ringTokenOf } from '@themisdb/sharding';
import { collectionOfKey } from '@themisdb/storage/catalog';
import type { ClusterSnapshot } from './snapshot-provider.ts';

/** Identifies a state that was lost. */
export interface LostState {
  readonly shard: number;
  readonly owned: OwnedRanges;
  readonly schema: SchemaVersions;
}

export interface PastStatesDeps extends Pick<ShardContext, 'encoderOf'> {
  readonly env: Pick<Env, 'clock' | 'timers'>;
}

/** What undoes the writes to one table, on all shards. */
interface Undo {
  readonly patches: SortedTexts<Patch>;
  /** The number of rows at the timestamp, by shard. */
  readonly counts: Map<number, number>;
  readonly changedShards: Set<number>;
}

/** Beyond these sizes, repeating the transaction is cheaper than step 3. */
const scannedRowsMax = 10_000_000;
const patchBytesMax = 16 * 1024 * 1024;
const bytesPerPatch = 200;

/** The states of all shards at a timestamp, as one newer snapshot gives them. */
export class PastStates {
  readonly newer: ClusterSnapshot;
  readonly #deps: PastStatesDeps;
  readonly #timestamp: Timestamp;
  readonly #catalog: CatalogView;
  readonly #undos = new Map<number, Promise<Undo>>();
  #patchBytes = 0;

  constructor(
    deps: PastStatesDeps,
    newer: ClusterSnapshot,
    timestamp: Timestamp,
    catalog: CatalogView,
  ) {
    this.#deps = deps;
    this.newer = newer;
    this.#timestamp = timestamp;
    this.#catalog = catalog;
  }

  async get(
    lost: LostState,
    keys: readonly Uint8Array[],
    bytesMax?: number,
  ): Promise<(Uint8Array | undefined)[]> {
    const values = await this.#successorOf(lost).get(keys, false, bytesMax);
    for (const [i, key] of keys.entries())
      if (values[i] !== unread) values[i] = await this.#valueOf(lost, key, values[i]);
    return values;
  }

  /** The caller applies the limit. */
  async *scan(
    lost: LostState,
    range: KeyRange,
    { reverse = false, batchEntries }: ScanOptions,
  ): AsyncGenerator<KvEntry[], void> {
    const state = this.#successorOf(lost);
    const table = this.#table(lost, collectionOfKey(this.#catalog, range.gte));
    const where = spaceOf(range.gte);
    if (where === space.record && !reverse) {
      for await (const versions of this.#versionsIn(state, range, batchEntries))
        yield versions.flatMap(({ key, past }) => (past ? { key, value: past } : []));
      return;
    }
    if (where !== space.index && where !== space.placed) throw noHistory();
    const { patches } = await this.#undoOf(table);
    const sources = {
      own: patches.slice(keyText(range.gte), keyText(range.lt)),
      fromEngine: (entry: KvEntry) => entry,
      fromOwn: ({ key, value }: Patch) => value && { key, value },
    };
    const entries = state.scan(range, { reverse, batchEntries });
    for await (const { rows } of mergeScan(entries, sources, reverse)) yield rows;
  }

  /** Returns a state in which a search index is as it was. Such an index cannot be patched from another node. */
  async withSameIndex(lost: LostState, indexId: number): Promise<ShardSnapshot> {
    const state = this.#successorOf(lost);
    const table = this.#table(lost, this.#catalog.indexById(indexId)?.collectionId);
    const { changedShards } = await this.#undoOf(table);
    if (changedShards.has(lost.shard)) throw noHistory();
    return state;
  }

  async #valueOf(
    lost: LostState,
    key: Uint8Array,
    newest: Uint8Array | undefined,
  ): Promise<Uint8Array | undefined> {
    const where = spaceOf(key);
    // An idempotency record never changes, and one that is newer must be found as well.
    if (where === space.dedup) return newest;
    if (isMeta(key, metaName.collectionVersion)) return undefined;
    if (isMeta(key, metaName.count)) {
      const { counts } = await this.#undoOf(this.#table(lost, idAtEnd(key)));
      return encodeCount(counts.get(lost.shard) ?? 0);
    }
    const table = this.#table(lost, collectionOfKey(this.#catalog, key));
    if (where === space.index || where === space.placed) {
      const patch = (await this.#undoOf(table)).patches.get(keyText(key));
      return patch === undefined ? newest : patch.value;
    }
    if (where !== space.record) throw noHistory();
    if (newest !== undefined && timestampOf(newest) <= this.#timestamp) return newest;
    const range = { gte: key, lt: prefixEnd(key)! };
    for await (const [found] of this.#versionsIn(this.#successorOf(lost), range))
      return found!.past;
    return undefined;
  }

  #successorOf({ shard, owned, schema }: LostState): ShardSnapshot {
    // Rows may have been on any shard in the meantime.
    for (const { historyStart } of this.newer.states.values())
      if (historyStart > this.#timestamp)
        throw cannotResume('the history no longer reaches back to it (see store.historyMs)');
    const state = this.newer.at(shard);
    if (!coversRanges(state.owned, owned) || !coversRanges(owned, state.owned))
      throw cannotResume(`rows have since moved to or from shard ${shard}`);
    return state.withSchema(schema);
  }

  /** The shards refuse to read a table of `schema` that has since been altered or truncated. */
  #table({ schema }: LostState, id: number | undefined): CollectionInfo {
    const entry = id === undefined ? undefined : this.#catalog.entry(id);
    if (entry === undefined || entry.historyStart > this.#timestamp) throw noHistory();
    if (schema.get(entry.info.id) !== entry.info.schemaVersion) throw noHistory();
    return entry.info;
  }

  #versionsIn(
    state: ShardSnapshot,
    range: KeyRange,
    batchEntries?: number,
  ): AsyncGenerator<RecordVersions[], void> {
    const scan = (part: KeyRange): AsyncIterable<KvEntry[]> => state.scan(part, { batchEntries });
    return recordVersions(scan, range, this.#timestamp);
  }

  #undoOf(table: CollectionInfo): Promise<Undo> {
    if (!this.#undos.has(table.id)) this.#undos.set(table.id, this.#findChanges(table));
    return this.#undos.get(table.id)!;
  }

  /** Step 3. It reads all shards, because the claim of a unique value lies on another shard than its row. */
  async #findChanges(table: CollectionInfo): Promise<Undo> {
    const undo: Undo = { patches: new SortedTexts(), counts: new Map(), changedShards: new Set() };
    const { shards } = this.newer.map;
    for (const shard of shards) {
      const keys = new KeySpace(shard);
      const state = this.newer.at(shard).withSchema(new Map([[table.id, table.schemaVersion]]));
      const [size] = await state.get([keys.meta(metaName.count, table.id)]);
      if (decodeCount(size) * shards.length > scannedRowsMax) throw tooLarge(table);
      const records = rangeOf(keys.owned(space.record, table.id));
      let count = 0;
      for await (const versions of this.#versionsIn(state, records))
        for (const { key, newest, past } of versions) {
          if (past !== undefined) count++;
          if (newest === past) continue;
          undo.changedShards.add(shard);
          for (const entry of await this.#entriesOf(table, shard, key, newest))
            this.#patch(undo, entry.key, undefined);
          for (const entry of await this.#entriesOf(table, shard, key, past))
            this.#patch(undo, entry.key, entry.value.slice());
          if (this.#patchBytes > patchBytesMax) throw tooLarge(table);
        }
      undo.counts.set(shard, count);
    }
    return undo;
  }

  #patch({ patches }: Undo, key: Uint8Array, value: Uint8Array | undefined): void {
    const text = keyText(key);
    // A unique value may have passed from one row to another.
    if (value === undefined && patches.get(text) !== undefined) return;
    patches.set(text, { text, key: key.slice(), value });
    this.#patchBytes += bytesPerPatch + 2 * key.length + (value?.length ?? 0);
  }

  /** Returns the index entries and claims of a record, each with the prefix of its shard. */
  async #entriesOf(
    table: CollectionInfo,
    shard: number,
    key: Uint8Array,
    value: Uint8Array | undefined,
  ): Promise<KvEntry[]> {
    if (value === undefined) return [];
    const found: KvEntry[] = [];
    for (const { encoder, entry } of await indexEntriesOf(this.#deps, table, { key, value })) {
      found.push({ key: onShard(entry.key, shard), value: entry.value });
      const placed = encoder.placedOf(entry);
      if (placed === undefined) continue;
      const owner = this.newer.map.shardOf(ringTokenOf(table.home, tokenOfKey(placed.key)!));
      found.push({ key: onShard(placed.key, owner), value: placed.value });
    }
    return found;
  }
}

function cannotResume(why: string): Error {
  return themisError('WRITE_CONFLICT', {
    message: `the node that held the snapshot of the transaction has stopped, and ${why}; run it again`,
  });
}

function noHistory(): Error {
  return cannotResume('the history cannot serve this kind of read');
}

function tooLarge({ name }: CollectionInfo): Error {
  return cannotResume(`"${name}" has too many rows or changes to read its indexes as they were`);
}
