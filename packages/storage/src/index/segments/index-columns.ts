// The columns of a search index: the attributes that searches have filtered by or returned, by slot.
//
// First use. The index notes the attribute, and loads its column from the records in the background. No search waits
// for that. Meanwhile, the column holds the values of the records that searches have fetched, so that a query does not
// fetch them twice.
//
// Storage. A segment on disk stores a column in pages, which are read through the node's cache. A segment in memory
// keeps its columns up to date with each write. A sealing or merge writes the pages of the new segment before its
// commit point.
//
// Crash or damage. No page depends on another. A search that misses one starts a load, which writes the missing pages.
//
// Invariants:
// 1. The value of a slot is either unknown, or that of its version of the record.
// 2. A column's name stands for the same attribute in every definition of the collection.
import { type Awaitable, isThemisError, type Env, type Reads, TimeSlice } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { KvSnapshot } from '@themisdb/kv';
import type { IndexOwner } from '../../contract/index-owner.ts';
import type { SegmentSource } from '../../contract/search-index.ts';
import { CommittedRecord } from '../../format/record.ts';
import type { ReadViews } from '../../mvcc/read-views.ts';
import { ColumnBuilder, pageSlots, type Column } from './column.ts';
import { DiskSegment } from './disk-segment.ts';
import { segmentsAt, type Layout } from './layout.ts';
import type { SegmentStore } from './segment-store.ts';
import type { Segment } from './segment.ts';

const columnsMax = 32;
const nameLengthMax = 300;
/** A column makes room for another only after this time without a use, so that they do not displace each other in turn. */
const unusedMsMin = 60_000;
const batchEntries = 256;

export interface IndexColumnsDeps {
  readonly env: Env;
  readonly views: ReadViews;
  /** Given in a mirror, which has its owner write the pages. */
  readonly owner?: IndexOwner | undefined;
  readonly index: { readonly id: number };
  readonly collection: CollectionInfo;
  /** Whether the memory budget has room for an optional cache of this size. */
  readonly canSpare: (bytes: number) => boolean;
}

/** The parts of `SegmentedIndex` that columns use. */
interface ColumnOwner {
  readonly store: SegmentStore;
  readonly layout: Layout;
  readonly isLoaded: boolean;
  pin(at: number): { readonly layout: Layout; release(): void };
  readonly recordsAtOnce: number;
  readRecords(
    owners: readonly Uint8Array[],
    snapshot: KvSnapshot,
  ): Awaitable<{ readonly key: Uint8Array; readonly value: Uint8Array | undefined }[]>;
}

/** The top of this file describes the protocol. */
export class IndexColumns {
  readonly #deps: IndexColumnsDeps;
  readonly #index: ColumnOwner;
  /** The time of the last use of each column. */
  readonly #usedMs = new Map<string, number>();
  /** The columns of each segment whose load has been queued, and has not ended. */
  readonly #loading = new WeakMap<Segment, Set<string>>();
  #background: Promise<unknown> = Promise.resolve();

  constructor(deps: IndexColumnsDeps, index: ColumnOwner) {
    this.#deps = deps;
    this.#index = index;
  }

  /** Resolves when the work that has been queued so far has ended. */
  get idle(): Promise<unknown> {
    return this.#background;
  }

  /** Reads the names of the columns after a restart. */
  async recover(): Promise<void> {
    for (const name of await this.#index.store.readColumnNames()) this.#usedMs.set(name, -Infinity);
    for (const segment of this.#index.layout.memory) this.addTo(segment);
  }

  /** Gives a segment in memory all columns, if it is still empty. */
  addTo(segment: Segment): void {
    if (segment.count > 0) return;
    for (const name of this.#currentNames()) {
      const column = this.#newColumn(name, 0, 0);
      column.isLoaded = true;
      segment.columns.set(name, column);
    }
  }

  /**
   * Notes that a search uses an attribute, and returns the name of its column. There is none if the index has too many,
   * or if the attribute has been renamed or dropped since `collection` was defined.
   */
  use(collection: CollectionInfo, steps: readonly string[]): string | undefined {
    const name = nameOf(collection, steps);
    if (name.length > nameLengthMax || name !== nameOf(this.#collection, steps)) return undefined;
    const nowMs = this.#deps.env.clock.monotonicMs();
    if (this.#usedMs.has(name)) this.#usedMs.set(name, nowMs);
    else if (this.#makeRoom(nowMs)) this.#add(name, nowMs);
    else return undefined;
    return name;
  }

  /** Stores the missing pages of a column that a mirror uses. */
  async load(name: string): Promise<void> {
    if (this.use(this.#collection, stepsOf(name)) !== name) return;
    for (const { segment } of this.#index.layout.disk)
      if (this.#loading.get(segment)?.has(name) !== true) this.#startLoad(segment, name);
    await this.idle;
  }

  #makeRoom(nowMs: number): boolean {
    if (this.#usedMs.size < columnsMax) return true;
    const [oldest, usedMs] = [...this.#usedMs].reduce((a, b) => (b[1] < a[1] ? b : a));
    if (nowMs - usedMs < unusedMsMin) return false;
    this.#forget(oldest);
    return true;
  }

  #add(name: string, nowMs: number): void {
    const { store, layout } = this.#index;
    this.#usedMs.set(name, nowMs);
    this.#inBackground(() => store.writeColumnNames([...this.#usedMs.keys()]));
    for (const segment of [...layout.memory, ...layout.disk.map((layer) => layer.segment)])
      if (segment.count === 0) this.addTo(segment);
      else this.#startLoad(segment, name);
  }

  /** Returns a column for each of some pages. If the column is not loaded, this starts its load. */
  *read(
    segment: Segment,
    name: string,
    pages: readonly number[],
  ): Reads<readonly (Column | undefined)[]> {
    const isLoading = (): boolean => this.#loading.get(segment)?.has(name) === true;
    if (segment instanceof DiskSegment && !isLoading()) {
      const stored = yield* segment.cachedColumnPages(name, pages);
      if (!stored.includes(undefined)) return stored;
    }
    if (!isLoading() && !segment.columns.has(name)) this.#startLoad(segment, name);
    return pages.map(() => segment.columns.get(name));
  }

  /** Writes the columns of a new segment, which has the entities of `inputs`. A column that fails is loaded on demand. */
  async write(
    segment: DiskSegment,
    inputs: readonly Segment[],
    sources: readonly SegmentSource[],
  ): Promise<void> {
    if (this.#usedMs.size === 0) return;
    const inputOf = new Uint16Array(segment.count);
    const oldSlots = new Int32Array(segment.count);
    for (const [i, { newSlots }] of sources.entries()) {
      for (let slot = 0; slot < newSlots.length; slot++) {
        if (newSlots[slot]! < 0) continue;
        inputOf[newSlots[slot]!] = i;
        oldSlots[newSlots[slot]!] = slot;
      }
      await this.#pause();
    }
    for (const name of this.#currentNames())
      await this.#carry(name, segment, (slot) => inputs[inputOf[slot]!]!, oldSlots).catch(
        (error: unknown) => {
          if (!isThemisError(error)) throw error;
        },
      );
  }

  async #carry(
    name: string,
    segment: DiskSegment,
    inputOf: (slot: number) => Segment,
    oldSlots: Int32Array,
  ): Promise<void> {
    /** The slots of an input on disk keep their order, so each of its pages is read once. */
    const current = new Map<Segment, Column>();
    for (let page = 0; page * pageSlots < segment.count; page++) {
      if (!this.#isCurrent(name)) return;
      const column = this.#newPage(segment, name, page);
      for (let slot = column.first; slot < column.end; slot++) {
        const input = inputOf(slot);
        const oldSlot = oldSlots[slot]!;
        let old = current.get(input);
        if (old === undefined || oldSlot >= old.end) {
          old = await this.#columnAt(input, name, oldSlot);
          if (old === undefined) return;
          current.set(input, old);
        }
        column.set(slot, old.valueAt(oldSlot));
      }
      await this.#index.store.writeColumnPage(segment, name, page, column.encode());
      await this.#pause();
    }
  }

  /** Returns a loaded column that has a slot. If there is none, it is made from the records. */
  async #columnAt(segment: Segment, name: string, slot: number): Promise<Column | undefined> {
    if (!this.#isCurrent(name)) return undefined;
    const page = Math.floor(slot / pageSlots);
    const isOnDisk = segment instanceof DiskSegment;
    const [known] = isOnDisk
      ? await this.#index.store.run(segment.columnPages(name, [page]))
      : [segment.columns.get(name)];
    if (known?.isLoaded === true) return known;
    const column = isOnDisk
      ? this.#newPage(segment, name, page)
      : this.#newColumn(name, 0, segment.count);
    return (await this.#fill(segment, [column], column.first, column.end)) ? column : undefined;
  }

  /** Merges wait for this work, and searches are slow without its columns. */
  #pause(): Promise<void> {
    return TimeSlice.urgent(this.#deps.env).pause();
  }

  #startLoad(segment: Segment, name: string): void {
    if (!this.#isCurrent(name)) return;
    const loading = this.#loading.get(segment) ?? new Set();
    this.#loading.set(segment, loading.add(name));
    // The columns of a segment in memory count towards the size at which it is sealed.
    if (!(segment instanceof DiskSegment))
      segment.columns.set(name, this.#newColumn(name, 0, segment.count));
    else if (this.#deps.canSpare(8 * segment.count))
      segment.columns.set(name, this.#newColumn(name, 0, segment.count, this.#deps.canSpare));
    this.#inBackground(async () => {
      // This lets the search name its other columns, which then share the reading of the records.
      // oxlint-disable-next-line no-restricted-properties
      if (loading.size > 0) await this.#deps.env.timers.yield();
      const names = [...loading];
      if (names.length === 0) return;
      try {
        await (segment instanceof DiskSegment
          ? this.#loadPages(segment, names)
          : this.#loadInMemory(segment, names));
      } finally {
        for (const each of names) {
          loading.delete(each);
          if (segment.columns.get(each)?.isLoaded !== true) segment.columns.delete(each);
        }
      }
    });
  }

  async #loadInMemory(segment: Segment, names: readonly string[]): Promise<void> {
    const columns = names.flatMap((name) => segment.columns.get(name) ?? []);
    if (await this.#fill(segment, columns, 0, segment.count))
      for (const column of columns) column.isLoaded = true;
  }

  async #loadPages(segment: DiskSegment, names: readonly string[]): Promise<void> {
    const { store } = this.#index;
    const { owner, index } = this.#deps;
    if (owner !== undefined) {
      for (const name of names) await owner.loadColumn(index.id, name);
      return;
    }
    for (let page = 0; page * pageSlots < segment.count; page++) {
      const missing = new Map<string, ColumnBuilder>();
      for (const name of names) {
        const [stored] = await store.run(segment.columnPages(name, [page]));
        if (stored === undefined && this.#isCurrent(name))
          missing.set(name, this.#newPage(segment, name, page));
      }
      const columns = [...missing.values()];
      if (columns.length === 0) continue;
      if (!(await this.#fill(segment, columns, columns[0]!.first, columns[0]!.end))) return;
      for (const [name, column] of missing)
        await store.writeColumnPage(segment, name, page, column.encode());
    }
  }

  /**
   * Reads the values of a range of slots from the current records. The slots of superseded versions stay unknown.
   * Returns false if the index no longer has the segment.
   */
  async #fill(
    segment: Segment,
    columns: readonly ColumnBuilder[],
    first: number,
    end: number,
  ): Promise<boolean> {
    const index = this.#index;
    const { views } = this.#deps;
    index.store.mustBeCurrent();
    if (!index.isLoaded) return false;
    const collection = this.#collection;
    const view = views.current;
    const pin = index.pin(view.index);
    view.hold();
    try {
      const snapshot = view.snapshot();
      const all = await index.store.run(segmentsAt(pin.layout, view.index));
      const visible = all.find((each) => each.segment === segment)?.visible;
      if (visible === undefined) return false;
      for (let from = first, length; from < end; from += length) {
        length = Math.min(batchEntries, index.recordsAtOnce, end - from);
        const slots = Array.from({ length }, (_, i) => from + i).filter((at) => visible.has(at));
        const owners = await index.store.run(segment.ownersOf(slots));
        for (const [i, { key, value }] of (await index.readRecords(owners, snapshot)).entries()) {
          if (value === undefined) continue;
          const record = new CommittedRecord(collection, key, value);
          for (const column of columns) column.put(slots[i]!, record);
        }
        await this.#pause();
      }
      return true;
    } finally {
      view.release();
      pin.release();
    }
  }

  get #collection(): CollectionInfo {
    const { views, collection } = this.#deps;
    return views.current.catalog.byId(collection.id) ?? collection;
  }

  #isCurrent(name: string): boolean {
    return this.#usedMs.has(name) && name === nameOf(this.#collection, stepsOf(name));
  }

  /** Yields the names of the columns whose attributes still exist, including those that are added meanwhile. */
  *#currentNames(): Generator<string, void> {
    for (const name of this.#usedMs.keys()) if (this.#isCurrent(name)) yield name;
  }

  #forget(name: string): void {
    const { store, layout } = this.#index;
    const disk = layout.disk.map(({ segment }) => segment);
    this.#usedMs.delete(name);
    for (const { columns } of [...disk, ...layout.memory]) columns.delete(name);
    this.#inBackground(() => store.deleteColumn(disk, name));
  }

  #newPage(segment: Segment, name: string, page: number): ColumnBuilder {
    const first = page * pageSlots;
    return this.#newColumn(name, first, Math.min(segment.count, first + pageSlots));
  }

  /** The name must be current. */
  #newColumn(
    name: string,
    first: number,
    end: number,
    canSpare?: IndexColumnsDeps['canSpare'],
  ): ColumnBuilder {
    return new ColumnBuilder(this.#collection, stepsOf(name), { first, end }, canSpare);
  }

  /** Runs work after the work that was queued earlier. Errors are ignored, because columns are optional. */
  #inBackground(work: () => Promise<void>): void {
    this.#background = this.#background.then(work).catch(() => undefined);
  }
}

/** Includes the position of a table's column in its packed rows, which tells it from an earlier column of that name. */
function nameOf({ layout }: CollectionInfo, steps: readonly string[]): string {
  return JSON.stringify([steps, layout?.slots.findIndex(({ name }) => name === steps[0])]);
}

function stepsOf(name: string): readonly string[] {
  return (JSON.parse(name) as [readonly string[]])[0];
}
