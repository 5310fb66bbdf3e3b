import { compareBytes, thresholds, type Env, MemoryBudget } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { Vector } from '@themisdb/columnar';
import { keyText, type KeyText } from '../../format/keys.ts';
import type { ColumnRows } from './column-rows.ts';
import type { ColumnSource } from './decode-columns.ts';
import { VectorFile, type Extent } from './vector-file.ts';

/** The entities of a key range as of a log index, with a vector for each attribute that scans have read. */
export interface Segment extends Pick<ColumnRows, 'gte' | 'lt'> {
  readonly rows: number;
  readonly index: number;
  /** An upper bound on the size of the records. */
  readonly recordBytes: number;
  /** By the names of their sources. The keys have the empty name. */
  readonly columns: ReadonlyMap<string, CachedColumn>;
  /** The keys that were written after `index`. */
  readonly stale: Set<KeyText>;
  /** Whether a reader has fetched the stale rows since the last write. */
  isSettled: boolean;
}

/** A vector in memory, on disk, in both places, or lost. Its values never change. */
export interface CachedColumn {
  readonly source: ColumnSource | undefined;
  vector: Vector | undefined;
  extent?: Extent | undefined;
}

interface CachedCollection {
  /** Sorted, and disjoint. */
  readonly segments: Segment[];
  /** The number of the last scan of each column. That of the keys has the empty name. */
  readonly lastScans: Map<string, number>;
}

const markBytes = 100;
/** The size of the file, as a multiple of the memory. */
const fileFactor = 16;
/** When the file is full, it is replaced if this many scans have used less than half of it. */
const recentScans = 50;

function bytesOf({ columns, stale }: Segment): number {
  let bytes = 600 + markBytes * stale.size;
  for (const { vector } of columns.values()) bytes += 200 + (vector?.bytes ?? 0);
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
  readonly #env: Pick<Env, 'disk' | 'random' | 'temporaryCipher'> | undefined;
  #file: VectorFile | undefined;
  #scans = 0;
  #fileCheckedAt = 0;
  /** The last scan that has evicted all older columns. */
  #evictedAllAt = 0;
  #isClosed = false;

  /**
   * @param limit Either a number of bytes or a budget shared with the caches of other stores.
   * @param env Without it, evicted vectors are lost.
   */
  constructor(
    limit: number | MemoryBudget,
    segmentRows: number = thresholds.segmentRows,
    env?: Pick<Env, 'disk' | 'random' | 'temporaryCipher'>,
  ) {
    this.#env = env;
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

  /** Stores a segment at once in place of those that it overlaps, unless one is newer. Resolves when evicted vectors are written. */
  async store(collectionId: number, segment: Segment, scan: number): Promise<void> {
    if (segment.rows > 0) this.#rowBytes.set(collectionId, segment.recordBytes / segment.rows);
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
    for (const name of segment.columns.keys()) if (!lastScans.has(name)) lastScans.set(name, scan);
    for (const old of segments.splice(start, end - start, segment)) this.bytes -= bytesOf(old);
    this.bytes += bytesOf(segment);
    const bytesMax = this.#budget.bytesFor(this);
    const evicted: (readonly [CachedColumn, Vector])[] = [];
    // The segments that are only on disk need some memory too.
    for (const columns of this.bytes > 0.9 * bytesMax ? this.#victims(segment, scan) : []) {
      if (this.bytes <= 0.9 * bytesMax) break;
      for (const column of columns) {
        if (column.vector === undefined) continue;
        if (column.extent?.file.isClosed !== false) evicted.push([column, column.vector]);
        this.bytes -= column.vector.bytes;
        column.vector = undefined;
      }
    }
    for (const [id, other] of this.#collections)
      if (this.bytes > bytesMax && other.lastScans.get('')! < scan) this.drop(id);
    if (this.bytes > bytesMax) return this.remove(collectionId, segment);
    for (const [column, vector] of evicted)
      column.extent = await this.#fileWithRoom(bytesMax)?.tryAppend(vector);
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
    const { stale, rows } = segment;
    segment.isSettled = false;
    if (stale.size < stale.add(keyText(key)).size) this.bytes += markBytes;
    if (stale.size > 1 + rows / 4 || this.bytes > 1.1 * this.#budget.bytesMax)
      this.remove(collectionId, segment);
  }

  drop(collectionId: number): void {
    for (const segment of this.#collections.get(collectionId)?.segments ?? [])
      this.bytes -= bytesOf(segment);
    this.#collections.delete(collectionId);
    this.#rowBytes.delete(collectionId);
    if (this.#collections.size === 0) this.#file?.close();
  }

  clear(): void {
    this.#collections.clear();
    this.#file?.close();
    this.bytes = 0;
  }

  close(): void {
    this.#isClosed = true;
    this.clear();
    this.#budget.leave(this);
  }

  /** Yields the columns that were least recently scanned, and at last those of a new segment. */
  *#victims(added: Segment, scan: number): Iterable<Iterable<CachedColumn>> {
    for (const { name, segments } of this.#uses()
      .filter(({ last }) => last < scan && scan !== this.#evictedAllAt)
      .sort((a, b) => a.last - b.last || b.name.length - a.name.length))
      for (const { columns } of segments)
        if (columns.get(name)?.vector !== undefined) yield [columns.get(name)!];
    this.#evictedAllAt = scan;
    yield added.columns.values();
  }

  #uses(): { name: string; last: number; segments: readonly Segment[] }[] {
    return [...this.#collections.values()].flatMap(({ lastScans, segments }) =>
      [...lastScans].map(([name, last]) => ({ name, last, segments })),
    );
  }

  #fileWithRoom(memoryBytes: number): VectorFile | undefined {
    if (this.#env === undefined || this.#isClosed) return undefined;
    if (this.#file?.isClosed !== false) this.#file = new VectorFile(this.#env);
    const file = this.#file;
    if (file.bytes < fileFactor * memoryBytes) return file;
    if (this.#fileCheckedAt === this.#scans) return undefined;
    this.#fileCheckedAt = this.#scans;
    let used = 0;
    for (const { name, last, segments } of this.#uses())
      for (const { columns } of last > this.#scans - recentScans ? segments : []) {
        const extent = columns.get(name)?.extent;
        if (extent?.file === file) used += extent.length;
      }
    if (used < file.bytes / 2) file.close();
    return undefined;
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
