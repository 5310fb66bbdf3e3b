// Builds, seals and merges the segments of a search index, in the process that owns the data.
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
// Invariants:
// 1. A snapshot sees each entity in exactly one segment of the layout that serves it.
// 2. The segments of the manifest, the journal and the records from `position` on together cover all entities.
// 3. Manifests are committed one at a time, each based on the one before.
import { hasCode, concatBytes, emptyBytes, Serial } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { keyErrors } from '../../contract/cipher.ts';
import { ownedPrefixBytes, rangeOf } from '../../format/keys.ts';
import type { ReadView } from '../../mvcc/read-views.ts';
import type { RecordWrite } from '../memory/record-writes.ts';
import type { DiskSegment } from './disk-segment.ts';
import { segmentsAt, type VisibleSegment } from './layout.ts';
import type { MemorySegment } from './memory-segment.ts';
import { chooseMerge, livingIn } from './merge-policy.ts';
import { replayJournal } from './replay-journal.ts';
import { SegmentedIndex, sumOf, type SegmentedIndexDeps } from './segmented-index.ts';
import type { Layer } from './segment.ts';
import type { Progress, SegmentStore } from './segment-store.ts';
import { Deletions } from './slot-sets.ts';

/** The size at which a segment is sealed, as multiples of the bytes in `SegmentLimits` and of the index's share of the memory. */
const writtenSize = { isBuilt: false, bytes: 1, share: 1 };
/** A build does not depend on the journal, so its segments can be larger, which saves merges. */
const builtSize = { isBuilt: true, bytes: 8, share: 2 };
/** The work of a restart does not depend on the available memory. */
const replayedSize = { ...writtenSize, share: Infinity };
/** A smaller segment is not sealed for its memory use, because even an empty segment takes some memory. */
const sealedWritesMin = 256;
const readBatchEntries = 256;
const progressEveryMs = 5000;
const expungePollMs = 200;
/** A merge of at least this size starts only if twice its size is free, so that it does not fill the disk. */
const checkedMergeBytesMin = 16 * 2 ** 20;

/** The top of this file describes the protocol. */
export class OwnedIndex extends SegmentedIndex {
  /** The first owner that the build has not read yet. */
  #position: Uint8Array | undefined = emptyBytes;
  #committed: Progress = { upTo: 0, position: emptyBytes };
  #needsRecovery: boolean;
  /** Whether a deleted range occupies disk space that only a sealing frees. */
  #hasCleared = false;
  #isSealDue = false;
  /** The segments that `expunge` wants rewritten. */
  readonly #tainted = new WeakSet<DiskSegment>();
  /** For `tidyMs` after a restart, deferred work would only delay the first searches, and a sealing often follows. */
  #isJustRecovered = false;
  readonly #commits = new Serial();
  #sealing: Promise<void> | undefined;
  #merging: Promise<void> | undefined;
  /** Unlike `merging`, this does not include the wait for the merges of other indexes. */
  #mergeInFlight: Promise<void> | undefined;
  #reportedMs: number;

  constructor(deps: SegmentedIndexDeps) {
    super(deps);
    this.#needsRecovery = deps.isStored;
    this.#reportedMs = deps.env.clock.monotonicMs();
    this.#sealing = this.#sealLoop();
  }

  protected get isSealing(): boolean {
    return this.#sealing !== undefined;
  }

  protected get isReadingManifest(): boolean {
    return this.#needsRecovery;
  }

  override note(writes: readonly RecordWrite[], at: number): void {
    super.note(writes, at);
    this.#hasCleared ||= writes.some((write) => !('key' in write));
  }

  override follow(): void {
    if (this.store.isStopped) return;
    if (this.#sealing === undefined && this.#mustSeal) this.#sealing = this.#sealLoop();
    super.follow();
    const unsealed = this.#sealing === undefined ? this.layout.memory : [];
    this.deps.node.unsealed.note(this, this.#fillOf(unsealed, replayedSize));
  }

  override stop(reason?: Error): void {
    super.stop(reason);
    this.deps.node.unsealed.note(this, 0);
  }

  override async idle(): Promise<void> {
    await Promise.allSettled([this.#sealing, this.#mergeInFlight, super.idle()]);
  }

  protected override work(): void {
    if (!this.#isJustRecovered) super.work();
  }

  protected override needsTidying(): boolean {
    const hasDisk = this.layout.disk.length > 0;
    this.#hasCleared &&= hasDisk || this.isSealing;
    return super.needsTidying() || this.#hasCleared || (hasDisk && !this.isIdle);
  }

  protected override tidy(): void {
    this.#isSealDue ||= this.#hasCleared && this.layout.disk.length > 0;
    this.#isJustRecovered &&= !this.deps.node.replays.isEmpty;
    super.tidy();
    this.#startMerging();
  }

  /** Also reports the progress. */
  protected override async catchUp(segment: MemorySegment): Promise<void> {
    await super.catchUp(segment);
    const { env, collection, index } = this.deps;
    if (env.clock.monotonicMs() < this.#reportedMs + progressEveryMs) return;
    this.#reportedMs = env.clock.monotonicMs();
    const fields = { collection: collection.name, index: index.name, entities: this.entities };
    env.log.write('info', 'an index is being built', fields);
  }

  sealEarly(): void {
    this.#isSealDue = true;
    this.follow();
  }

  /** Rewrites the segments with deleted entities, and resolves when the old ones are deleted. */
  async expunge(): Promise<void> {
    // Without the key, the segments cannot be rewritten, but they can be deleted.
    if (this.lacksKey) return this.deps.onDamaged('it holds deleted entities, and lacks its key');
    const waitWhile = async (isBusy: () => boolean): Promise<void> => {
      for (this.store.mustBeCurrent(); isBusy(); this.store.mustBeCurrent())
        await this.deps.env.timers.sleep(expungePollMs);
    };
    // Deletions reach the segments on disk only with a sealing.
    const unsealed = this.active;
    await waitWhile(() => {
      if (!isUsed(unsealed) && this.#sealing === undefined && this.layout.memory.length === 1)
        return false;
      if (this.isLoaded && !this.layout.memory.includes(unsealed)) return false;
      if (this.#sealing === undefined) this.sealEarly();
      return true;
    });
    await this.#mergeInFlight?.catch(() => undefined);
    const clean = this.layout.disk.filter(({ deletions }) => deletions.count === 0);
    for (const segment of this.retained)
      if (!clean.some((layer) => layer.segment === segment)) this.#tainted.add(segment);
    this.#startMerging();
    await waitWhile(() => {
      this.release();
      return this.retained.some((segment) => this.#tainted.has(segment));
    });
  }

  /** Returns a promise if writes have to wait, because they arrive faster than they are sealed. */
  override throttle(): Promise<unknown> | undefined {
    if (this.store.isStopped || this.failure !== undefined) return undefined;
    if (this.#sealing !== undefined && this.#fillOf([this.active]) >= 1) return this.changed();
    return this.deps.node.unsealed.throttle(this.#fillOf([this.active], replayedSize));
  }

  get #mustSeal(): boolean {
    const isBuildUnsealed = this.isLoaded && this.#committed.position !== undefined;
    if (isBuildUnsealed && this.deps.engine.mirrors !== undefined) return true;
    if (this.#isSealDue || (this.isIdle && this.isSealDueWhenIdle)) return true;
    return this.#fillOf(this.layout.memory) >= 1;
  }

  /** Returns the size of some segments, relative to the size at which they are sealed. */
  #fillOf(segments: readonly MemorySegment[], size = writtenSize): number {
    const { limits } = this.deps;
    const writes = sumOf(segments, (each) => each.writes);
    const bytes = writes < sealedWritesMin ? 0 : sumOf(segments, (each) => each.bytes);
    return Math.max(
      writes / (size.isBuilt ? limits.builtEntities : limits.memoryEntities),
      sumOf(segments, ({ recordBytes }) => recordBytes) / limits.recordBytes / size.bytes,
      bytes / Math.min(limits.memoryBytes * size.bytes, this.deps.memoryBytes() * size.share),
    );
  }

  /** Loads and seals until neither is due. It begins synchronously, so that it reads the current view. */
  async #sealLoop(): Promise<void> {
    await this.retrying('an index could not be written to disk', async () => {
      try {
        if (this.#needsRecovery) await this.#fromRecords((view, into) => this.#recover(view, into));
        for (;;) {
          this.isLoaded = this.#position === undefined;
          this.failure = undefined;
          this.wake();
          if (this.#mustSeal) await this.#seal();
          else if (this.isLoaded) return;
          else await this.#fromRecords((view, into) => this.#build(view, into));
        }
      } catch (error) {
        // The index then waits for its key, which fails nobody who waits for it to load.
        if (hasCode(error, ...keyErrors)) throw error;
        this.failure = error;
        this.wake();
        throw error;
      }
    });
    this.#sealing = undefined;
    this.wake();
    this.#startMerging();
    this.follow();
  }

  /**
   * Fills a new segment from the records of the current view. It is placed after the writes so far, and before those
   * that arrive meanwhile. Its entities count as written at log index 0, because the layout serves no older snapshot.
   */
  async #fromRecords(fill: (view: ReadView, into: MemorySegment) => Promise<void>): Promise<void> {
    const view = this.deps.views.current;
    const into = this.newSegment();
    const memory = [...this.layout.memory.filter(isUsed), into, this.newSegment()];
    this.layout = { ...this.layout, from: this.writtenAt, memory };
    view.hold();
    try {
      await fill(view, into);
    } finally {
      view.release();
    }
    if (!isUsed(this.active)) this.layout = { ...this.layout, memory: memory.slice(0, -1) };
  }

  async #recover(view: ReadView, into: MemorySegment): Promise<void> {
    const snapshot = view.snapshot();
    const stored = await this.store.recover(view.index);
    await this.columns.recover();
    this.#needsRecovery = false;
    if (stored === undefined) return this.#build(view, into);
    const { disk, journal, upTo, position } = stored;
    this.layout = { ...this.layout, disk };
    this.#committed = { upTo, position };
    this.#hasCleared ||= journal.some((write) => !('owner' in write));
    const { replays } = this.deps.node;
    const pause = (): Promise<void> => replays.turn(this).then(() => this.catchUp(into));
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
    const range = { gte: this.recordKey(gte), lt: rangeOf(this.prefix).lt };
    let lt: Uint8Array | undefined;
    const batchEntries = Math.min(readBatchEntries, this.deps.limits.memoryEntities);
    const options = { snapshot: view.snapshot(), batchEntries };
    for await (const batch of this.deps.engine.scan(range, options)) {
      for (const { key, value } of batch) into.write({ key, value, previous: 0 }, 0);
      await this.catchUp(into);
      if (this.#fillOf([into], builtSize) < 1) continue;
      lt = concatBytes(batch.at(-1)!.key.subarray(ownedPrefixBytes), new Uint8Array(1));
      break;
    }
    if (this.layout.disk.length > 0 || this.layout.memory[0] !== into) into.replace({ gte, lt }, 0);
    this.#position = lt;
  }

  async #seal(): Promise<void> {
    // The journal is complete only from the batch after the clearing on.
    await this.deps.cleared;
    const { replays, unsealed } = this.deps.node;
    if (this.#isJustRecovered) await replays.drained(this.stopping.signal);
    const sealing = this.#sealMemory();
    if (this.isLoaded)
      unsealed.noteSealing(sealing, () => this.#fillOf(this.layout.memory, replayedSize));
    await sealing;
  }

  async #sealMemory(): Promise<void> {
    // After a failed attempt, the last segment may still be empty.
    const memory = this.layout.memory.filter((segment, i) => i === 0 || isUsed(segment));
    const from = this.writtenAt;
    const progress = { upTo: this.deps.views.current.index, position: this.#position };
    this.layout = { ...this.layout, memory: [...memory, this.newSegment()] };
    this.#hasCleared = false;
    this.#isSealDue = true;
    this.wake();
    const inputs = await this.store.run(segmentsAt({ from, disk: [], memory }, from));
    const { segment } = await this.#write(inputs);
    await this.#commits.run(async () => {
      const before = this.layout.disk;
      const seen = await this.store.run(segmentsAt({ from, disk: before, memory }, from));
      const kept = before.map((layer, i) => ({ ...layer, deletions: seen[i]!.deletions }));
      const added = segment === undefined ? [] : [{ segment, deletions: Deletions.none }];
      const disk = await this.#commit([...kept, ...added], progress);
      const old = this.layout;
      if (this.isLoaded && old.from < from)
        this.older = [...this.older, { layout: { ...old, memory }, until: from }];
      this.layout = { from, disk, memory: old.memory.slice(memory.length) };
      if (segment !== undefined) this.store.adopt(segment);
    });
    this.#isSealDue = false;
    this.release();
    this.deps.onResized();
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
    await this.store.commit(this.layout.disk, disk, progress);
    this.#committed = progress;
    return disk;
  }

  get #nextMerge(): readonly Layer<DiskSegment>[] {
    const { disk } = this.layout;
    const due = chooseMerge(disk, this.deps.limits, this.isIdle && this.#sealing === undefined);
    return due.length > 0
      ? due
      : disk.filter(({ segment }) => this.#tainted.has(segment)).slice(0, 1);
  }

  #startMerging(): void {
    if (this.#merging !== undefined || this.store.isStopped) return;
    const { node } = this.deps;
    if (this.#nextMerge.length === 0) return;
    this.#merging = this.retrying('the segments of an index could not be merged', () =>
      node.merges.run(() => (this.#mergeInFlight = this.#merge())),
    ).then(() => {
      this.#merging = undefined;
      this.#startMerging();
    });
  }

  async #merge(): Promise<void> {
    const { env } = this.deps;
    this.store.mustBeCurrent();
    const pin = { layout: { ...this.layout, memory: [] }, at: Infinity };
    const chosen = this.#nextMerge;
    if (chosen.length === 0) return;
    this.pins.add(pin);
    try {
      const bytes = sumOf(chosen, ({ segment }) => segment.info.bytes);
      if (bytes >= checkedMergeBytesMin && (await env.disk.availableBytes('')) < 2 * bytes)
        throw themisError('DISK_FULL', { message: `a merge needs ${2 * bytes} free bytes` });
      const inputs = await this.store.run(segmentsAt({ ...pin.layout, disk: chosen }, Infinity));
      const { segment, sources } = await this.#write(inputs);
      await this.#commits.run(async () => {
        const now = new Map(this.layout.disk.map((layer) => [layer.segment, layer]));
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
        this.layout = { ...this.layout, disk };
        this.store.adopt(segment!);
      });
    } finally {
      this.pins.delete(pin);
      this.release();
    }
  }
}

function isUsed({ writes }: MemorySegment): boolean {
  return writes > 0;
}
