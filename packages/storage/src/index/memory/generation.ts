import { assert, compareBytes, type Env, type Value } from '@themisdb/base';
import type { KvEngine, KvEntry } from '@themisdb/kv';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo } from '../../contract/catalog.ts';
import type {
  IndexSearch,
  Comparison,
  InMemoryIndex,
  SearchRequest,
  SlotSet,
} from '../../contract/in-memory-index.ts';
import { keyText, ownedPrefixBytes, rangeOf, type KeyText } from '../../format/keys.ts';
import { closingError } from '../../contract/errors.ts';
import { CommittedRecord } from '../../format/record.ts';
import type { ReadViews } from '../../mvcc/read-views.ts';
import { Column } from './column.ts';
import { SlotTable } from './slot-table.ts';

const noBytes = new Uint8Array(0);
const waitingMaxDefault = 1000;
const columnsMax = 16;

/**
 * A structure that stores entity versions under consecutive numbers (slots): an in-memory index, or adjacency
 * lists.
 */
export type SlotIndex = Pick<InMemoryIndex, 'put' | 'work' | 'waiting' | 'waitingMax' | 'bytes'>;

export interface GenerationDeps<Index> {
  readonly env: Env;
  readonly engine: KvEngine;
  readonly collection: CollectionInfo;
  /** The prefix of the collection's record keys. */
  readonly prefix: Uint8Array;
  readonly views: ReadViews;
  open(table: SlotTable): Index;
  /** Whether the memory budget has room for an optional cache of this size. */
  canSpare(bytes: number): boolean;
  /** The approximate number of records, for progress reports. */
  readonly expected: number;
  /** Called after each loaded batch, so that the owner can enforce the memory budget. */
  onGrown(): void;
}

/**
 * One build of an in-memory index: loaded from the records at log index `from`, and updated by every
 * command applied since. Once loaded, it serves all snapshots from that index on.
 */
export class Generation<Index extends SlotIndex = InMemoryIndex> {
  readonly from: number;
  readonly expected: number;
  /** Resolves when all records are loaded, or rejects if loading fails. */
  readonly loaded: Promise<void>;
  isLoaded = false;
  isStopped = false;
  readonly table: SlotTable = new SlotTable();
  readonly index: Index;
  /**
   * In-memory copies of the attributes that searches have filtered by. They are a cache, and may be dropped
   * at any time.
   */
  readonly columns: Map<string, Column> = new Map();
  /** Resolves when all background loads have stopped reading the engine. */
  idle: Promise<unknown>;
  readonly #deps: GenerationDeps<Index>;
  /** The keys written during the load, each with the log index of its first write. */
  readonly #written = new Map<KeyText, number>();
  readonly #cleared: { readonly gte: Uint8Array; readonly lt: Uint8Array; readonly at: number }[] =
    [];

  constructor(parts: GenerationDeps<Index>) {
    this.#deps = parts;
    this.from = parts.views.current.index;
    this.expected = parts.expected;
    this.index = parts.open(this.table);
    this.loaded = this.#load();
    this.idle = this.loaded.catch(() => undefined);
  }

  get bytes(): number {
    let bytes = this.table.bytes + this.index.bytes;
    for (const column of this.columns.values()) bytes += column.bytes;
    return bytes;
  }

  put(key: Uint8Array, value: Uint8Array, at: number): void {
    this.remove(key, at);
    const slot = this.table.add(key, ownedPrefixBytes, at);
    const record = this.#record(key, value);
    this.index.put(slot, record);
    for (const column of this.columns.values()) column.put(slot, record);
  }

  remove(key: Uint8Array, at: number): void {
    const slot = this.table.find(key, ownedPrefixBytes);
    if (slot !== undefined) this.table.kill(slot, at);
    if (this.isLoaded) return;
    const text = keyText(key);
    if (!this.#written.has(text)) this.#written.set(text, at);
  }

  /** Removes all records in a key range, which may extend beyond this collection. */
  removeRange(gte: Uint8Array, lt: Uint8Array, at: number): void {
    const whole = rangeOf(this.#deps.prefix);
    if (compareBytes(gte, whole.lt) >= 0 || compareBytes(lt, whole.gte) <= 0) return;
    const from = compareBytes(gte, whole.gte) <= 0 ? noBytes : gte.subarray(ownedPrefixBytes);
    const to = compareBytes(lt, whole.lt) >= 0 ? undefined : lt.subarray(ownedPrefixBytes);
    this.table.killRange(from, to, at);
    if (!this.isLoaded) this.#cleared.push({ gte, lt, at });
  }

  /** Searches the snapshot at log index `at`, optionally restricted to the given record keys. */
  search(
    this: Generation,
    request: SearchRequest,
    at: number,
    keys?: readonly Uint8Array[],
  ): IndexSearch {
    const visible = this.table.visibleAt(at);
    let few: Int32Array | undefined = keys && Int32Array.from(this.slotsOf(keys, at)).sort();
    for (const comparison of request.where ?? []) {
      const column = this.#columnOf(comparison);
      if (column?.isLoaded === true) few = column.select(comparison, few, visible.end);
    }
    return this.index.search(request, few === undefined ? visible : narrowed(visible, few));
  }

  /** Returns the slots of the given record keys in the snapshot at log index `at`. */
  slotsOf(keys: readonly Uint8Array[], at: number): number[] {
    return keys
      .map((key) => this.table.findAt(key, ownedPrefixBytes, at))
      .filter((slot) => slot !== undefined);
  }

  /**
   * Runs `InMemoryIndex.measure` on the snapshot at `at`, excluding the entities that the transaction
   * has `written`.
   */
  measure(
    this: Generation,
    query: Value,
    at: number,
    written: ReadonlySet<Uuid>,
  ): Generator<void, readonly number[], void> {
    const visible = this.table.visibleAt(at);
    const { index } = this;
    assert(index.measure !== undefined, 'only indexes that can measure are asked to');
    if (written.size === 0) return index.measure(query, visible);
    return index.measure(query, {
      end: visible.end,
      at: undefined,
      isWhole: false,
      has: (slot) => visible.has(slot) && !written.has(this.uuidOf(slot)),
      compare: (a, b) => visible.compare(a, b),
    });
  }

  uuidOf(slot: number): Uuid {
    return this.table.uuidOf(slot);
  }

  /** Aborts loading. Waiters get SHUTTING_DOWN. */
  stop(): void {
    this.isStopped = true;
  }

  /**
   * Returns the column for a filtered attribute. The first search that filters by the attribute starts
   * loading the column.
   */
  #columnOf([steps, , , ofElements]: Comparison): Column | undefined {
    const name = JSON.stringify([steps, ofElements]);
    const known = this.columns.get(name);
    if (known !== undefined || this.columns.size >= columnsMax || this.isStopped) return known;
    if (!this.#deps.canSpare(8 * this.table.count)) return undefined;
    const column = new Column(steps, ofElements, this.table.count);
    this.columns.set(name, column);
    // A column that could not be loaded is never used.
    this.idle = Promise.allSettled([this.idle, this.#loadColumn(column)]);
    return column;
  }

  async #loadColumn(column: Column): Promise<void> {
    const at = this.#deps.views.current.index;
    for await (const batch of this.#records())
      for (const { key, value } of batch)
        column.put(this.table.findAt(key, ownedPrefixBytes, at)!, this.#record(key, value));
    column.isLoaded = true;
  }

  /** Scans all records in the current view, yielding to the event loop after each batch. */
  async *#records(): AsyncGenerator<readonly KvEntry[], void> {
    const { engine, env, prefix, views } = this.#deps;
    const view = views.current;
    view.hold();
    try {
      for await (const batch of engine.scan(rangeOf(prefix), { snapshot: view.snapshot() })) {
        if (this.isStopped) throw closingError();
        yield batch;
        await env.timers.yield();
      }
    } finally {
      view.release();
    }
  }

  async #load(): Promise<void> {
    const { waitingMax = waitingMaxDefault } = this.index;
    for await (const batch of this.#records()) {
      for (const { key, value } of batch) this.#add(key, value);
      this.#deps.onGrown();
      while ((this.index.waiting ?? 0) > waitingMax && this.index.work?.() === true)
        await this.#deps.env.timers.yield();
    }
    this.isLoaded = true;
    this.#written.clear();
    this.#cleared.length = 0;
  }

  /**
   * Adds a record from the snapshot that is being loaded. If the record has been overwritten since, it is
   * added as an old version that only earlier snapshots can see.
   */
  #add(key: Uint8Array, value: Uint8Array): void {
    const died = this.#supersededAt(key);
    const slot =
      died === undefined
        ? this.table.add(key, ownedPrefixBytes, this.from)
        : this.table.addDead(key, ownedPrefixBytes, this.from, died);
    this.index.put(slot, this.#record(key, value));
  }

  #supersededAt(key: Uint8Array): number | undefined {
    const written = this.#written.size === 0 ? undefined : this.#written.get(keyText(key));
    const cleared = this.#cleared.find(
      ({ gte, lt }) => compareBytes(gte, key) <= 0 && compareBytes(key, lt) < 0,
    )?.at;
    if (written === undefined || cleared === undefined) return written ?? cleared;
    return Math.min(written, cleared);
  }

  #record(key: Uint8Array, value: Uint8Array): CommittedRecord {
    return new CommittedRecord(this.#deps.collection, key, value);
  }
}

/**
 * Returns the intersection of `visible` and `slots`, which must be in ascending order. Overwrites `slots`.
 */
function narrowed(visible: SlotSet, slots: Int32Array): SlotSet {
  let count = visible.isWhole ? slots.length : 0;
  for (let i = count; i < slots.length; i++) if (visible.has(slots[i]!)) slots[count++] = slots[i]!;
  const few = slots.subarray(0, count);
  const has = (slot: number): boolean => {
    let at = 0;
    for (let left = count; left > 1; left -= left >> 1)
      if (few[at + (left >> 1)]! <= slot) at += left >> 1;
    return few[at] === slot;
  };
  return {
    end: visible.end,
    at: undefined,
    isWhole: false,
    few,
    has,
    compare: (a, b) => visible.compare(a, b),
  };
}
