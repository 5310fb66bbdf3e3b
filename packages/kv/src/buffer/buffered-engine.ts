import {
  andThen,
  compareBytes,
  hasCode,
  merge,
  noItems,
  thresholds,
  type Awaitable,
} from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import { MergedCursor, PagedCursor, stalledCursor } from '../cursors.ts';
import type {
  CursorOptions,
  KvBatch,
  KvBlock,
  KvCursor,
  KvEngine,
  KvEntry,
  KvPiece,
  KvRange,
  KvSnapshot,
  KvSpan,
  KvStats,
  ReadOptions,
  ScanOptions,
} from '../engine.ts';
import { hashKey } from '../hash-key.ts';
import { blockOf, scanBlocks } from '../runs/block.ts';
import { liveBlocks } from '../runs/merge.ts';
import { piecesOf } from '../runs/pack.ts';
import { GapFinder, Gaps } from './gaps.ts';
import { overlayScan } from './overlay-scan.ts';
import { RowSlots, noSlot } from './row-slots.ts';
import { mergeWrites, sizeOf, WriteTable, type PointWrite } from './write-table.ts';

export interface BufferOptions {
  /** The memory for `RowSlots`. Default: none. */
  readonly slotBytes?: number | undefined;
  /** Whether a key is likely to be read after it was written, so that a drain should give it a slot. Default: none is. */
  readonly isRow?: ((key: Uint8Array) => boolean) | undefined;
  /** The length of the prefix that the keys of one index share. A scan then sorts only the writes to its own. */
  readonly regionPrefixBytes?: number | undefined;
}

/** One state of the engine, and the tables on top of it. */
export class Layers {
  /** The number of drains that precede this state. */
  readonly generation: number;
  active: WriteTable;
  sealed: WriteTable | undefined;
  /** Taken at the first read that needs it, or else before the engine changes. */
  stored: ReadOptions | undefined;
  readonly gaps: Gaps = new Gaps();
  holders = 1;

  constructor(generation: number, active: WriteTable) {
    this.generation = generation;
    this.active = active;
  }

  find(key: Uint8Array, hash: number, sequence: number): PointWrite | undefined {
    return this.active.find(key, hash, sequence) ?? this.sealed?.find(key, hash, sequence);
  }

  slice(range: KvRange, sequence: number): PointWrite[] {
    return mergeWrites(
      this.sealed?.slice(range, sequence) ?? [],
      this.active.slice(range, sequence),
    );
  }

  release(): void {
    if (--this.holders === 0) this.stored?.snapshot!.release();
  }
}

class Snapshot implements KvSnapshot {
  readonly owner: BufferedEngine;
  readonly layers: Layers;
  readonly sequence: number;
  isReleased = false;

  constructor(owner: BufferedEngine) {
    this.owner = owner;
    this.layers = owner.layers;
    this.sequence = owner.sequence;
    this.layers.holders++;
    owner.snapshotsOpen++;
  }

  release(): void {
    if (this.isReleased) return;
    this.isReleased = true;
    this.owner.snapshotsOpen--;
    this.layers.release();
  }
}

type Values = (Uint8Array | undefined)[];

/**
 * The tables and the row slots in front of an engine, and all reads through them. A subclass decides when a batch is added
 * and when the tables are drained: `ApplyBuffer` by itself, and the buffer of a mirror as its owner has.
 * `withApplyBuffer` describes the steps and their invariants.
 */
export abstract class BufferedEngine implements KvEngine {
  layers: Layers;
  sequence = 0;
  snapshotsOpen = 0;
  readonly inner: KvEngine;
  protected isClosed = false;
  protected failure: unknown;
  readonly #regionBytes: number | undefined;
  readonly #isRow: (key: Uint8Array) => boolean;
  readonly #slots: RowSlots;
  #hits = 0;

  constructor(inner: KvEngine, options: BufferOptions) {
    this.inner = inner;
    this.#regionBytes = options.regionPrefixBytes;
    this.#isRow = options.isRow ?? (() => false);
    this.#slots = new RowSlots(options.slotBytes ?? 0);
    this.layers = new Layers(0, new WriteTable(this.#regionBytes));
  }

  abstract write(batch: KvBatch): Awaitable<void>;
  abstract flush(): Promise<void>;
  abstract compact(range?: KvRange): Promise<void>;
  abstract close(): Promise<void>;
  /** Called when a read takes a snapshot of the inner engine, which stays open until the next drain. */
  protected abstract onInnerSnapshot(): void;

  get(key: Uint8Array, options?: ReadOptions): Awaitable<Uint8Array | undefined> {
    const { layers, sequence } = this.#view(options);
    const known = this.#inMemory(key, layers, sequence);
    if (known !== noSlot) return known;
    return andThen(this.inner.get(key, this.#stored(layers)), this.#noteRead, key, layers, false);
  }

  multiGet(keys: readonly Uint8Array[], options?: ReadOptions): Awaitable<Values> {
    const { layers, sequence } = this.#view(options);
    const known = keys.map((key) => this.#inMemory(key, layers, sequence));
    const missing = keys.filter((_, i) => known[i] === noSlot);
    const reading = missing.length === 0 ? [] : this.inner.multiGet(missing, this.#stored(layers));
    const isAmongMany = keys.length >= thresholds.manyKeys;
    return andThen(reading, (found) => {
      let next = 0;
      return known.map((value, i) =>
        value === noSlot ? this.#noteRead(found[next++], keys[i]!, layers, isAmongMany) : value,
      );
    });
  }

  #inMemory(
    key: Uint8Array,
    layers: Layers,
    sequence: number,
  ): Uint8Array | undefined | typeof noSlot {
    const hash = hashKey(key);
    const write = layers.find(key, hash, sequence);
    if (write === undefined) return this.#slots.find(key, hash, layers.generation);
    this.#hits++;
    return write.type === 'put' ? write.value : undefined;
  }

  /** Establishes invariant 4 for a value that the engine has returned. */
  readonly #noteRead = (
    value: Uint8Array | undefined,
    key: Uint8Array,
    layers: Layers,
    isAmongMany: boolean,
  ): Uint8Array | undefined => {
    if (layers === this.layers)
      this.#slots.noteMiss(key, hashKey(key), value, layers.generation, isAmongMany);
    return value;
  };

  scan(range: KvRange, options: ScanOptions = {}): AsyncIterableIterator<KvEntry[]> {
    if (options.snapshot === undefined) return this.#scanNewest(range, options);
    const { layers, sequence } = this.#view(options);
    const writes = layers.slice(range, sequence);
    const below = merge(options, this.#stored(layers));
    return writes.length === 0
      ? this.inner.scan(range, below)
      : overlayScan(this.inner, range, below, writes);
  }

  cursor(whole: KvSpan, options: CursorOptions): KvCursor {
    const { layers, sequence } = this.#view(options);
    const { reverse } = options;
    const gte = reverse ? whole.gte : layers.gaps.skip(whole.gte, sequence);
    if (gte !== whole.gte && compareBytes(gte, whole.lt) >= 0) return PagedCursor.over(noItems);
    const range = { gte, lt: whole.lt };
    const snapshot = this.#stored(layers).snapshot!;
    const stored = this.inner.cursor?.(range, { snapshot, reverse }) ?? stalledCursor;
    const active = layers.active.cursor(range, sequence, reverse);
    const sealed = layers.sealed?.cursor(range, sequence, reverse);
    if (active === undefined && sealed === undefined) return stored;
    const inputs = [active, sealed, stored].filter((each) => each !== undefined);
    if (reverse) return new MergedCursor(inputs, true);
    return new GapFinder(inputs, (firstKey = whole.lt) => {
      // A gap in an older snapshot may have been filled since.
      if (sequence === this.sequence) layers.gaps.add(whole.gte, firstKey, sequence);
    });
  }

  async *scanBlocks(range: KvRange, options?: ReadOptions): AsyncIterable<KvBlock> {
    const { layers, sequence } = this.#view(options);
    const writes = layers.slice(range, sequence);
    layers.holders++;
    try {
      const stored = scanBlocks(this.inner, range, this.#stored(layers));
      yield* writes.length === 0
        ? stored
        : liveBlocks([[blockOf(writes)].values(), stored[Symbol.asyncIterator]()]);
    } finally {
      layers.release();
    }
  }

  piecesOf(range: KvRange, options: ReadOptions): KvPiece[] {
    const { layers, sequence } = this.#view(options);
    return [
      ...piecesOf(this.inner, range, this.#stored(layers)),
      {
        blocks: (gte = range.gte) => [blockOf(layers.slice({ gte, lt: range.lt }, sequence))],
        size: (lt = range.lt) =>
          layers
            .slice({ gte: range.gte, lt }, sequence)
            .reduce((sum, write) => sum + sizeOf(write), 0),
      },
    ];
  }

  snapshot(): KvSnapshot {
    this.mustBeOpen();
    return new Snapshot(this);
  }

  async approximateSize(range: KvRange): Promise<number> {
    const buffered = this.layers.active
      .slice(range, this.sequence)
      .filter(({ type }) => type === 'put');
    return buffered.reduce(
      (sum, put) => sum + sizeOf(put),
      await this.inner.approximateSize(range),
    );
  }

  stats(): KvStats {
    const stats = this.inner.stats();
    const slots = this.#slots.counts;
    const cache = stats.cache && {
      hits: stats.cache.hits + slots.hits,
      negativeHits: stats.cache.negativeHits + slots.negativeHits,
      misses: stats.cache.misses,
      evictions: stats.cache.evictions + slots.evictions,
      bytes: stats.cache.bytes + slots.bytes,
    };
    const gets = stats.gets + this.#hits + slots.hits;
    return { ...stats, ...(cache && { cache }), gets, snapshotsOpen: this.snapshotsOpen };
  }

  /** Adds a batch to the active table. */
  protected add(batch: readonly PointWrite[]): void {
    const sequence = ++this.sequence;
    const { active, gaps } = this.layers;
    for (let i = 0; i < batch.length; i++) {
      const write = batch[i]!;
      active.add(write, sequence);
      if (write.type === 'put') gaps.notePut(write.key);
    }
  }

  /** Seals the active table, and starts a new one. The inner engine may change from now on. */
  protected seal(): void {
    const { layers } = this;
    this.#stored(layers);
    layers.sealed = layers.active;
    layers.active = new WriteTable(this.#regionBytes);
  }

  /**
   * Drops the sealed table, and begins the next generation.
   * @param batch What the inner engine has received since `seal`.
   * @param pruned The regions from which it has removed entries by itself since the last drain.
   */
  protected endDrain(batch: KvBatch, pruned: readonly Uint8Array[]): void {
    const generation = this.layers.generation + 1;
    this.#slots.noteBatch(batch, generation, this.#isRow);
    for (const region of pruned) this.#slots.dropRegion(region, generation);
    this.renew(generation);
  }

  /** Gives later reads a new snapshot of the inner engine. */
  protected renew(generation: number): void {
    const { layers } = this;
    this.layers = new Layers(generation, layers.active);
    layers.release();
  }

  async *#scanNewest(range: KvRange, options: ScanOptions): AsyncIterableIterator<KvEntry[]> {
    const snapshot = this.snapshot();
    try {
      for await (const batch of this.scan(range, merge(options, { snapshot }))) {
        yield batch;
        this.mustBeOpen();
      }
    } finally {
      snapshot.release();
    }
  }

  #view(options: ReadOptions | undefined): Pick<Snapshot, 'layers' | 'sequence'> {
    this.mustBeOpen();
    const snapshot = options?.snapshot;
    if (snapshot === undefined) return this;
    assert(snapshot instanceof Snapshot && snapshot.owner === this, 'a foreign snapshot was read');
    assert(!snapshot.isReleased, 'a released snapshot was read');
    return snapshot;
  }

  #stored(layers: Layers): ReadOptions {
    if (layers.stored !== undefined) return layers.stored;
    assert(
      layers === this.layers && layers.sealed === undefined,
      'invariant 2: the engine is unchanged',
    );
    this.onInnerSnapshot();
    return (layers.stored = { snapshot: this.inner.snapshot() });
  }

  protected mustBeOpen(): void {
    const cause = this.failure;
    if (cause === undefined && !this.isClosed) return;
    // No caller may have seen the error of the drain, and corruption has a remedy of its own.
    if (hasCode(cause, 'DATA_CORRUPT')) throw cause;
    const why = cause === undefined ? 'it is closed' : String(cause);
    throw themisError('STORE_FAILED', {
      message: `The key-value engine cannot be used: ${why}`,
      cause,
    });
  }
}
