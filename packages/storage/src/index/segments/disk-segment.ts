import { compareBytes, hasCode, type Awaitable, type Reads, PartSize } from '@themisdb/base';
import type { BlockCipher } from '../../contract/cipher.ts';
import type {
  Cached,
  CachePriority,
  SegmentBlocks,
  SegmentIndex,
  SlotSet,
} from '../../contract/search-index.ts';
import { keyText, ownerBytes } from '../../format/keys.ts';
import type { OwnerRange } from '../memory/record-writes.ts';
import { Column, pageSlots, type ColumnBuilder } from './column.ts';
import { blockKey, columnPageKey } from './local-keys.ts';
import type { BlockCache } from './node-resources.ts';
import type { OwnerPage, Segment } from './segment.ts';
import { SortedSlots, type Deletions } from './slot-sets.ts';
import { checked, type SegmentInfo } from './stored-state.ts';

/** The sections that storage adds to those of the index kind, apart from that of the columns. */
export const section = {
  /** The owner of each slot, in pages. */
  owners: 255,
  /** One block with the first owner of each page, followed by the last owner of the segment. */
  fences: 254,
  /** One block with the bits of `Deletions`. It is the only block that is ever overwritten. */
  deletions: 253,
} as const;

export function isSectionOfKind(of: number): boolean {
  return of < section.deletions;
}

/** A hit needs one owner of its page, so pages are small. */
export const ownersPerPage = 64;
const readAheadBytes = 256 * 1024;
const readAheadBlocksMax = 64;
const pagesAtOnce = 64;

export interface DiskSegmentDeps {
  read(keys: readonly Uint8Array[]): Awaitable<(Uint8Array | undefined)[]>;
  /** The prefix of the keys of the blocks. */
  readonly prefix: Uint8Array;
  readonly cache: BlockCache;
  readonly cipher: BlockCipher | undefined;
  open(blocks: SegmentBlocks): SegmentIndex;
  /** Throws if the index was dropped or replaced, after which the keys may belong to another segment. */
  mustBeCurrent(): void;
  /** Reports a missing or damaged block, and returns the error for the reader. */
  damaged(what: string): Error;
}

/** An immutable segment in the key-value engine. Its slots are in scan order. */
export class DiskSegment implements Segment, SegmentBlocks {
  readonly info: SegmentInfo;
  readonly count: number;
  readonly versionMin: number;
  readonly versionMax: number;
  readonly prefix: Uint8Array;
  readonly cache: BlockCache;
  readonly index: SegmentIndex;
  readonly columns: Map<string, ColumnBuilder> = new Map();
  readonly #deps: DiskSegmentDeps;
  readonly #visible = new WeakMap<Deletions, SlotSet>();

  constructor(info: SegmentInfo, deps: DiskSegmentDeps) {
    this.info = info;
    this.count = info.count;
    this.versionMin = info.versionMin;
    this.versionMax = info.versionMax;
    this.prefix = deps.prefix;
    this.cache = deps.cache;
    this.#deps = deps;
    this.index = deps.open(this);
  }

  *read(of: number, numbers: readonly number[]): Reads<Uint8Array[]> {
    const values = yield* this.#fetch(of, numbers);
    return values.map((value, i) => this.#check(of, numbers[i]!, value));
  }

  *cached<T extends Cached>(
    of: number,
    numbers: readonly number[],
    decode: (bytes: Uint8Array) => T,
    priority?: CachePriority,
  ): Reads<T[]> {
    const found = numbers.map((number) => this.cache.get(number * 256 + of) as T | undefined);
    if (!found.includes(undefined)) return found as T[];
    const missing = [...new Set(numbers.filter((_, i) => found[i] === undefined))];
    const blocks = yield* this.read(of, missing);
    const decoded = new Map(missing.map((number, i) => [number, decode(blocks[i]!)]));
    for (const [number, value] of decoded) this.cache.set(number * 256 + of, value, priority);
    return found.map((value, i) => value ?? decoded.get(numbers[i]!)!);
  }

  sequence(of: number): () => Reads<Uint8Array> {
    let next = 0;
    const size = new PartSize(4, readAheadBlocksMax, readAheadBytes);
    let ahead: (Uint8Array | undefined)[] = [];
    return function* (this: DiskSegment): Reads<Uint8Array> {
      if (ahead.length === 0) {
        ahead = yield* this.#fetch(
          of,
          Array.from({ length: size.count }, (_, i) => next + i),
        );
        const bytes = ahead.reduce((sum, value) => sum + (value?.length ?? 0), 0);
        size.note(ahead.length, bytes);
      }
      return this.#check(of, next++, ahead.shift());
    }.bind(this);
  }

  /** Reads pages of a column without caching them. A page that is missing or damaged is undefined. */
  *columnPages(name: string, numbers: readonly number[]): Reads<(Column | undefined)[]> {
    const keys = numbers.map((number) => columnPageKey(this.prefix, name, number));
    return (yield* this.#get(keys)).map((value, i) => {
      const bytes = checked(keys[i]!, value);
      const first = numbers[i]! * pageSlots;
      return bytes && Column.decode(bytes, first, Math.min(this.count, first + pageSlots));
    });
  }

  *cachedColumnPages(name: string, numbers: readonly number[]): Reads<(Column | undefined)[]> {
    const keys = numbers.map((number) => `column ${number} ${name}`);
    const found = keys.map((key) => this.cache.get(key) as Column | undefined);
    if (!found.includes(undefined)) return found;
    const missing = [...numbers.keys()].filter((i) => found[i] === undefined);
    const pages = yield* this.columnPages(
      name,
      missing.map((i) => numbers[i]!),
    );
    for (const [n, i] of missing.entries()) {
      found[i] = pages[n];
      if (pages[n] !== undefined) this.cache.set(keys[i]!, pages[n]);
    }
    return found;
  }

  visibleAt(_at: number, deletions: Deletions): SlotSet {
    let visible = this.#visible.get(deletions);
    if (visible === undefined)
      this.#visible.set(deletions, (visible = new SortedSlots(this.count, deletions)));
    return visible;
  }

  *ownersOf(slots: readonly number[]): Reads<Uint8Array[]> {
    const owners: Uint8Array[] = [];
    for (let from = 0; from < slots.length; from += 4 * pagesAtOnce) {
      const some = slots.slice(from, from + 4 * pagesAtOnce);
      const pages = yield* this.#pages(some.map((slot) => Math.floor(slot / ownersPerPage)));
      some.forEach((slot, i) => owners.push(ownerAt(pages[i]!, slot % ownersPerPage)));
    }
    return owners;
  }

  *slotsOf(owners: readonly Uint8Array[]): Reads<number[]> {
    const fences = yield* this.#fences();
    const byPage = new Map<number, number[]>();
    for (const [i, owner] of owners.entries()) {
      const number = pageOf(fences, owner);
      if (number >= 0 && byPage.get(number)?.push(i) === undefined) byPage.set(number, [i]);
      if (i % 4096 === 4095) yield;
    }
    const slots = owners.map(() => -1);
    for (const numbers = [...byPage.keys()]; numbers.length > 0;) {
      const some = numbers.splice(-pagesAtOnce);
      for (const [n, page] of (yield* this.#pages(some)).entries())
        for (const i of byPage.get(some[n]!)!) {
          const at = countBelow(page, owners[i]!);
          if (compareBytes(ownerAt(page, at), owners[i]!) === 0)
            slots[i] = some[n]! * ownersPerPage + at;
        }
    }
    return slots;
  }

  *runsIn({ gte, lt }: OwnerRange): Reads<number[]> {
    const start = yield* this.#slotsBelow(gte);
    const end = lt === undefined ? this.count : yield* this.#slotsBelow(lt);
    return start < end ? [start, end] : [];
  }

  ownerPages(): () => Reads<OwnerPage | undefined> {
    const { count } = this;
    const nextPage = this.sequence(section.owners);
    let slot = 0;
    return function* () {
      if (slot === count) return undefined;
      const owners = yield* nextPage();
      return { owners, slots: Array.from({ length: owners.length / ownerBytes }, () => slot++) };
    };
  }

  *#slotsBelow(bound: Uint8Array): Reads<number> {
    const fences = yield* this.#fences();
    const below = countBelow(fences, bound);
    if (below === 0) return 0;
    if (below === fences.length / ownerBytes) return this.count;
    const [page] = yield* this.#pages([below - 1]);
    return (below - 1) * ownersPerPage + countBelow(page!, bound);
  }

  *#fences(): Reads<Uint8Array> {
    return (yield* this.cached(section.fences, [0], asIs))[0]!;
  }

  #pages(numbers: readonly number[]): Reads<Uint8Array[]> {
    return this.cached(section.owners, numbers, asIs, 'low');
  }

  #fetch(of: number, numbers: readonly number[]): Reads<(Uint8Array | undefined)[]> {
    return this.#get(numbers.map((number) => blockKey(this.prefix, of, number)));
  }

  *#get(keys: readonly Uint8Array[]): Reads<(Uint8Array | undefined)[]> {
    let values: (Uint8Array | undefined)[] = [];
    yield Promise.resolve(this.#deps.read(keys)).then(
      (found) => (values = found),
      (error: unknown) => {
        if (!hasCode(error, 'DATA_CORRUPT')) throw error;
      },
    );
    this.#deps.mustBeCurrent();
    return keys.map((_, i) => values[i]);
  }

  #check(of: number, number: number, value: Uint8Array | undefined): Uint8Array {
    const key = blockKey(this.prefix, of, number);
    const bytes = checked(key, value);
    if (bytes === undefined)
      throw this.#deps.damaged(`block ${of}/${number} of segment ${this.info.id}`);
    return (isSectionOfKind(of) && this.#deps.cipher?.decrypt(keyText(key), bytes)) || bytes;
  }
}

function asIs(bytes: Uint8Array): Uint8Array {
  return bytes;
}

function ownerAt(owners: Uint8Array, at: number): Uint8Array {
  return owners.subarray(at * ownerBytes, (at + 1) * ownerBytes);
}

/** Compares one of the owners with `bound`, which may have any length. */
function compareAt(owners: Uint8Array, at: number, bound: Uint8Array): number {
  for (let i = 0; i < ownerBytes && i < bound.length; i++) {
    const difference = owners[at * ownerBytes + i]! - bound[i]!;
    if (difference !== 0) return difference;
  }
  return ownerBytes - bound.length;
}

function countBelow(owners: Uint8Array, bound: Uint8Array): number {
  let [low, high] = [0, owners.length / ownerBytes];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareAt(owners, middle, bound) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the page that can hold an owner, or -1. */
function pageOf(fences: Uint8Array, owner: Uint8Array): number {
  const pages = fences.length / ownerBytes - 1;
  const below = countBelow(fences, owner);
  if (below > pages) return -1;
  return below < pages && compareAt(fences, below, owner) === 0 ? below : below - 1;
}
