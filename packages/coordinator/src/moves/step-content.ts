import { emptyBytes, equalBytes } from '@themisdb/base';
import { RunWriter, blockOf, type KvEntry } from '@themisdb/kv';
import { type ShardSnapshot, ownedPrefixBytes, type CatalogView } from '@themisdb/storage';
import { expiryEntryOf } from '@themisdb/storage/changes';
import { indexEntriesOf, type KeyRange } from '@themisdb/storage/indexes';
import {
  KeySpace,
  onShard,
  ownerOf,
  rangeOf,
  space,
  spaceOf,
  tokenBytes,
} from '@themisdb/storage/format';
import { type AreaClient } from '../transaction/bulk/staged-layer.ts';
import { type MovedWrite } from '@themisdb/storage/participant';
import type { ShardContext } from '@themisdb/storage/commit';
import { ringTokenOfKey } from '@themisdb/storage/catalog';

interface StepScope {
  readonly from: number;
  readonly to: number;
  readonly catalog: CatalogView;
  /** The intended size of the step. */
  readonly stepBytes: number;
  /** Whether the step moves one ring token, which can have several key tokens of a whole table. */
  readonly isOneToken: boolean;
}

/** Single keys cost every replica far more than a file does, so a step should have only this many bytes of them. */
const keyedBytesMax = 512 * 1024;
const loadMax = 4;

/**
 * The writes of one step of a range move. The records of a large table travel as one run file, and leave their shard by one
 * range deletion. Everything else moves key by key. A record is decoded only to derive its index entries, which are not
 * ordered by ring token.
 */
export class StepContent {
  readonly targetWrites: MovedWrite[] = [];
  readonly sourceWrites: MovedWrite[] = [];
  /** The records that the target has to stage, each with their range on that shard. */
  readonly files: (KeyRange & { readonly writer: RunWriter })[] = [];
  /** The number of entities, by collection. */
  readonly counts: Map<number, number> = new Map();
  entities = 0;
  /** The size of the keys and values that were read. */
  bytes = 0;
  /** The ring token that the read of the largest key range has reached. */
  reached: bigint | undefined;
  #largestBytes = 0;
  readonly #context: ShardContext;
  readonly #scope: StepScope;
  #keyedBytes = 0;
  #firstToken: Uint8Array | undefined;
  #isOneToken = true;

  constructor(context: ShardContext, scope: StepScope) {
    this.#context = context;
    this.#scope = scope;
  }

  /** The size of the step, relative to the intended one. */
  get load(): number {
    return Math.max(this.bytes / this.#scope.stepBytes, this.#keyedBytes / keyedBytesMax);
  }

  /** If so, the content is incomplete. The data of one ring token must stay together, whatever its size. */
  get isTooMuch(): boolean {
    return this.load > loadMax && !this.#isOneToken && !this.#scope.isOneToken;
  }

  /** Adds one of the ranges that `keyRangesOf` returns. */
  async read(source: ShardSnapshot, range: KeyRange): Promise<void> {
    const where = spaceOf(range.gte);
    const batches: KvEntry[][] = [];
    let bytes = 0;
    for await (const batch of source.scan(range, { batchEntries: 256 })) {
      batches.push(batch);
      bytes += this.#measure(batch, range.gte.length);
      if (bytes > this.#largestBytes && batch.length > 0) {
        this.#largestBytes = bytes;
        this.reached = ringTokenOfKey(this.#scope.catalog, batch.at(-1)!.key);
      }
      if (where === space.record) await this.#noteRecords(ownerOf(range.gte), batch);
      if (this.isTooMuch) return;
    }
    if (batches.length === 0) return;
    if (where === space.record && this.#meritsFile(ownerOf(range.gte), bytes))
      this.#moveFile(range, batches);
    else if (where === space.series) this.#movePoints(range, batches.flat());
    else
      for (const entry of batches.flat()) {
        this.#moveKey(entry);
        if (where === space.dedup) this.#moveExpiry(entry);
      }
  }

  /** Returns the writes that make `files` visible. */
  linksFrom({ keys, id }: AreaClient): MovedWrite[] {
    const links = this.files.flatMap(({ gte, lt }): MovedWrite[] => {
      const region = gte.slice(0, ownedPrefixBytes);
      // The deletion finds nothing. It tells the engine that the file needs no layer of its own.
      return [
        { type: 'deleteRange', gte, lt },
        { type: 'link', region, from: keys.staged(id, region) },
      ];
    });
    return [...links, { type: 'deleteRange', ...rangeOf(keys.staged(id)) }];
  }

  async stageIn(area: AreaClient): Promise<void> {
    for (const { gte, writer } of this.files)
      await area.send({ space: space.record, owner: ownerOf(gte) }, writer);
    await area.flush();
  }

  #measure(batch: readonly KvEntry[], tokenEnd: number): number {
    let bytes = 0;
    for (const { key, value } of batch) {
      bytes += key.length + value.length;
      if (!this.#isOneToken) continue;
      const token = key.subarray(tokenEnd - tokenBytes, tokenEnd);
      this.#isOneToken = equalBytes(token, (this.#firstToken ??= token));
    }
    this.bytes += bytes;
    return bytes;
  }

  async #noteRecords(id: number, records: readonly KvEntry[]): Promise<void> {
    this.counts.set(id, (this.counts.get(id) ?? 0) + records.length);
    this.entities += records.length;
    const collection = this.#scope.catalog.byId(id);
    if (collection === undefined || collection.indexes.length === 0) return;
    for (const record of records)
      for (const { entry } of await indexEntriesOf(this.#context, collection, record))
        this.#moveKey(entry);
  }

  /** A text or vector index follows single writes, but would start over after each file. */
  #meritsFile(id: number, bytes: number): boolean {
    const { limits, indexKinds } = this.#context;
    const indexes = this.#scope.catalog.byId(id)?.indexes ?? [];
    return (
      // The files of one huge token could not be staged within the time of a two-phase commit.
      this.load <= loadMax &&
      bytes >= limits.bulkBytesMin / 4 &&
      !indexes.some((index) => indexKinds.isSearched(index))
    );
  }

  #moveFile(range: KeyRange, batches: readonly KvEntry[][]): void {
    const writer = new RunWriter(true);
    for (const batch of batches) writer.addBlock(blockOf(batch), ownedPrefixBytes);
    const { to } = this.#scope;
    this.files.push({ gte: onShard(range.gte, to), lt: onShard(range.lt, to), writer });
    this.sourceWrites.push({ type: 'deleteRange', ...range });
  }

  /** Points are repacked in the background, so their keys may differ from those that were read. */
  #movePoints(range: KeyRange, blocks: readonly KvEntry[]): void {
    for (const block of blocks) this.#put(block);
    this.sourceWrites.push({ type: 'deleteRange', ...range });
  }

  /** Without its expiry entry, the target would never delete an idempotency record. */
  #moveExpiry({ key, value }: KvEntry): void {
    const expiry = expiryEntryOf(new KeySpace(this.#scope.from), key, value);
    if (expiry !== undefined) this.#moveKey({ key: expiry, value: emptyBytes });
  }

  #moveKey(entry: KvEntry): void {
    this.#put(entry);
    this.sourceWrites.push({ type: 'delete', key: onShard(entry.key, this.#scope.from) });
  }

  #put({ key, value }: KvEntry): void {
    this.#keyedBytes += key.length + value.length;
    this.targetWrites.push({ type: 'put', key: onShard(key, this.#scope.to), value });
  }
}
