import { type Env, type Value, TimeSlice } from '@themisdb/base';
import { failShared } from '@themisdb/base/shared-state';
import type { IndexKinds } from '../catalog/index-kinds.ts';
import { PendingEntry, PendingRecord } from '../commit/write-buffer.ts';
import type { FilterTest, PlainFilter } from '../contract/search-index.ts';
import { isStaged } from '../format/envelope.ts';
import { ownerBytes, type KeyText } from '../format/keys.ts';
import type { Written } from '../mvcc/recent-writes.ts';
import { WatchIndex, type WatchedReads, type Writes } from './watch-index.ts';

/** Reads that depend only on the rows which pass a filter. See `TableReader.filteredBy`. */
export interface FilteredReads extends Pick<WatchedReads, 'keys' | 'ranges'> {
  readonly filter: PlainFilter;
}

export interface FilteredWatch extends FilteredReads, WatchedReads {
  readonly keys: KeyText[];
  /** Called when a row that may pass the filter has changed. */
  onChange(): void;
}

/** A watch with more untested writes counts as changed. This bounds the memory and the delay. */
const untestedWritesMax = 256;
const keysMax = 4000;

/**
 * Tests the old and the new row of each write against the filters of the reads into which it falls. The tests run in
 * time slices, after the commit. A write whose rows are unknown, such as a bulk load, passes every filter.
 *
 * A row that enters a scanned range of an index without passing the filter causes no run. Its key is added to the watch,
 * as that run would have done, because a later update can make it pass without touching the index.
 */
export class FilteredWatches {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #kinds: IndexKinds;
  readonly #index = new WatchIndex<FilteredWatch>();
  readonly #tests = new WeakMap<FilteredWatch, FilterTest | undefined>();
  readonly #untested = new Map<FilteredWatch, Set<PendingRecord>>();
  #isTesting = false;

  constructor(env: Pick<Env, 'clock' | 'timers'>, kinds: IndexKinds) {
    this.#env = env;
    this.#kinds = kinds;
  }

  /** @param missed The commands since the snapshot of the reads, in their order. */
  add(watch: FilteredWatch, missed: readonly Writes[]): void {
    const alone = new WatchIndex<FilteredWatch>();
    const changed = new Set<FilteredWatch>();
    if (missed.length > 0) alone.add(watch);
    for (const command of missed) this.#collect(alone, command, changed);
    this.#index.add(watch);
    this.#settle(changed);
  }

  delete(watch: FilteredWatch): void {
    this.#index.delete(watch);
    this.#untested.delete(watch);
  }

  match(commands: readonly Writes[]): void {
    if (this.#index.size === 0) return;
    const changed = new Set<FilteredWatch>();
    for (const command of commands) this.#collect(this.#index, command, changed);
    this.#settle(changed);
  }

  #settle(changed: ReadonlySet<FilteredWatch>): void {
    for (const watch of changed) watch.onChange();
    if (!this.#isTesting && this.#untested.size > 0) this.#testInSlices().catch(failShared);
  }

  #collect(
    index: WatchIndex<FilteredWatch>,
    { written, ranges = [] }: Writes,
    changed: Set<FilteredWatch>,
  ): void {
    const recordOf = recordFinder(written);
    index.collect({ written: [], ranges }, changed);
    for (const each of written) {
      const found = new Set<FilteredWatch>();
      index.collect({ written: [each] }, found);
      const record = found.size === 0 ? undefined : recordOf(each);
      for (const watch of found)
        if (record === undefined || !this.#tryEnqueue(watch, record)) changed.add(watch);
        else if (record !== each) index.extend(watch, record.text);
    }
  }

  #tryEnqueue(watch: FilteredWatch, record: PendingRecord): boolean {
    let records = this.#untested.get(watch);
    if (records === undefined) this.#untested.set(watch, (records = new Set()));
    if (records.size === untestedWritesMax || watch.keys.length > keysMax) return false;
    records.add(record);
    return true;
  }

  async #testInSlices(): Promise<void> {
    this.#isTesting = true;
    const slice = TimeSlice.urgent(this.#env);
    for (const [watch, records] of this.#untested) {
      this.#untested.delete(watch);
      if (this.#mayPass(watch, records)) watch.onChange();
      if (slice.isOver) await slice.pause();
    }
    this.#isTesting = false;
  }

  #mayPass(watch: FilteredWatch, writes: ReadonlySet<PendingRecord>): boolean {
    const { paths, condition } = watch.filter;
    if (!this.#tests.has(watch)) this.#tests.set(watch, this.#kinds.compileFilter(condition));
    const rows: Value[][] = [];
    for (const { committed, after } of writes)
      for (const record of [committed, after])
        if (record !== undefined) rows.push(paths.map((steps) => record.read({ steps })));
    return this.#tests.get(watch)?.(rows).includes(true) ?? true;
  }
}

/** Returns a function that finds the write of the row to which a key of a command belongs, if both its versions are known. */
function recordFinder(written: readonly Written[]): (key: Written) => PendingRecord | undefined {
  const nameOf = (collectionId: number, { text }: Written): string =>
    `${collectionId} ${text.slice(-ownerBytes)}`;
  let records: Map<string, PendingRecord> | undefined;
  return (key) => {
    let record = key instanceof PendingRecord ? key : undefined;
    // The row of a placed entry can be on another shard, and a claim does not end with its owner.
    if (key instanceof PendingEntry && !key.isPlaced) {
      records ??= new Map(
        written
          .filter((each) => each instanceof PendingRecord)
          .map((each) => [nameOf(each.parts.collection.id, each), each]),
      );
      record = records.get(nameOf(key.index.collectionId, key));
    }
    return record?.committed && isStaged(record.committed.envelope) ? undefined : record;
  };
}
