// The search index of a session process. Only the owner builds, seals and merges, and it ends each build with a sealing. A mirror
// takes each of its manifests as a restart would, but keeps searching its former layout meanwhile. It has segments in memory of its own.
import { Serial } from '@themisdb/base';
import type { KvSnapshot } from '@themisdb/kv';
import type { Layout } from './layout.ts';
import type { MemorySegment } from './memory-segment.ts';
import { replayJournal } from './replay-journal.ts';
import { SegmentedIndex, type SegmentedIndexDeps } from './segmented-index.ts';

export class MirroredIndex extends SegmentedIndex {
  protected readonly isSealing = false;
  readonly #commits = new Serial();
  /** The log index up to which the adopted segments on disk cover the writes. */
  #upTo = 0;
  /** The adoption of the last manifest, and the number of those that have not ended. */
  #adopting: Promise<void> | undefined;
  #adoptions = 0;

  constructor(deps: SegmentedIndexDeps) {
    super(deps);
    if (deps.isStored) this.followManifest();
  }

  protected get isReadingManifest(): boolean {
    return this.#adoptions > 0;
  }

  override async idle(): Promise<void> {
    await Promise.allSettled([this.#adopting, super.idle()]);
  }

  /** Takes the manifest that the engine has now. The current view must match the engine. */
  followManifest(): void {
    if (this.store.isStopped) return;
    const snapshot = this.store.holdManifest();
    const at = { index: this.deps.views.current.index, from: this.writtenAt, snapshot };
    const next = this.newSegment();
    this.layout = { ...this.layout, memory: [...this.layout.memory, next] };
    this.#adopting = this.#commits.run(async () => {
      let disk: Layout['disk'] = [];
      await this.retrying('an index could not be read', async () => {
        disk = await this.#adoptManifest(at, next);
      });
      this.store.kept.adopted(
        snapshot,
        disk.map(({ segment }) => segment),
      );
      if (this.#adoptions-- === 1) this.follow();
      this.wake();
    });
    this.#adoptions++;
  }

  /** @param next The first segment in memory with writes that follow the snapshot. */
  async #adoptManifest(
    { index, from, snapshot }: { index: number; from: number; snapshot: KvSnapshot },
    next: MemorySegment,
  ): Promise<Layout['disk']> {
    const withoutCovered = (): readonly MemorySegment[] =>
      this.layout.memory.slice(this.layout.memory.indexOf(next));
    const stored = await this.store.readOwners(index, snapshot);
    if (stored === undefined || stored.position !== undefined) {
      this.layout = { from, disk: [], memory: withoutCovered() };
      return [];
    }
    const { disk, journal, upTo } = stored;
    const isMerge = this.isLoaded && upTo === this.#upTo;
    if (isMerge) this.layout = { ...this.layout, disk };
    else {
      if (!this.isLoaded) await this.columns.recover();
      const into = this.newSegment();
      await replayJournal(journal, into, {
        read: async (owners) => this.readRecords(owners, snapshot),
        pause: () => this.catchUp(into),
      });
      const old = this.layout;
      if (this.isLoaded && old.from < from)
        this.older = [...this.older, { layout: old, until: from }];
      this.layout = { from, disk, memory: [into, ...withoutCovered()] };
    }
    this.#upTo = upTo;
    this.isLoaded = true;
    this.deps.onResized();
    return disk;
  }
}
