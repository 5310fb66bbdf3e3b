import {
  andThen,
  compareBytes,
  hasCode,
  merge,
  noItems,
  type Awaitable,
  type TimerHandle,
  type Timers,
  thresholds,
} from '@themisdb/base';
import { assert, failShared } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import { MergedCursor, PagedCursor, stalledCursor } from '../cursors.ts';
import type {
  KvBatch,
  KvBlock,
  KvEngine,
  KvEntry,
  KvPiece,
  KvRange,
  KvSnapshot,
  KvStats,
  PackedRun,
  ReadOptions,
  ScanOptions,
  CursorOptions,
  KvCursor,
  KvSpan,
} from '../engine.ts';
import { hashKey } from '../hash-key.ts';
import { piecesOf } from '../runs/pack.ts';
import { GapFinder, Gaps } from './gaps.ts';
import { overlayScan } from './overlay-scan.ts';
import { mergeWrites, sizeOf, WriteTable, type PointWrite } from './write-table.ts';
import { blockOf, scanBlocks } from '../runs/block.ts';
import { liveBlocks } from '../runs/merge.ts';
import { RowSlots, noSlot } from './row-slots.ts';

export interface ApplyBufferOptions {
  readonly timers: Pick<Timers, 'after'>;
  /** The buffer is drained when it holds this many operations. Default 1000. */
  readonly drainOperations?: number | undefined;
  /** The buffer is drained this long after its first write at the latest. Default 250. */
  readonly drainMs?: number | undefined;
  /** The memory for `RowSlots`. Default: none. */
  readonly slotBytes?: number | undefined;
  /** Whether a key is likely to be read after it was written, so that a drain should give it a slot. Default: none is. */
  readonly isRow?: ((key: Uint8Array) => boolean) | undefined;
  /** The length of the prefix that the keys of one index share. A scan then sorts only the writes to its own. */
  readonly regionPrefixBytes?: number | undefined;
}

/**
 * Puts an apply buffer in front of an engine, so that small writes complete without waiting. All reads and writes
 * must go through the returned engine.
 *
 * 1. A batch is added to the active table under the next sequence number, and is visible at once.
 * 2. When the table is large or old enough, it is sealed, and the newest value of each key is written to the engine
 *    in one batch. Further batches go to a new table.
 * 3. When the engine has that batch, the sealed table is dropped, and the row slots are brought up to date.
 *
 * A lookup tries the tables, then the row slots, and only then the engine.
 *
 * A range deletion, a bulk write or a large batch is not buffered. It waits until all earlier writes have been drained, and later
 * writes wait behind it. Writes also wait while the active table is full, and fail if the disk is full too.
 *
 * A crash loses the tables. The engine then recovers a prefix of the batches, as it does without a buffer.
 *
 * Invariants:
 * 1. The engine receives whole batches in call order, one write at a time.
 * 2. A snapshot reads an engine snapshot that has no write of its tables, and no later one.
 * 3. `flush`, `compact` and `close` reach the engine after all earlier writes.
 * 4. A slot has the value that the engine has in all generations from its first to the newest. Only a read of the newest
 *    generation fills a slot, and only if it ends before the next one begins.
 *
 * @example
 * const engine = withApplyBuffer(await openRocksDB({ path }), { timers: env.timers });
 */
export function withApplyBuffer(engine: KvEngine, options: ApplyBufferOptions): KvEngine {
  return new ApplyBuffer(engine, options);
}

const drainBytes = 1024 * 1024;
/** The active table is full at this multiple of the size at which it is drained. */
const fullFactor = 4;

/** One state of the engine, and the tables on top of it. */
class Layers {
  /** The number of drains that precede this state. */
  readonly generation: number;
  active: WriteTable;
  sealed: WriteTable | undefined;
  /** Taken at the first read that needs it, or else before the engine changes. */
  stored: ReadOptions | undefined;
  readonly gaps = new Gaps();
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
  readonly owner: ApplyBuffer;
  readonly layers: Layers;
  readonly sequence: number;
  isReleased = false;

  constructor(owner: ApplyBuffer) {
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

/** A write that has to wait. Without a batch, it is a barrier that completes when the buffer is empty. */
interface Queued {
  readonly batch: KvBatch | undefined;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

type Values = (Uint8Array | undefined)[];

class ApplyBuffer implements KvEngine {
  layers: Layers;
  sequence = 0;
  snapshotsOpen = 0;
  readonly #engine: KvEngine;
  readonly #timers: ApplyBufferOptions['timers'];
  readonly #drainOperations: number;
  readonly #drainMs: number;
  readonly #regionBytes: number | undefined;
  readonly #isRow: (key: Uint8Array) => boolean;
  readonly #slots: RowSlots;
  /** The regions from which the engine has removed entries since the last drain. */
  readonly #pruned: Uint8Array[] = [];
  readonly #queue: Queued[] = [];
  #timer: TimerHandle | undefined;
  #isDraining = false;
  #isClosed = false;
  #failure: unknown;
  #hits = 0;

  constructor(engine: KvEngine, options: ApplyBufferOptions) {
    const { timers, drainOperations = 1000, drainMs = 250 } = options;
    this.#regionBytes = options.regionPrefixBytes;
    this.#isRow = options.isRow ?? (() => false);
    this.#slots = new RowSlots(options.slotBytes ?? 0);
    this.layers = new Layers(0, new WriteTable(this.#regionBytes));
    this.#engine = engine;
    this.#timers = timers;
    this.#drainOperations = drainOperations;
    this.#drainMs = drainMs;
  }

  get(key: Uint8Array, options?: ReadOptions): Awaitable<Uint8Array | undefined> {
    const { layers, sequence } = this.#view(options);
    const known = this.#inMemory(key, layers, sequence);
    if (known !== noSlot) return known;
    return andThen(this.#engine.get(key, this.#stored(layers)), this.#noteRead, key, layers, false);
  }

  multiGet(keys: readonly Uint8Array[], options?: ReadOptions): Awaitable<Values> {
    const { layers, sequence } = this.#view(options);
    const known = keys.map((key) => this.#inMemory(key, layers, sequence));
    const missing = keys.filter((_, i) => known[i] === noSlot);
    const reading =
      missing.length === 0 ? [] : this.#engine.multiGet(missing, this.#stored(layers));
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
      ? this.#engine.scan(range, below)
      : overlayScan(this.#engine, range, below, writes);
  }

  cursor(whole: KvSpan, options: CursorOptions): KvCursor {
    const { layers, sequence } = this.#view(options);
    const { reverse } = options;
    const gte = reverse ? whole.gte : layers.gaps.skip(whole.gte, sequence);
    if (gte !== whole.gte && compareBytes(gte, whole.lt) >= 0) return PagedCursor.over(noItems);
    const range = { gte, lt: whole.lt };
    const snapshot = this.#stored(layers).snapshot!;
    const stored = this.#engine.cursor?.(range, { snapshot, reverse }) ?? stalledCursor;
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
      const stored = scanBlocks(this.#engine, range, this.#stored(layers));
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
      ...piecesOf(this.#engine, range, this.#stored(layers)),
      {
        blocks: (gte = range.gte) => [blockOf(layers.slice({ gte, lt: range.lt }, sequence))],
        size: (lt = range.lt) =>
          layers
            .slice({ gte: range.gte, lt }, sequence)
            .reduce((sum, write) => sum + sizeOf(write), 0),
      },
    ];
  }

  async prepareIngest(run: PackedRun): Promise<void> {
    await this.#engine.prepareIngest?.(run);
  }

  async prune(region: Uint8Array, keep: (block: KvBlock) => KvBlock): Promise<void> {
    if (this.#engine.prune === undefined) return;
    try {
      await this.#engine.prune(region, keep);
    } finally {
      this.#pruned.push(region);
    }
    await this.#drained();
  }

  async rewriteRuns(): Promise<void> {
    await this.flush();
    await this.#engine.rewriteRuns?.();
    // Later snapshots would otherwise share an engine snapshot that keeps the former files.
    await this.#drained();
  }

  async scrub(pause: (bytes: number) => Promise<void>): Promise<void> {
    await this.#engine.scrub?.(pause);
  }

  get damage(): KvEngine['damage'] {
    return this.#engine.damage;
  }

  congestion(region: Uint8Array): number {
    return this.#engine.congestion?.(region) ?? 0;
  }

  write(batch: KvBatch): Awaitable<void> {
    this.#mustBeOpen();
    if (this.#queue.length > 0 || this.#holds(fullFactor) || !this.#isSmall(batch))
      return new Promise((resolve, reject) => this.#enqueue({ batch, resolve, reject }));
    this.#add(batch);
    // A table that is still sealed is either being written, or waits for disk space and the timer.
    if (this.#holds(1) && this.layers.sealed === undefined) this.#drain().catch(failShared);
  }

  snapshot(): KvSnapshot {
    this.#mustBeOpen();
    return new Snapshot(this);
  }

  async flush(): Promise<void> {
    await this.#drained();
    await this.#engine.flush();
  }

  async compact(range?: KvRange): Promise<void> {
    await this.#drained();
    await this.#engine.compact(range);
  }

  async approximateSize(range: KvRange): Promise<number> {
    const buffered = this.layers.active
      .slice(range, this.sequence)
      .filter(({ type }) => type === 'put');
    return buffered.reduce(
      (sum, put) => sum + sizeOf(put),
      await this.#engine.approximateSize(range),
    );
  }

  async isCompactionPending(): Promise<boolean> {
    return (await this.#engine.isCompactionPending?.()) ?? false;
  }

  stats(): KvStats {
    const stats = this.#engine.stats();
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

  async close(): Promise<void> {
    const drained = this.#drained();
    this.#isClosed = true;
    // Writes that cannot be drained are lost as in a crash.
    await drained.catch(() => undefined);
    this.#timer?.cancel();
    await this.#engine.close();
  }

  async *#scanNewest(range: KvRange, options: ScanOptions): AsyncIterableIterator<KvEntry[]> {
    const snapshot = this.snapshot();
    try {
      for await (const batch of this.scan(range, merge(options, { snapshot }))) {
        yield batch;
        this.#mustBeOpen();
      }
    } finally {
      snapshot.release();
    }
  }

  #view(options: ReadOptions | undefined): Pick<Snapshot, 'layers' | 'sequence'> {
    this.#mustBeOpen();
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
    // The timer also gives up an idle engine snapshot, which would hold back compactions.
    this.#drainLater();
    return (layers.stored = { snapshot: this.#engine.snapshot() });
  }

  #holds(factor: number): boolean {
    const { operations, bytes } = this.layers.active;
    return operations >= factor * this.#drainOperations || bytes >= factor * drainBytes;
  }

  #isSmall(batch: KvBatch | undefined): batch is readonly PointWrite[] {
    if (batch === undefined || batch.length > fullFactor * this.#drainOperations) return false;
    let bytes = 0;
    for (let i = 0; i < batch.length; i++) {
      const write = batch[i]!;
      if (write.type !== 'put' && write.type !== 'delete') return false;
      bytes += sizeOf(write);
    }
    return bytes <= drainBytes;
  }

  #add(batch: readonly PointWrite[]): void {
    const sequence = ++this.sequence;
    const { active, gaps } = this.layers;
    for (let i = 0; i < batch.length; i++) {
      const write = batch[i]!;
      active.add(write, sequence);
      if (write.type === 'put') gaps.notePut(write.key);
    }
    this.#drainLater();
  }

  #drained(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#mustBeOpen();
      this.#enqueue({ batch: undefined, resolve, reject });
    });
  }

  #enqueue(queued: Queued): void {
    this.#queue.push(queued);
    this.#drain().catch(failShared);
  }

  #drainLater(): void {
    this.#timer ??= this.#timers.after(this.#drainMs, () => {
      this.#timer = undefined;
      this.#drain().catch(failShared);
    });
  }

  async #drain(): Promise<void> {
    if (this.#isDraining) return;
    this.#isDraining = true;
    try {
      do await this.#drainOne();
      while (this.#queue.length > 0 || this.#holds(1));
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL')) this.#failure ??= error;
      for (const { reject } of this.#queue.splice(0)) reject(error);
    }
    this.#isDraining = false;
    this.#timer?.cancel();
    this.#timer = undefined;
    const { active, stored } = this.layers;
    if (this.#failure === undefined && (active.operations > 0 || stored !== undefined))
      this.#drainLater();
  }

  /** Writes the oldest table to the engine, together with the unbuffered batch that follows it, if any. */
  async #drainOne(): Promise<void> {
    const { layers } = this;
    this.#stored(layers);
    if (layers.sealed === undefined)
      [layers.sealed, layers.active] = [layers.active, new WriteTable(this.#regionBytes)];
    this.#admitQueued();
    const next = layers.active.operations === 0 ? this.#queue[0] : undefined;
    const batch = [...layers.sealed.newest(), ...(next?.batch ?? [])];
    if (batch.length > 0) await this.#engine.write(batch);
    const generation = layers.generation + 1;
    this.#slots.noteBatch(batch, generation, this.#isRow);
    for (const region of this.#pruned.splice(0)) this.#slots.dropRegion(region, generation);
    this.layers = new Layers(generation, layers.active);
    layers.release();
    if (next === undefined) return;
    assert(layers.active.operations === 0, 'invariant 1: no write overtakes a queued one');
    next.resolve();
    this.#queue.shift();
    this.#admitQueued();
  }

  #admitQueued(): void {
    while (!this.#holds(fullFactor)) {
      const batch = this.#queue[0]?.batch;
      if (!this.#isSmall(batch)) return;
      this.#add(batch);
      this.#queue.shift()!.resolve();
    }
  }

  #mustBeOpen(): void {
    const cause = this.#failure;
    if (cause === undefined && !this.#isClosed) return;
    // No caller may have seen the error of the drain, and corruption has a remedy of its own.
    if (hasCode(cause, 'DATA_CORRUPT')) throw cause;
    const why = cause === undefined ? 'it is closed' : String(cause);
    throw themisError('STORE_FAILED', {
      message: `The key-value engine cannot be used: ${why}`,
      cause,
    });
  }
}
