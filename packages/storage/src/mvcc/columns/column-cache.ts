import { assert, compareBytes, MemoryBudget } from '@themisdb/base';
import type { Vector } from '@themisdb/columnar';
import { keyText, ownerBytes, type KeyText } from '../../format/keys.ts';
import type { ColumnRows } from './column-rows.ts';
import type { ColumnSource } from './decode-columns.ts';

/** The entities of a key range as of a log index, with a vector for each attribute that scans have read. */
export interface Segment extends Omit<ColumnRows, 'vectors'> {
  readonly index: number;
  /** An upper bound on the size of the records. */
  readonly recordBytes: number;
  readonly columns: Map<string, { readonly source: ColumnSource; readonly vector: Vector }>;
  /** The keys that were written after `index`. */
  readonly stale: Set<KeyText>;
  /** Whether a reader has fetched the stale rows since the last write. */
  isSettled: boolean;
}

interface CachedCollection {
  /** Sorted, and disjoint. */
  readonly segments: Segment[];
  /** The number of the last scan of each column. That of the keys has the empty name. */
  readonly lastScans: Map<string, number>;
}

const markBytes = 100;

function bytesOf({ owners, columns, stale }: Segment): number {
  let bytes = 800 + owners.length + markBytes * stale.size;
  for (const { vector } of columns.values()) bytes += vector.bytes;
  return bytes;
}

/**
 * The columns that scans of this replica have decoded. See `scanSegments` for their use.
 *
 * Invariant: before a write is visible, its key is stale in the segment that covers it, or that segment is gone.
 */
export class ColumnCache {
  readonly segmentRows: number;
  bytes = 0;
  readonly #budget: MemoryBudget;
  readonly #collections = new Map<number, CachedCollection>();
  readonly #rowBytes = new Map<number, number>();
  #scans = 0;

  /** `limit` is either a number of bytes or a budget shared with the caches of other stores. */
  constructor(limit: number | MemoryBudget, segmentRows = 8192) {
    this.segmentRows = segmentRows;
    this.#budget = typeof limit === 'number' ? new MemoryBudget(limit) : limit;
    this.#budget.join(this);
  }

  /** The average size of the records that were last scanned. */
  rowBytes(collectionId: number): number | undefined {
    return this.#rowBytes.get(collectionId);
  }

  /** Returns the number of a new scan. Columns that are used from now on are not evicted for it. */
  beginScan(collectionId: number, sources: readonly ColumnSource[]): number {
    const scan = ++this.#scans;
    const lastScans = this.#collections.get(collectionId)?.lastScans;
    for (const { name } of [...sources, { name: '' }])
      if (lastScans?.has(name) === true) lastScans.set(name, scan);
    return scan;
  }

  /** Returns the segment that covers a key, or else the next one. */
  seek(collectionId: number, key: Uint8Array): Segment | undefined {
    const segments = this.#collections.get(collectionId)?.segments;
    return segments?.[firstEndingAbove(segments, key)];
  }

  /** Stores a segment in place of those that it overlaps, unless one is newer or the memory is in use. */
  store(collectionId: number, segment: Segment, scan: number): void {
    if (segment.owners.length > 0)
      this.#rowBytes.set(collectionId, (segment.recordBytes * ownerBytes) / segment.owners.length);
    const cached: CachedCollection = this.#collections.get(collectionId) ?? {
      segments: [],
      lastScans: new Map(),
    };
    const { segments, lastScans } = cached;
    const start = firstEndingAbove(segments, segment.gte);
    let end = start;
    for (; end < segments.length && compareBytes(segments[end]!.gte, segment.lt) < 0; end++)
      if (segments[end]!.index > segment.index) return;
    this.#collections.set(collectionId, cached);
    for (const name of [...segment.columns.keys(), ''])
      if (!lastScans.has(name)) lastScans.set(name, scan);
    for (const old of segments.splice(start, end - start, segment)) this.bytes -= bytesOf(old);
    this.bytes += bytesOf(segment);
    if (!this.#evictBefore(scan)) this.remove(collectionId, segment);
  }

  remove(collectionId: number, segment: Segment): void {
    const segments = this.#collections.get(collectionId)?.segments ?? [];
    const at = firstEndingAbove(segments, segment.gte);
    if (segments[at] === segment) this.bytes -= bytesOf(segments.splice(at, 1)[0]!);
    assert(this.bytes >= 0, 'a segment is counted once');
  }

  has(collectionId: number): boolean {
    return this.#collections.has(collectionId);
  }

  /** Marks a record that is about to be written. */
  invalidate(collectionId: number, key: Uint8Array): void {
    const segment = this.seek(collectionId, key);
    if (segment === undefined || compareBytes(key, segment.gte) < 0) return;
    const { stale, owners } = segment;
    segment.isSettled = false;
    if (stale.size < stale.add(keyText(key)).size) this.bytes += markBytes;
    if (stale.size > 1 + owners.length / ownerBytes / 4 || this.bytes > 1.1 * this.#budget.bytesMax)
      this.remove(collectionId, segment);
  }

  drop(collectionId: number): void {
    for (const segment of this.#collections.get(collectionId)?.segments ?? [])
      this.bytes -= bytesOf(segment);
    this.#collections.delete(collectionId);
    this.#rowBytes.delete(collectionId);
  }

  clear(): void {
    this.#collections.clear();
    this.bytes = 0;
  }

  close(): void {
    this.clear();
    this.#budget.leave(this);
  }

  /** Evicts the columns that were least recently scanned. Returns whether the rest fits. */
  #evictBefore(scan: number): boolean {
    const bytesMax = this.#budget.bytesFor(this);
    if (this.bytes <= bytesMax) return true;
    const all = [...this.#collections].flatMap(([id, cached]) =>
      [...cached.lastScans].map(([name, last]) => ({ id, cached, name, last })),
    );
    for (const { id, cached, name, last } of all.sort(
      (a, b) => a.last - b.last || b.name.length - a.name.length,
    )) {
      if (last >= scan || this.bytes <= bytesMax) break;
      if (name === '') this.drop(id);
      cached.lastScans.delete(name);
      for (const { columns } of this.has(id) ? cached.segments : []) {
        this.bytes -= columns.get(name)?.vector.bytes ?? 0;
        columns.delete(name);
      }
    }
    return this.bytes <= bytesMax;
  }
}

function firstEndingAbove(segments: readonly Segment[], key: Uint8Array): number {
  let low = 0;
  for (let high = segments.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (compareBytes(segments[middle]!.lt, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
