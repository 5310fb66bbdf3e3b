// One search index of one replica: a log-structured merge of segments, as in Lucene.
//
// Write. The batch that writes the records also writes a journal entry, which lists their keys. The records then
// enter the last segment in memory.
//
// Seal. When the segments in memory are large enough:
// 1. A new segment in memory takes over the writes.
// 2. The earlier ones are written to disk as one segment.
// 3. One atomic batch writes the manifest and the deletions of the older segments, and trims the journal. This is the
//    commit point.
//
// Merge. Several segments on disk are written as one (`merge-policy.ts`), beside the sealing. The commit point is
// again the batch with the manifest. The old segments are deleted when their last search has ended.
//
// Build. A new or damaged index reads the records in key order, one segment at a time, each from the current snapshot.
// Such a segment supersedes its key range in all earlier ones, so concurrent writes need no special treatment. The
// manifest has the position, from which a restart continues.
//
// Restart. The engine recovers a prefix of its batches, so the manifest is never ahead of the records or the blocks.
// After a crash before a commit point, the new blocks are orphans, and after a crash behind it, the old ones are.
// Orphans are deleted, and the records that the journal lists are indexed again. `UnsealedWrites` bounds their number,
// and `ReplayQueue` orders the work.
//
// Mirror. Only the owner builds, seals and merges, and it ends each build with a sealing. A mirror takes each of its
// manifests as a restart would, but keeps searching its former layout meanwhile. It has segments in memory of its own.
//
// Keys. An index on encrypted attributes stops when it needs a key that the node lacks, and the log goes on. The journal
// lets a restart with the key catch up. Until then, the index is built again from time to time.
//
// Invariants:
// 1. A snapshot sees each entity in exactly one segment of the layout that serves it.
// 2. The segments of the manifest, the journal and the records from `position` on together cover all entities.
// 3. Manifests are committed one at a time, each based on the one before.
import {
  andThen,
  type Awaitable,
  concatBytes,
  emptyBytes,
  hasCode,
  pooledBytes,
  Serial,
  type TimerHandle,
  TimeSlice,
} from '@themisdb/base';
import { scanBatchBytes, type KvSnapshot } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import { ownedPrefixBytes, rangeOf, space, type KeySpace } from '../../format/keys.ts';
import type { ReadView } from '../../mvcc/read-views.ts';
import type { RecordWrite } from '../memory/record-writes.ts';
import type { DiskSegment } from './disk-segment.ts';
import { IndexColumns, type IndexColumnsDeps } from './index-columns.ts';
import { segmentsAt, type Layout, type VisibleSegment } from './layout.ts';
import type { SegmentLimits } from './limits.ts';
import { MemorySegment } from './memory-segment.ts';
import { chooseMerge, livingIn } from './merge-policy.ts';
import { replayJournal } from './replay-journal.ts';
import type { Layer, Segment } from './segment.ts';
import {
  replacedError,
  SegmentStore,
  type Progress,
  type SegmentStoreDeps,
} from './segment-store.ts';
import { Deletions } from './slot-sets.ts';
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
/** The size at which a segment is sealed, as multiples of the bytes in `SegmentLimits` and of the index's share of the memory. */
const writtenSize = { isBuilt: false, bytes: 1, share: 1 };
/** A build does not depend on the journal, so its segments can be larger, which saves merges. */
const builtSize = { isBuilt: true, bytes: 8, share: 2 };
/** The work of a restart does not depend on the available memory. */
const replayedSize = { ...writtenSize, share: Infinity };
/** A smaller segment is not sealed for its memory use, because even an empty segment takes some memory. */
const sealedWritesMin = 256;
const readBatchEntries = 256;
/** An index without writes for this long is idle. It then also seals segments with `idleFill` of the usual size. */
const tidyMs = 2000;
const idleFill = 1 / 8;
const unrepairedRetryMs = 60_000;
const retryMsMin = 500;
const retryMsMax = 60_000;
const progressEveryMs = 5000;
const expungePollMs = 200;
/** A merge of at least this size starts only if twice its size is free, so that it does not fill the disk. */
const checkedMergeBytesMin = 16 * 2 ** 20;

/** A search index of one replica. The top of this file describes the protocol. */
export class SegmentedIndex {
  readonly store: SegmentStore;
  readonly columns: IndexColumns;
  /** Whether the index holds all entities. Searches wait until then. */
  isLoaded = false;
  /** Whether the index has stopped because of a missing key. */
  lacksKey = false;
  readonly #deps: SegmentedIndexDeps;
  readonly #prefix: Uint8Array;
  #layout: Layout;
  /** The layouts that transactions from before a sealing need, each with the log index at which it was replaced. */
  #older: readonly { readonly layout: Layout; readonly until: number }[] = [];
  readonly #pins = new Set<{ readonly layout: Layout; readonly at: number }>();
  /** The first owner that the build has not read yet. */
  #position: Uint8Array | undefined = emptyBytes;
  #committed: Progress = { upTo: 0, position: emptyBytes };
  /** The log index of the last write to the collection, or an upper bound. */
  #writtenAt: number;
  #needsRecovery: boolean;
  /** Whether a deleted range occupies disk space that only a sealing frees. */
  #hasCleared = false;
  #isSealDue = false;
  /** The segments that `expunge` wants rewritten. */
  readonly #tainted = new WeakSet<DiskSegment>();
  #isIdle = false;
  /** For `tidyMs` after a restart, deferred work would only delay the first searches, and a sealing often follows. */
  #isJustRecovered = false;
  readonly #commits = new Serial();
  readonly #stopping = new AbortController();
  /** Ends the current delays between attempts. */
  #delays = new AbortController();
  #sealing: Promise<void> | undefined;
  #merging: Promise<void> | undefined;
  /** Unlike `merging`, this does not include the wait for the merges of other indexes. */
  #mergeInFlight: Promise<void> | undefined;
  #working: Promise<void> | undefined;
  /** In a mirror: the adoption of the last manifest, and the number of those that have not ended. */
  #adopting: Promise<void> | undefined;
  #adoptions = 0;
  #largestRecordBytes = 1;
  /** The error that the last attempt to load or to seal has met. */
  #failure: unknown;
  #waiters: (() => void)[] = [];
  #timer: TimerHandle | undefined;
  #reportedMs: number;

  /** The current view must match the engine, or be frozen. */
  constructor(deps: SegmentedIndexDeps) {
    this.#deps = deps;
    this.store = new SegmentStore(deps);
    this.columns = new IndexColumns(deps, this);
    this.#prefix = deps.keys.owned(space.record, deps.collection.id);
    this.#writtenAt = deps.views.current.index;
    this.#layout = { from: this.#writtenAt, disk: [], memory: [this.#newSegment()] };
    this.#needsRecovery = deps.isStored && !this.#isMirror;
    this.#reportedMs = deps.env.clock.monotonicMs();
    if (!this.#isMirror) this.#sealing = this.#sealLoop();
    else if (deps.isStored) this.followManifest();
  }

  get layout(): Layout {
    return this.#layout;
  }

  /** The number of indexed entities, without regard to the latest updates and removals. */
  get entities(): number {
    const { disk, memory } = this.#layout;
    return sumOf(disk, livingIn) + sumOf(memory, ({ count }) => count);
  }

  /** The number of entities for which background work remains. */
  get waiting(): number {
    const { disk, memory } = this.#layout;
    const isSealing = this.#sealing !== undefined || this.#isSealDueWhenIdle;
    const inMemory = sumOf(memory, ({ count, index }) =>
      isSealing ? count : (index.waiting ?? 0),
    );
    return inMemory + sumOf(chooseMerge(disk, this.#deps.limits, true), livingIn);
  }

  /** The memory in use, without the node's cache. */
  get bytes(): number {
    const { disk, memory } = this.#layout;
    const older = this.#older.flatMap(({ layout }) => layout.memory);
    return (
      sumOf([...memory, ...older], ({ bytes }) => bytes) +
      sumOf(disk, ({ deletions }) => deletions.bits.length) +
      sumOf(disk, ({ segment }) => sumOf([...segment.columns.values()], (each) => each.byteLength))
    );
  }

  get diskBytes(): number {
    return sumOf(this.#layout.disk, ({ segment }) => segment.info.bytes);
  }

  recordKey(owner: Uint8Array): Uint8Array {
    const key = pooledBytes(this.#prefix.length + owner.length);
    key.set(this.#prefix);
    key.set(owner, this.#prefix.length);
    return key;
  }

  /** Applies the writes of the batch that ends at log index `at`. */
  note(writes: readonly RecordWrite[], at: number): void {
    if (this.store.isStopped) return;
    const active = this.#active;
    this.#writtenAt = at;
    this.#isIdle = false;
    try {
      for (const write of writes) {
        if ('key' in write) active.write(write, at);
        else active.clear(write, at);
        this.#hasCleared ||= !('key' in write);
      }
    } catch (error) {
      if (!hasCode(error, ...keyErrors)) throw error;
      this.#waitForKey(error);
    }
  }

  #waitForKey(error: Error): void {
    const { env, collection, index } = this.#deps;
    const fields = { collection: collection.name, index: index.name, error: String(error) };
    env.log.write('warn', 'an index cannot be searched without its key', fields);
    this.lacksKey = true;
    this.stop(error);
    this.#timer = env.timers.after(unrepairedRetryMs, () => this.#deps.onDamaged(String(error)));
  }

  /** Starts the background work that is due. Call this after the view of a noted batch is published. */
  follow(): void {
    if (this.store.isStopped) return;
    if (this.#sealing === undefined && this.#mustSeal) this.#sealing = this.#sealLoop();
    if (this.#sealing === undefined && !this.#isJustRecovered) this.#working ??= this.#workLoop();
    this.#release();
    if (this.#isMirror) return;
    const unsealed = this.#sealing === undefined ? this.#layout.memory : [];
    this.#deps.node.unsealed.note(this, this.#fillOf(unsealed, replayedSize));
  }

  /** In a mirror: takes the manifest that the engine has now. The current view must match the engine. */
  followManifest(): void {
    if (this.store.isStopped) return;
    const snapshot = this.store.holdManifest();
    const at = { index: this.#deps.views.current.index, from: this.#writtenAt, snapshot };
    const next = this.#newSegment();
    this.#layout = { ...this.#layout, memory: [...this.#layout.memory, next] };
    this.#adopting = this.#commits.run(async () => {
      let disk: Layout['disk'] = [];
      await this.#retrying('an index could not be read', async () => {
        disk = await this.#adoptManifest(at, next);
      });
      this.store.kept.adopted(
        snapshot,
        disk.map(({ segment }) => segment),
      );
      if (this.#adoptions-- === 1) this.follow();
      this.#wake();
    });
    this.#adoptions++;
  }

  /** @param next The first segment in memory with writes that follow the snapshot. */
  async #adoptManifest(
    { index, from, snapshot }: { index: number; from: number; snapshot: KvSnapshot },
    next: MemorySegment,
  ): Promise<Layout['disk']> {
    const withoutCovered = (): readonly MemorySegment[] =>
      this.#layout.memory.slice(this.#layout.memory.indexOf(next));
    const stored = await this.store.readOwners(index, snapshot);
    if (stored === undefined || stored.position !== undefined) {
      this.#layout = { from, disk: [], memory: withoutCovered() };
      return [];
    }
    const { disk, journal, upTo } = stored;
    const isMerge = this.isLoaded && upTo === this.#committed.upTo;
    if (isMerge) this.#layout = { ...this.#layout, disk };
    else {
      if (!this.isLoaded) await this.columns.recover();
      const into = this.#newSegment();
      await replayJournal(journal, into, {
        read: async (owners) => this.readRecords(owners, snapshot),
        pause: () => this.#catchUp(into),
      });
      const old = this.#layout;
      if (this.isLoaded && old.from < from)
        this.#older = [...this.#older, { layout: old, until: from }];
      this.#layout = { from, disk, memory: [into, ...withoutCovered()] };
    }
    this.#committed = { upTo, position: undefined };
    this.isLoaded = true;
    this.#deps.onResized();
    return disk;
  }

  sealEarly(): void {
    this.#isSealDue = true;
    this.follow();
  }

  /** Rewrites the segments with deleted entities, and resolves when the old ones are deleted. */
  async expunge(): Promise<void> {
    // Without the key, the segments cannot be rewritten, but they can be deleted.
    if (this.lacksKey) return this.#deps.onDamaged('it holds deleted entities, and lacks its key');
    const waitWhile = async (isBusy: () => boolean): Promise<void> => {
      for (this.store.mustBeCurrent(); isBusy(); this.store.mustBeCurrent())
        await this.#deps.env.timers.sleep(expungePollMs);
    };
    // Deletions reach the segments on disk only with a sealing.
    const unsealed = this.#active;
    await waitWhile(() => {
      if (!isUsed(unsealed) && this.#sealing === undefined && this.#layout.memory.length === 1)
        return false;
      if (this.isLoaded && !this.#layout.memory.includes(unsealed)) return false;
      if (this.#sealing === undefined) this.sealEarly();
      return true;
    });
    await this.#mergeInFlight?.catch(() => undefined);
    const clean = this.#layout.disk.filter(({ deletions }) => deletions.count === 0);
    for (const segment of this.#retained)
      if (!clean.some((layer) => layer.segment === segment)) this.#tainted.add(segment);
    this.#startMerging();
    await waitWhile(() => {
      this.#release();
      return this.#retained.some((segment) => this.#tainted.has(segment));
    });
  }

  /** Returns a promise if writes have to wait, because they arrive faster than they are sealed. */
  throttle(): Promise<unknown> | undefined {
    if (this.store.isStopped || this.#failure !== undefined || this.#isMirror) return undefined;
    if (this.#sealing !== undefined && this.#fillOf([this.#active]) >= 1) return this.changed();
    return this.#deps.node.unsealed.throttle(this.#fillOf([this.#active], replayedSize));
  }

  /** Resolves when `isLoaded` or the result of `throttle` may have changed. The caller's index is recovered first. */
  changed(): Promise<void> {
    this.#deps.node.replays.expedite(this);
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /** @throws The error that keeps the index from loading, if there is one. */
  mustProgress(): void {
    this.store.mustBeCurrent();
    if (!this.isLoaded && this.#failure !== undefined) throw this.#failure;
  }

  /** Whether the index is not loaded because the disk was full at the last attempt. */
  get lacksSpace(): boolean {
    return !this.isLoaded && hasCode(this.#failure, 'DISK_FULL');
  }

  /** Forgets the last failure, and repeats the failed work without further delay. */
  retryNow(): void {
    this.#failure = undefined;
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
    if (layout === undefined) throw replacedError(this.#deps.index);
    const pin = { layout, at };
    this.#pins.add(pin);
    const release = (): void => {
      if (this.#pins.delete(pin) && layout.disk !== this.#layout.disk) this.#release();
    };
    return { layout, release };
  }

  /** Whether a layout is old enough for the snapshot at log index `at`. */
  reachesBackTo(at: number): boolean {
    return this.#layoutAt(at) !== undefined;
  }

  #layoutAt(at: number): Layout | undefined {
    return this.#layout.from <= at
      ? this.#layout
      : this.#older.find((each) => each.layout.from <= at && at < each.until)?.layout;
  }

  /** Reads the records of some entities. */
  readRecords(
    owners: readonly Uint8Array[],
    snapshot: KvSnapshot,
  ): Awaitable<{ readonly key: Uint8Array; readonly value: Uint8Array | undefined }[]> {
    const keys = owners.map((owner) => this.recordKey(owner));
    return andThen(this.#deps.engine.multiGet(keys, { snapshot }), (values) => {
      for (const value of values)
        this.#largestRecordBytes = Math.max(this.#largestRecordBytes, value?.length ?? 0);
      return keys.map((key, i) => ({ key, value: values[i] }));
    });
  }

  /** How many records may be read together, judging by the largest one that `readRecords` has met. */
  get recordsAtOnce(): number {
    return Math.ceil(scanBatchBytes / this.#largestRecordBytes);
  }

  dropColumns(): void {
    for (const { columns } of this.#segments) columns.clear();
  }

  /** Frees the layouts of older transactions, whose next search then fails with WRITE_CONFLICT. */
  dropOlder(): void {
    this.#older = [];
  }

  /** Ends all work. New searches fail with `reason`, and running ones when they next read from disk. */
  stop(reason?: Error): void {
    this.store.stop(reason);
    this.#stopping.abort();
    this.#delays.abort();
    this.#timer?.cancel();
    this.#deps.node.unsealed.note(this, 0);
    this.#deps.node.replays.expedite(this);
    this.#wake();
  }

  /** Resolves when no background work uses the engine any more. Call `stop` first. */
  async idle(): Promise<void> {
    await Promise.allSettled([
      this.#sealing,
      this.#mergeInFlight,
      this.#working,
      this.#adopting,
      this.columns.idle,
    ]);
  }

  get #active(): MemorySegment {
    return this.#layout.memory.at(-1)!;
  }

  get #segments(): Segment[] {
    const { disk, memory } = this.#layout;
    return [...disk.map(({ segment }) => segment), ...memory];
  }

  get #isMirror(): boolean {
    return this.#deps.owner !== undefined;
  }

  get #mustSeal(): boolean {
    if (this.#isMirror) return false;
    const isBuildUnsealed = this.isLoaded && this.#committed.position !== undefined;
    if (isBuildUnsealed && this.#deps.engine.mirrors !== undefined) return true;
    if (this.#isSealDue || (this.#isIdle && this.#isSealDueWhenIdle)) return true;
    return this.#fillOf(this.#layout.memory) >= 1;
  }

  get #isSealDueWhenIdle(): boolean {
    const { disk, memory } = this.#layout;
    const writes = sumOf(memory, (each) => each.writes);
    return disk.length > 0 && writes >= idleFill * this.#deps.limits.memoryEntities;
  }

  /** Returns the size of some segments, relative to the size at which they are sealed. */
  #fillOf(segments: readonly MemorySegment[], size = writtenSize): number {
    const { limits } = this.#deps;
    const writes = sumOf(segments, (each) => each.writes);
    const bytes = writes < sealedWritesMin ? 0 : sumOf(segments, (each) => each.bytes);
    return Math.max(
      writes / (size.isBuilt ? limits.builtEntities : limits.memoryEntities),
      sumOf(segments, ({ recordBytes }) => recordBytes) / limits.recordBytes / size.bytes,
      bytes / Math.min(limits.memoryBytes * size.bytes, this.#deps.memoryBytes() * size.share),
    );
  }

  #newSegment(): MemorySegment {
    const { collection, index, kind, views } = this.#deps;
    const definition = (): CollectionInfo => {
      const { catalog } = views.current;
      return indexedAs(catalog.byId(collection.id) ?? collection, catalog.indexById(index.id));
    };
    const segment = new MemorySegment(definition, kind.create(index));
    this.columns.addTo(segment);
    return segment;
  }

  #wake(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }

  /** Loads and seals until neither is due. It begins synchronously, so that it reads the current view. */
  async #sealLoop(): Promise<void> {
    await this.#retrying('an index could not be written to disk', async () => {
      try {
        if (this.#needsRecovery) await this.#fromRecords((view, into) => this.#recover(view, into));
        for (;;) {
          this.isLoaded = this.#position === undefined;
          this.#failure = undefined;
          this.#wake();
          if (this.#mustSeal) await this.#seal();
          else if (this.isLoaded) return;
          else await this.#fromRecords((view, into) => this.#build(view, into));
        }
      } catch (error) {
        this.#failure = error;
        this.#wake();
        throw error;
      }
    });
    this.#sealing = undefined;
    this.#wake();
    this.#startMerging();
    this.follow();
  }

  /** Starts over once the damaged records may have been repaired. */
  async #rebuildLater(error: unknown): Promise<void> {
    const delayMs = hasCode(error, 'DATA_CORRUPT') ? unrepairedRetryMs : retryMsMin;
    await this.#deps.env.timers.sleep(delayMs, this.#delays.signal).catch(() => undefined);
    if (!this.store.isStopped) this.#deps.onDamaged(String(error));
  }

  /** Repeats `work` with a growing delay until it succeeds, the index is stopped, or the error is permanent. */
  async #retrying(message: string, work: () => Promise<void>): Promise<void> {
    const { env, collection, index } = this.#deps;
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

  /**
   * Fills a new segment from the records of the current view. It is placed after the writes so far, and before those
   * that arrive meanwhile. Its entities count as written at log index 0, because the layout serves no older snapshot.
   */
  async #fromRecords(fill: (view: ReadView, into: MemorySegment) => Promise<void>): Promise<void> {
    const view = this.#deps.views.current;
    const into = this.#newSegment();
    const memory = [...this.#layout.memory.filter(isUsed), into, this.#newSegment()];
    this.#layout = { ...this.#layout, from: this.#writtenAt, memory };
    view.hold();
    try {
      await fill(view, into);
    } finally {
      view.release();
    }
    if (!isUsed(this.#active)) this.#layout = { ...this.#layout, memory: memory.slice(0, -1) };
  }

  async #recover(view: ReadView, into: MemorySegment): Promise<void> {
    const snapshot = view.snapshot();
    const stored = await this.store.recover(view.index);
    await this.columns.recover();
    this.#needsRecovery = false;
    if (stored === undefined) return this.#build(view, into);
    const { disk, journal, upTo, position } = stored;
    this.#layout = { ...this.#layout, disk };
    this.#committed = { upTo, position };
    this.#hasCleared ||= journal.some((write) => !('owner' in write));
    const { replays } = this.#deps.node;
    const pause = (): Promise<void> => replays.turn(this).then(() => this.#catchUp(into));
    await replays.run(this, () =>
      replayJournal(journal, into, {
        read: async (owners) => this.readRecords(owners, snapshot),
        pause,
      }),
    );
    this.#position = position;
    this.#isJustRecovered = disk.length > 0;
  }

  /** Reads the next records of the build. */
  async #build(view: ReadView, into: MemorySegment): Promise<void> {
    const gte = this.#position!;
    const range = { gte: this.recordKey(gte), lt: rangeOf(this.#prefix).lt };
    let lt: Uint8Array | undefined;
    const batchEntries = Math.min(readBatchEntries, this.#deps.limits.memoryEntities);
    const options = { snapshot: view.snapshot(), batchEntries };
    for await (const batch of this.#deps.engine.scan(range, options)) {
      for (const { key, value } of batch) into.write({ key, value, previous: 0 }, 0);
      await this.#catchUp(into);
      if (this.#fillOf([into], builtSize) < 1) continue;
      lt = concatBytes(batch.at(-1)!.key.subarray(ownedPrefixBytes), new Uint8Array(1));
      break;
    }
    if (this.#layout.disk.length > 0 || this.#layout.memory[0] !== into)
      into.replace({ gte, lt }, 0);
    this.#position = lt;
  }

  /** Does the deferred work of a segment that is being loaded, and reports the progress. */
  async #catchUp({ index: loaded }: MemorySegment): Promise<void> {
    const { env, collection, index } = this.#deps;
    const { waitingMax = waitingMaxDefault } = loaded;
    const slice = TimeSlice.urgent(env);
    do {
      await slice.pause();
      this.store.mustBeCurrent();
    } while ((loaded.waiting ?? 0) > waitingMax && loaded.work?.() === true);
    this.#deps.onResized();
    if (this.#isMirror || env.clock.monotonicMs() < this.#reportedMs + progressEveryMs) return;
    this.#reportedMs = env.clock.monotonicMs();
    const fields = { collection: collection.name, index: index.name, entities: this.entities };
    env.log.write('info', 'an index is being built', fields);
  }

  async #seal(): Promise<void> {
    // The journal is complete only from the batch after the clearing on.
    await this.#deps.cleared;
    const { replays, unsealed } = this.#deps.node;
    if (this.#isJustRecovered) await replays.drained(this.#stopping.signal);
    const sealing = this.#sealMemory();
    if (this.isLoaded)
      unsealed.noteSealing(sealing, () => this.#fillOf(this.#layout.memory, replayedSize));
    await sealing;
  }

  async #sealMemory(): Promise<void> {
    // After a failed attempt, the last segment may still be empty.
    const memory = this.#layout.memory.filter((segment, i) => i === 0 || isUsed(segment));
    const from = this.#writtenAt;
    const progress = { upTo: this.#deps.views.current.index, position: this.#position };
    this.#layout = { ...this.#layout, memory: [...memory, this.#newSegment()] };
    this.#hasCleared = false;
    this.#isSealDue = true;
    this.#wake();
    const inputs = await this.store.run(segmentsAt({ from, disk: [], memory }, from));
    const { segment } = await this.#write(inputs);
    await this.#commits.run(async () => {
      const before = this.#layout.disk;
      const seen = await this.store.run(segmentsAt({ from, disk: before, memory }, from));
      const kept = before.map((layer, i) => ({ ...layer, deletions: seen[i]!.deletions }));
      const added = segment === undefined ? [] : [{ segment, deletions: Deletions.none }];
      const disk = await this.#commit([...kept, ...added], progress);
      const old = this.#layout;
      if (this.isLoaded && old.from < from)
        this.#older = [...this.#older, { layout: { ...old, memory }, until: from }];
      this.#layout = { from, disk, memory: old.memory.slice(memory.length) };
      if (segment !== undefined) this.store.adopt(segment);
    });
    this.#isSealDue = false;
    this.#release();
    this.#deps.onResized();
    this.#startMerging();
  }

  /** Writes a segment with its columns. */
  async #write(inputs: readonly VisibleSegment[]): ReturnType<SegmentStore['write']> {
    const { segment, sources } = await this.store.write(inputs);
    const segments = inputs.map((input) => input.segment);
    if (segment !== undefined) await this.columns.write(segment, segments, sources);
    return { segment, sources };
  }

  async #commit(
    layers: readonly Layer<DiskSegment>[],
    progress: Progress,
  ): Promise<readonly Layer<DiskSegment>[]> {
    const disk = layers
      .filter((layer) => livingIn(layer) > 0)
      .sort((a, b) => b.segment.count - a.segment.count);
    await this.store.commit(this.#layout.disk, disk, progress);
    this.#committed = progress;
    return disk;
  }

  get #nextMerge(): readonly Layer<DiskSegment>[] {
    const { disk } = this.#layout;
    const due = chooseMerge(disk, this.#deps.limits, this.#isIdle && this.#sealing === undefined);
    return due.length > 0
      ? due
      : disk.filter(({ segment }) => this.#tainted.has(segment)).slice(0, 1);
  }

  /** The segments on disk that are in use. */
  get #retained(): DiskSegment[] {
    const others = [...this.#older, ...this.#pins].map(({ layout }) => layout);
    return [this.#layout, ...others].flatMap(({ disk }) => disk.map(({ segment }) => segment));
  }

  #startMerging(): void {
    if (this.#merging !== undefined || this.store.isStopped || this.#isMirror) return;
    const { node } = this.#deps;
    if (this.#nextMerge.length === 0) return;
    this.#merging = this.#retrying('the segments of an index could not be merged', () =>
      node.merges.run(() => (this.#mergeInFlight = this.#merge())),
    ).then(() => {
      this.#merging = undefined;
      this.#startMerging();
    });
  }

  async #merge(): Promise<void> {
    const { env } = this.#deps;
    this.store.mustBeCurrent();
    const pin = { layout: { ...this.#layout, memory: [] }, at: Infinity };
    const chosen = this.#nextMerge;
    if (chosen.length === 0) return;
    this.#pins.add(pin);
    try {
      const bytes = sumOf(chosen, ({ segment }) => segment.info.bytes);
      if (bytes >= checkedMergeBytesMin && (await env.disk.availableBytes('')) < 2 * bytes)
        throw themisError('DISK_FULL', { message: `a merge needs ${2 * bytes} free bytes` });
      const inputs = await this.store.run(segmentsAt({ ...pin.layout, disk: chosen }, Infinity));
      const { segment, sources } = await this.#write(inputs);
      await this.#commits.run(async () => {
        const now = new Map(this.#layout.disk.map((layer) => [layer.segment, layer]));
        // Sealings may have deleted more entities since the merge began.
        const deletions = Deletions.none.copy(segment!.count);
        for (const [i, { segment: input, deletions: before }] of chosen.entries()) {
          const after = now.get(input)?.deletions;
          now.delete(input);
          if (after === before) continue;
          sources[i]!.newSlots.forEach((newSlot, slot) => {
            if (newSlot >= 0 && after?.has(slot) !== false) deletions.add(newSlot);
          });
        }
        const merged = {
          segment: segment!,
          deletions: deletions.count > 0 ? deletions : Deletions.none,
        };
        const disk = await this.#commit([...now.values(), merged], this.#committed);
        this.#layout = { ...this.#layout, disk };
        this.store.adopt(segment!);
      });
    } finally {
      this.#pins.delete(pin);
      this.#release();
    }
  }

  /** Runs the deferred work of the segments in memory. It would be wasted on segments that are about to be sealed. */
  async #workLoop(): Promise<void> {
    const { env, node } = this.#deps;
    const { signal } = this.#stopping;
    const slice = TimeSlice.urgent(env);
    do await (node.replays.isEmpty ? slice.pause() : node.replays.drained(signal));
    while (
      !this.store.isStopped &&
      this.#sealing === undefined &&
      this.#layout.memory.some(({ index }) => index.work?.() === true)
    );
    this.#working = undefined;
  }

  /** Frees the layouts and segments that no transaction needs any more. */
  #release(): void {
    const { views, env } = this.#deps;
    // The segments that a recovery has read so far are not in the layout yet.
    if (this.store.isStopped || this.#needsRecovery || this.#adoptions > 0) return;
    this.#older = this.#older.filter(({ layout, until }) =>
      views.isHeldBetween(layout.from, until),
    );
    // A search that is abandoned before its end may never release its pin.
    for (const pin of this.#pins) if (pin.at < views.oldestIndex()) this.#pins.delete(pin);
    this.store.retain(new Set(this.#retained));
    this.#hasCleared &&=
      !this.#isMirror && (this.#layout.disk.length > 0 || this.#sealing !== undefined);
    const mayBecomeIdle = !this.#isIdle && this.#layout.disk.length > 0;
    if (this.#older.length === 0 && !this.#hasCleared && !mayBecomeIdle) return;
    const writtenAt = this.#writtenAt;
    this.#timer ??= env.timers.after(tidyMs, () => {
      this.#timer = undefined;
      this.#isSealDue ||= this.#hasCleared && this.#layout.disk.length > 0;
      this.#isJustRecovered &&= !this.#deps.node.replays.isEmpty;
      this.#isIdle = this.#writtenAt === writtenAt && this.#deps.node.replays.isEmpty;
      this.follow();
      this.#startMerging();
    });
  }
}

function isUsed({ writes }: MemorySegment): boolean {
  return writes > 0;
}

function sumOf<T>(items: readonly T[], numberOf: (item: T) => number): number {
  let sum = 0;
  for (const item of items) sum += numberOf(item);
  return sum;
}
