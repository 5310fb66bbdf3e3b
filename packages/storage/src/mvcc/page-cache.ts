import { assert, compareBytes, MemoryBudget } from '@themisdb/base';
import type { RecordPage } from './record-page.ts';

interface CachedCollection {
  /** Sorted by range; ranges do not overlap. */
  readonly pages: RecordPage[];
  bytes: number;
  /** A logical time of the last scan, for LRU eviction. */
  used: number;
}

const readBytes = 1024 * 1024;
const rowsMax = 512;
/** Rows to read first in a collection whose record size is not known yet. */
export const rowsAtFirst = 32;

/** Returns how many rows of a size make up a read of about 1 MiB. */
export function rowsPerRead(rowBytes: number): number {
  return Math.min(rowsMax, Math.max(1, Math.floor(readBytes / rowBytes)));
}

/**
 * Caches pages of records for repeated scans. Reading a record from a page costs a tenth of reading it
 * from the engine. Whole collections are evicted, least recently scanned first.
 *
 * A page holds the records of a key range as of one log index, and stays valid until a commit writes to that
 * range. The commit drops the page while its command is being built, which is before any reader can see the
 * write.
 */
export class PageCache {
  readonly #budget: MemoryBudget;
  readonly #collections = new Map<number, CachedCollection>();
  readonly #rowBytes = new Map<number, number>();
  #bytes = 0;
  #scans = 0;

  /** `limit` is either a number of bytes or a budget shared with the caches of other stores. */
  constructor(limit: number | MemoryBudget) {
    this.#budget = typeof limit === 'number' ? new MemoryBudget(limit) : limit;
    this.#budget.join(this);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns how many rows make up a read of about 1 MiB, or undefined if the row size is not known yet. */
  rowsAtOnce(collectionId: number): number | undefined {
    const rowBytes = this.#rowBytes.get(collectionId);
    return rowBytes && rowsPerRead(rowBytes);
  }

  /** Remembers how large the rows of this collection were. */
  learn(collectionId: number, rowBytes: number): void {
    const known = this.#rowBytes.get(collectionId) ?? rowBytes;
    this.#rowBytes.set(collectionId, Math.max(1, known * 0.9 + rowBytes * 0.1));
  }

  /** Whether a collection of this size is worth caching. A larger one would only evict its own pages. */
  mayKeep(collectionBytes: number): boolean {
    return collectionBytes <= this.#budget.bytesFor(this) * 0.8;
  }

  /** Returns the page that contains `key` and is valid at log index `index`, if any. */
  find(collectionId: number, key: Uint8Array, index: number): RecordPage | undefined {
    const cached = this.#collections.get(collectionId);
    if (cached === undefined) return undefined;
    cached.used = ++this.#scans;
    const page = cached.pages[lastFrom(cached.pages, key)];
    const isHit = page !== undefined && page.index <= index && compareBytes(key, page.lt) < 0;
    return isHit ? page : undefined;
  }

  /** Returns the start of the next page after `key` that is valid at log index `index`. */
  nextStart(collectionId: number, key: Uint8Array, index: number): Uint8Array | undefined {
    const pages = this.#collections.get(collectionId)?.pages ?? [];
    for (let i = lastFrom(pages, key) + 1; i < pages.length; i++)
      if (pages[i]!.index <= index) return pages[i]!.gte;
    return undefined;
  }

  /** Adds a page, unless one overlaps it because another scan has read the same rows. */
  add(collectionId: number, page: RecordPage): void {
    let cached = this.#collections.get(collectionId);
    if (cached === undefined) {
      cached = { pages: [], bytes: 0, used: ++this.#scans };
      this.#collections.set(collectionId, cached);
    }
    const { pages } = cached;
    const before = lastFrom(pages, page.gte);
    const previous = pages[before];
    const next = pages[before + 1];
    if (previous !== undefined && compareBytes(previous.lt, page.gte) > 0) return;
    if (next !== undefined && compareBytes(next.gte, page.lt) < 0) return;
    pages.splice(before + 1, 0, page);
    cached.bytes += page.byteLength;
    this.#bytes += page.byteLength;
    const bytesMax = this.#budget.bytesFor(this);
    if (this.#bytes > bytesMax) this.#evict(collectionId, bytesMax);
  }

  /** Whether there is anything to invalidate. */
  hasPages(collectionId: number): boolean {
    return (this.#collections.get(collectionId)?.pages.length ?? 0) > 0;
  }

  /** Drops the page that contains a record which is about to be written. */
  invalidate(collectionId: number, key: Uint8Array): void {
    const cached = this.#collections.get(collectionId);
    if (cached === undefined) return;
    const at = lastFrom(cached.pages, key);
    const page = cached.pages[at];
    if (page === undefined || compareBytes(key, page.lt) >= 0) return;
    cached.pages.splice(at, 1);
    cached.bytes -= page.byteLength;
    this.#bytes -= page.byteLength;
    assert(cached.bytes >= 0 && this.#bytes >= cached.bytes, 'a page is counted once');
  }

  clear(): void {
    this.#collections.clear();
    this.#bytes = 0;
  }

  close(): void {
    this.clear();
    this.#budget.leave(this);
  }

  drop(collectionId: number): void {
    this.#bytes -= this.#collections.get(collectionId)?.bytes ?? 0;
    this.#collections.delete(collectionId);
  }

  #evict(keep: number, bytesMax: number): void {
    const others = [...this.#collections].filter(([id]) => id !== keep);
    others.sort(([, a], [, b]) => a.used - b.used);
    for (const [id] of others) {
      if (this.#bytes <= bytesMax) return;
      this.drop(id);
    }
    if (this.#bytes > bytesMax) this.drop(keep);
  }
}

/** The last page that begins at or before `key`; -1 when there is none. */
function lastFrom(pages: readonly RecordPage[], key: Uint8Array): number {
  let low = 0;
  let high = pages.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareBytes(pages[middle]!.gte, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
