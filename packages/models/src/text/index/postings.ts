import { assert } from '@themisdb/base/shared-state';
import { noSlot } from './posting-list.ts';

const pageCells = 0x10000;
/**
 * A posting list is a chain of chunks. These are the capacities of its first, second and later chunks;
 * the last capacity is used for all further chunks.
 */
const chunkSizes = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 4096];

/** The cap on a stored term frequency. Higher frequencies are counted from `SlotWords`. */
export const countMax = 255;

/**
 * Each term has a fixed-size header, and these are the offsets of its fields. The fields are adjacent,
 * so that adding a posting touches only one cache line.
 */
const field = {
  /** The first chunk. */
  first: 0,
  /**
   * `link` is the cell at the end of the last chunk, which will point to the next chunk. `level` is the
   * size of the last chunk, as an index into `chunkSizes`.
   */
  link: 1,
  level: 2,
  /** Where the next posting goes. */
  next: 3,
  length: 4,
  lastSlot: 5,
} as const;
const termCells = 8;

interface Page {
  readonly slots: Uint32Array;
  readonly counts: Uint8Array;
}

/**
 * The posting lists of an inverted index. For each term, they list the slots (document numbers) that
 * contain it, in ascending order and with the term's frequency. New documents get ever higher slots, so
 * the lists are append-only. Each list is a chain of chunks in shared pages, and a posting takes 5
 * bytes.
 */
export class Postings {
  readonly #pages: Page[] = [];
  #end = 0;
  #terms = new Uint32Array(512 * termCells);

  /** Records one more occurrence of a term in the document `slot`, which must be the newest document. */
  add(term: number, slot: number): void {
    const own = term * termCells;
    if (own >= this.#terms.length) this.#grow(own);
    const terms = this.#terms;
    if (terms[own + field.length]! > 0 && terms[own + field.lastSlot]! >= slot) {
      assert(terms[own + field.lastSlot] === slot, 'slots rise');
      const last = terms[own + field.next]! - 1;
      const { counts } = this.#pages[last >>> 16]!;
      counts[last & 0xffff] = Math.min(counts[last & 0xffff]! + 1, countMax);
      return;
    }
    if (terms[own + field.next] === terms[own + field.link]) this.#addChunk(own);
    const at = terms[own + field.next]!++;
    this.#pages[at >>> 16]!.slots[at & 0xffff] = slot;
    terms[own + field.length]!++;
    terms[own + field.lastSlot] = slot;
  }

  /** Returns the number of documents that contain a term. */
  lengthOf(term: number): number {
    return this.#terms[term * termCells + field.length] ?? 0;
  }

  open(term: number): PostingsReader {
    return new PostingsReader(
      this.#pages,
      this.#terms[term * termCells + field.first]!,
      this.lengthOf(term),
    );
  }

  get bytes(): number {
    return this.#pages.length * pageCells * 5 + this.#terms.byteLength;
  }

  #addChunk(own: number): void {
    const terms = this.#terms;
    const isFirst = terms[own + field.length] === 0;
    const level = isFirst ? 0 : Math.min(terms[own + field.level]! + 1, chunkSizes.length - 1);
    const chunk = this.#allocate(chunkSizes[level]!);
    const link = terms[own + field.link]!;
    if (isFirst) terms[own + field.first] = chunk;
    else this.#pages[link >>> 16]!.slots[link & 0xffff] = chunk;
    terms[own + field.level] = level;
    terms[own + field.next] = chunk;
    terms[own + field.link] = chunk + chunkSizes[level]!;
  }

  /** Allocates the cells for a chunk and its link on a single page. */
  #allocate(size: number): number {
    if ((this.#end & 0xffff) + size + 1 > pageCells || this.#pages.length === 0) {
      this.#end = this.#pages.length * pageCells;
      this.#pages.push(newPage());
    }
    const at = this.#end;
    // The last page may be exactly full.
    this.#end += size + 1;
    if ((this.#end & 0xffff) === 0) this.#pages.push(newPage());
    return at;
  }

  #grow(own: number): void {
    const terms = new Uint32Array(2 * own);
    terms.set(this.#terms);
    this.#terms = terms;
  }
}

/** Allocates a page with all counts preset to 1, the most common value. */
function newPage(): Page {
  return { slots: new Uint32Array(pageCells), counts: new Uint8Array(pageCells).fill(1) };
}

/** Reads the postings of a term. Those appended after it was opened are left out. */
export class PostingsReader {
  /** The current slot, or `noSlot`. */
  slot: number = noSlot;
  readonly length: number;
  readonly #pages: readonly Page[];
  #slots: Uint32Array;
  #counts: Uint8Array;
  /** The offset in the current page. */
  #at: number;
  #chunkEnd: number;
  #level = 0;
  /** The number of postings after the current chunk. */
  #left: number;

  constructor(pages: readonly Page[], first: number, length: number) {
    this.#pages = pages;
    this.length = length;
    const page = pages[first >>> 16];
    this.#slots = page?.slots ?? new Uint32Array(0);
    this.#counts = page?.counts ?? new Uint8Array(0);
    this.#at = first & 0xffff;
    const size = Math.min(length, chunkSizes[0]!);
    this.#chunkEnd = this.#at + size;
    this.#left = length - size;
    if (length > 0) this.slot = this.#slots[this.#at]!;
  }

  /** Occurrences in the current slot, up to `countMax`. */
  get count(): number {
    return this.#counts[this.#at]!;
  }

  next(): void {
    if (++this.#at < this.#chunkEnd) this.slot = this.#slots[this.#at]!;
    else this.#openNext();
  }

  #openNext(): void {
    if (this.#left === 0) {
      this.slot = noSlot;
      return;
    }
    const chunk = this.#slots[this.#chunkEnd]!;
    if (this.#level < chunkSizes.length - 1) this.#level++;
    const size = Math.min(this.#left, chunkSizes[this.#level]!);
    const page = this.#pages[chunk >>> 16]!;
    this.#slots = page.slots;
    this.#counts = page.counts;
    this.#at = chunk & 0xffff;
    this.#chunkEnd = this.#at + size;
    this.#left -= size;
    this.slot = this.#slots[this.#at]!;
  }
}
