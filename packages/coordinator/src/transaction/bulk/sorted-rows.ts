import { concatBytes, emptyBytes, type TimeSlice } from '@themisdb/base';
import { compareAt, Sorter, type KvBlock } from '@themisdb/kv';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import { hasPlacedEntries } from '@themisdb/storage/catalog';
import { space } from '@themisdb/storage/format';
import type { TransactionState } from '../state.ts';
import { EntrySorter, lineBytes, lineOf } from '@themisdb/storage/commit';
import type { LayerWrite, StagedLayer } from './staged-layer.ts';

/** The sorted entries for one region. */
export interface SortedPart extends LayerWrite {
  readonly sorter: Sorter;
  /** Undefined for the records. */
  readonly index: IndexInfo | undefined;
  readonly isUnique: boolean;
}

/** A record or a claim whose key is taken. */
export interface Duplicate {
  readonly index: IndexInfo | undefined;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly line: number;
}

/** The sorters of a load: one for the records, and one or two for each index. Their memory counts as the transaction's. */
export class SortedRows {
  readonly records: Sorter;
  readonly indexes: readonly EntrySorter[];
  readonly parts: readonly SortedPart[];
  readonly slice: TimeSlice;
  /** The one with the lowest line among those found so far. */
  duplicate: Duplicate | undefined;
  hasSpilled = false;
  readonly #state: TransactionState;
  #charged = 0;

  constructor(state: TransactionState, collection: CollectionInfo, indexes: readonly IndexInfo[]) {
    const { deps } = state;
    this.#state = state;
    this.slice = state.timeSlice();
    this.records = new Sorter(deps.env, this.slice);
    this.records.out.expectedBytes = deps.limits.sortBytes / 2;
    this.indexes = indexes.map(
      (index) => new EntrySorter(deps, collection, index, this.slice, hasPlacedEntries(index)),
    );
    this.parts = [
      {
        space: space.record,
        owner: collection.id,
        suffixBytes: lineBytes,
        areInserts: true,
        sorter: this.records,
        index: undefined,
        isUnique: true,
      },
      ...this.indexes.flatMap(({ index, entries, placed }) => [
        { space: space.index, owner: index.id, sorter: entries, index, isUnique: false },
        ...(placed
          ? [
              {
                space: space.placed,
                owner: index.id,
                suffixBytes: lineBytes,
                sorter: placed,
                index,
                isUnique: index.unique,
              },
            ]
          : []),
      ]),
    ];
  }

  get bytes(): number {
    return this.parts.reduce((sum, { sorter }) => sum + sorter.bytes, 0);
  }

  /** Whether ordinary writes are cheaper than sorted runs. */
  get isSmall(): boolean {
    return !this.hasSpilled && this.bytes < this.#state.deps.limits.bulkBytesMin;
  }

  /** Yields to the event loop if that is due, and spills if the memory is used up. */
  async breathe(): Promise<void> {
    const { memory, deps } = this.#state;
    const bytesMax = Math.min(deps.limits.sortBytes, (memory?.quota.leaseMax ?? Infinity) / 3);
    // A buffer grows by doubling.
    const wanted = Math.max(0, 2 * this.bytes - this.#charged);
    const isGranted = memory?.tryAdd(wanted) ?? true;
    if (isGranted) this.#charged += wanted;
    if (this.bytes > (isGranted ? bytesMax : deps.limits.bulkBytesMin)) {
      this.hasSpilled = true;
      for (const { sorter } of this.parts) if (sorter.bytes > 0) await sorter.spill();
    }
    await this.slice.next();
  }

  /** Yields a part in key order, until a duplicate is known. It goes on to look for one in an earlier line. */
  async *distinct(part: SortedPart): AsyncGenerator<KvBlock, void> {
    let last = emptyBytes;
    for await (const block of part.sorter.sorted()) {
      if (part.isUnique) last = this.#findEqual(part, block, last);
      if (this.duplicate === undefined) yield block;
      await this.slice.next();
    }
  }

  async stage(layer: StagedLayer): Promise<void> {
    for (const part of this.parts) await layer.write(part, this.distinct(part));
    await layer.flush();
  }

  noteDuplicate({ space: of, owner, index }: SortedPart, block: KvBlock, at: number): void {
    const { bytes, places } = block;
    const line = lineOf(block, at);
    if (this.duplicate !== undefined && this.duplicate.line <= line) return;
    const key = concatBytes(
      this.#state.deps.keys.owned(of, owner),
      bytes.subarray(places[at], places[at + 1]),
    );
    this.duplicate = {
      index,
      key,
      value: bytes.slice(places[at + 2], places[at + 3]! - lineBytes),
      line,
    };
  }

  async close(): Promise<void> {
    if (this.#state.status === 'open') this.#state.memory?.add(-this.#charged);
    this.#charged = 0;
    await Promise.all(this.parts.map(({ sorter }) => sorter.close()));
  }

  /** Notes the entries whose key equals the one before, and returns the last key. */
  #findEqual(part: SortedPart, block: KvBlock, before: Uint8Array): Uint8Array {
    const { bytes, places } = block;
    if (compareAt(before, 0, before.length, bytes, places[0]!, places[1]!) === 0)
      this.noteDuplicate(part, block, 0);
    for (let at = 4; at < places.length; at += 4)
      if (
        compareAt(bytes, places[at - 4]!, places[at - 3]!, bytes, places[at]!, places[at + 1]!) ===
        0
      )
        this.noteDuplicate(part, block, at);
    return bytes.subarray(places.at(-4), places.at(-3));
  }
}
