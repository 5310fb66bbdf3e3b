// One search index of one replica: a log-structured merge of segments, as in Lucene. This class has what searches need.
// `OwnedIndex` writes the segments, and a session process has a `MirroredIndex`.
//
// Keys. An index on encrypted attributes stops when it needs a key that the node lacks, and the log goes on. The journal
// lets a restart with the key catch up. Until then, the index is built again from time to time.
import {
  andThen,
  type Awaitable,
  hasCode,
  PartSize,
  pooledBytes,
  type TimerHandle,
  TimeSlice,
} from '@themisdb/base';
import { scanBatchBytes, type KvSnapshot } from '@themisdb/kv';
import type { CollectionInfo } from '@themisdb/catalog';
import { space, type KeySpace } from '../../format/keys.ts';
import type { RecordWrite } from '../memory/record-writes.ts';
import type { DiskSegment } from './disk-segment.ts';
import { IndexColumns, type IndexColumnsDeps } from './index-columns.ts';
import { type Layout } from './layout.ts';
import type { SegmentLimits } from './limits.ts';
import { MemorySegment } from './memory-segment.ts';
import { chooseMerge, livingIn } from './merge-policy.ts';
import type { Segment } from './segment.ts';
import { replacedError, SegmentStore, type SegmentStoreDeps } from './segment-store.ts';
import { indexedAs } from '../../catalog/index-info.ts';
import { keyErrors } from '../../contract/cipher.ts';
import { isUnreadable } from '../../contract/errors.ts';

export interface SegmentedIndexDeps extends SegmentStoreDeps, Omit<IndexColumnsDeps, 'index'> {
  readonly keys: KeySpace;
  readonly limits: SegmentLimits;
  /** Whether the engine may hold a manifest and a journal for the index. */
  readonly isStored: boolean;
  /** The memory that the segments in memory may take before they are sealed. */
  memoryBytes(): number;
  /** Called when the memory in use has changed. */
  onResized(): void;
}

/** A layout that stays readable until `release` is called, or until the snapshot for which it was pinned ends. */
export interface PinnedLayout {
  readonly layout: Layout;
  release(): void;
}

const waitingMaxDefault = 1000;
/** An index without writes for this long is idle. It then also seals segments with `idleFill` of the usual size. */
const tidyMs = 2000;
const idleFill = 1 / 8;
const unrepairedRetryMs = 60_000;
const retryMsMin = 500;
const retryMsMax = 60_000;

export abstract class SegmentedIndex {
  readonly store: SegmentStore;
  readonly columns: IndexColumns;
  /** Whether the index holds all entities. Searches wait until then. */
  isLoaded = false;
  /** Whether the index has stopped because of a missing key. */
  lacksKey = false;
  protected readonly deps: SegmentedIndexDeps;
  protected readonly prefix: Uint8Array;
  layout: Layout;
  /** The layouts that transactions from before a sealing need, each with the log index at which it was replaced. */
  protected older: readonly { readonly layout: Layout; readonly until: number }[] = [];
  protected readonly pins: Set<{ readonly layout: Layout; readonly at: number }> = new Set();
  /** The log index of the last write to the collection, or an upper bound. */
  protected writtenAt: number;
  protected isIdle = false;
  protected readonly stopping: AbortController = new AbortController();
  /** Ends the current delays between attempts. */
  #delays = new AbortController();
  #working: Promise<void> | undefined;
  readonly #recordsPart = new PartSize(scanBatchBytes, Infinity, scanBatchBytes);
  /** The error that the last attempt to load or to seal has met. */
  protected failure: unknown;
  #waiters: (() => void)[] = [];
  #timer: TimerHandle | undefined;

  /** The current view must match the engine, or be frozen. */
  constructor(deps: SegmentedIndexDeps) {
    this.deps = deps;
    this.store = new SegmentStore(deps);
    this.columns = new IndexColumns(deps, this);
    this.prefix = deps.keys.owned(space.record, deps.collection.id);
    this.writtenAt = deps.views.current.index;
    this.layout = { from: this.writtenAt, disk: [], memory: [this.newSegment()] };
  }

  /** Whether the segments in memory are being written to disk. */
  protected abstract get isSealing(): boolean;

  /** Whether stored segments are being read, which are not in the layout yet. */
  protected abstract get isReadingManifest(): boolean;

  /** The number of indexed entities, without regard to the latest updates and removals. */
  get entities(): number {
    const { disk, memory } = this.layout;
    return sumOf(disk, livingIn) + sumOf(memory, ({ count }) => count);
  }

  /** The number of entities for which background work remains. */
  get waiting(): number {
    const { disk, memory } = this.layout;
    const isSealing = this.isSealing || this.isSealDueWhenIdle;
    const inMemory = sumOf(memory, ({ count, index }) =>
      isSealing ? count : (index.waiting ?? 0),
    );
    return inMemory + sumOf(chooseMerge(disk, this.deps.limits, true), livingIn);
  }

  /** The memory in use, without the node's cache. */
  get bytes(): number {
    const { disk, memory } = this.layout;
    const older = this.older.flatMap(({ layout }) => layout.memory);
    return (
      sumOf([...memory, ...older], ({ bytes }) => bytes) +
      sumOf(disk, ({ deletions }) => deletions.bits.length) +
      sumOf(disk, ({ segment }) => sumOf([...segment.columns.values()], (each) => each.byteLength))
    );
  }

  get diskBytes(): number {
    return sumOf(this.layout.disk, ({ segment }) => segment.info.bytes);
  }

  recordKey(owner: Uint8Array): Uint8Array {
    const key = pooledBytes(this.prefix.length + owner.length);
    key.set(this.prefix);
    key.set(owner, this.prefix.length);
    return key;
  }

  /** Applies the writes of the batch that ends at log index `at`. */
  note(writes: readonly RecordWrite[], at: number): void {
    if (this.store.isStopped) return;
    const active = this.active;
    this.writtenAt = at;
    this.isIdle = false;
    try {
      for (const write of writes) {
        if ('key' in write) active.write(write, at);
        else active.clear(write, at);
      }
    } catch (error) {
      if (!hasCode(error, ...keyErrors)) throw error;
      this.#waitForKey(error);
    }
  }

  #waitForKey(error: Error): void {
    const { env, collection, index } = this.deps;
    const fields = { collection: collection.name, index: index.name, error: String(error) };
    env.log.write('warn', 'an index cannot be searched without its key', fields);
    this.lacksKey = true;
    this.stop(error);
    this.#timer = env.timers.after(unrepairedRetryMs, () => this.deps.onDamaged(String(error)));
  }

  /** Starts the background work that is due. Call this after the view of a noted batch is published. */
  follow(): void {
    if (this.store.isStopped) return;
    if (!this.isSealing) this.work();
    this.release();
  }

  protected work(): void {
    this.#working ??= this.#workLoop();
  }

  /** Returns a promise if writes have to wait. */
  throttle(): Promise<unknown> | undefined {
    return undefined;
  }

  /** Resolves when `isLoaded` or the result of `throttle` may have changed. The caller's index is recovered first. */
  changed(): Promise<void> {
    this.deps.node.replays.expedite(this);
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /** @throws The error that keeps the index from loading, if there is one. */
  mustProgress(): void {
    this.store.mustBeCurrent();
    if (!this.isLoaded && this.failure !== undefined) throw this.failure;
  }

  /** Whether the index is not loaded because the disk was full at the last attempt. */
  get lacksSpace(): boolean {
    return !this.isLoaded && hasCode(this.failure, 'DISK_FULL');
  }

  /** Forgets the last failure, and repeats the failed work without further delay. */
  retryNow(): void {
    this.failure = undefined;
    this.#delays.abort();
    this.#delays = new AbortController();
  }

  /**
   * Pins the layout that serves the snapshot at log index `at`. The index must be loaded.
   * @throws WRITE_CONFLICT if no layout is old enough.
   */
  pin(at: number): PinnedLayout {
    this.store.mustBeReadable();
    const layout = this.#layoutAt(at);
    if (layout === undefined) throw replacedError(this.deps.index);
    const pin = { layout, at };
    this.pins.add(pin);
    const release = (): void => {
      if (this.pins.delete(pin) && layout.disk !== this.layout.disk) this.release();
    };
    return { layout, release };
  }

  /** Whether a layout is old enough for the snapshot at log index `at`. */
  reachesBackTo(at: number): boolean {
    return this.#layoutAt(at) !== undefined;
  }

  #layoutAt(at: number): Layout | undefined {
    return this.layout.from <= at
      ? this.layout
      : this.older.find((each) => each.layout.from <= at && at < each.until)?.layout;
  }

  /** Reads the records of some entities. */
  readRecords(
    owners: readonly Uint8Array[],
    snapshot: KvSnapshot,
  ): Awaitable<{ readonly key: Uint8Array; readonly value: Uint8Array | undefined }[]> {
    const keys = owners.map((owner) => this.recordKey(owner));
    return andThen(this.deps.engine.multiGet(keys, { snapshot }), (values) => {
      for (const value of values) this.#recordsPart.allowFor(value?.length ?? 0);
      return keys.map((key, i) => ({ key, value: values[i] }));
    });
  }

  /** How many records may be read together, judging by the largest one that `readRecords` has met. */
  get recordsAtOnce(): number {
    return this.#recordsPart.count;
  }

  dropColumns(): void {
    for (const { columns } of this.#segments) columns.clear();
  }

  /** Frees the layouts of older transactions, whose next search then fails with WRITE_CONFLICT. */
  dropOlder(): void {
    this.older = [];
  }

  /** Ends all work. New searches fail with `reason`, and running ones when they next read from disk. */
  stop(reason?: Error): void {
    this.store.stop(reason);
    this.stopping.abort();
    this.#delays.abort();
    this.#timer?.cancel();
    this.deps.node.replays.expedite(this);
    this.wake();
  }

  /** Resolves when no background work uses the engine any more. Call `stop` first. */
  async idle(): Promise<void> {
    await Promise.allSettled([this.#working, this.columns.idle]);
  }

  protected get active(): MemorySegment {
    return this.layout.memory.at(-1)!;
  }

  get #segments(): Segment[] {
    const { disk, memory } = this.layout;
    return [...disk.map(({ segment }) => segment), ...memory];
  }

  protected get isSealDueWhenIdle(): boolean {
    const { disk, memory } = this.layout;
    const writes = sumOf(memory, (each) => each.writes);
    return disk.length > 0 && writes >= idleFill * this.deps.limits.memoryEntities;
  }

  protected newSegment(): MemorySegment {
    const { collection, index, kind, views } = this.deps;
    const definition = (): CollectionInfo => {
      const { catalog } = views.current;
      return indexedAs(catalog.byId(collection.id) ?? collection, catalog.indexById(index.id));
    };
    const segment = new MemorySegment(definition, kind.create(index));
    this.columns.addTo(segment);
    return segment;
  }

  protected wake(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }

  /** Starts over once the damaged records may have been repaired. */
  async #rebuildLater(error: unknown): Promise<void> {
    const delayMs = hasCode(error, 'DATA_CORRUPT') ? unrepairedRetryMs : retryMsMin;
    await this.deps.env.timers.sleep(delayMs, this.#delays.signal).catch(() => undefined);
    if (!this.store.isStopped) this.deps.onDamaged(String(error));
  }

  /** Repeats `work` with a growing delay until it succeeds, the index is stopped, or the error is permanent. */
  protected async retrying(message: string, work: () => Promise<void>): Promise<void> {
    const { env, collection, index } = this.deps;
    for (let delayMs = retryMsMin; ; delayMs = Math.min(2 * delayMs, retryMsMax)) {
      try {
        return await work();
      } catch (error) {
        if (this.store.isStopped) return;
        if (hasCode(error, ...keyErrors)) return this.#waitForKey(error);
        const mayPass = hasCode(error, 'DISK_FULL', 'DISK_IO');
        const fields = { collection: collection.name, index: index.name, error: String(error) };
        if (!hasCode(error, 'STORE_FAILED'))
          env.log.write(mayPass ? 'warn' : 'error', message, fields);
        if (isUnreadable(error)) return await this.#rebuildLater(error);
        if (!mayPass) return this.stop(error as Error);
        await env.timers.sleep(delayMs, this.#delays.signal).catch(() => undefined);
        if (this.store.isStopped) return;
      }
    }
  }

  /** Does the deferred work of a segment that is being loaded. */
  protected async catchUp({ index: loaded }: MemorySegment): Promise<void> {
    const { env } = this.deps;
    const { waitingMax = waitingMaxDefault } = loaded;
    const slice = TimeSlice.urgent(env);
    do {
      await slice.pause();
      this.store.mustBeCurrent();
    } while ((loaded.waiting ?? 0) > waitingMax && loaded.work?.() === true);
    this.deps.onResized();
  }

  /** The segments on disk that are in use. */
  protected get retained(): DiskSegment[] {
    const others = [...this.older, ...this.pins].map(({ layout }) => layout);
    return [this.layout, ...others].flatMap(({ disk }) => disk.map(({ segment }) => segment));
  }

  /** Runs the deferred work of the segments in memory. It would be wasted on segments that are about to be sealed. */
  async #workLoop(): Promise<void> {
    const { env, node } = this.deps;
    const { signal } = this.stopping;
    const slice = TimeSlice.urgent(env);
    do await (node.replays.isEmpty ? slice.pause() : node.replays.drained(signal));
    while (
      !this.store.isStopped &&
      !this.isSealing &&
      this.layout.memory.some(({ index }) => index.work?.() === true)
    );
    this.#working = undefined;
  }

  /** Frees the layouts and segments that no transaction needs any more. */
  protected release(): void {
    const { views, env } = this.deps;
    if (this.store.isStopped || this.isReadingManifest) return;
    this.older = this.older.filter(({ layout, until }) => views.isHeldBetween(layout.from, until));
    // A search that is abandoned before its end may never release its pin.
    for (const pin of this.pins) if (pin.at < views.oldestIndex()) this.pins.delete(pin);
    this.store.retain(new Set(this.retained));
    if (!this.needsTidying()) return;
    const { writtenAt } = this;
    this.#timer ??= env.timers.after(tidyMs, () => {
      this.#timer = undefined;
      this.isIdle = this.writtenAt === writtenAt && this.deps.node.replays.isEmpty;
      this.tidy();
    });
  }

  /** Whether `tidy` should run after `tidyMs`. */
  protected needsTidying(): boolean {
    return this.older.length > 0;
  }

  protected tidy(): void {
    this.follow();
  }
}

export function sumOf<T>(items: readonly T[], numberOf: (item: T) => number): number {
  let sum = 0;
  for (const item of items) sum += numberOf(item);
  return sum;
}
