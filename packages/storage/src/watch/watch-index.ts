import { keyBytes, ownerOf, space, spaceOf, type KeyText, type TextRange } from '../format/keys.ts';
import type { BuiltCommand } from '../mvcc/shard-state.ts';
import { IntervalTree, type Interval } from './interval-tree.ts';

/** One shard's part of a read set. */
export interface WatchedReads {
  readonly keys: readonly KeyText[];
  readonly ranges: readonly TextRange[];
  /** The ids of all collections to which they belong. */
  readonly collections: readonly number[];
}

export type Writes = Pick<BuiltCommand, 'written' | 'ranges'>;

/** Finds the read sets into which a command writes. */
export class WatchIndex<Reads extends WatchedReads> {
  /** Most keys have one reader, which needs no set. */
  readonly #keys = new Map<KeyText, Reads | Set<Reads>>();
  readonly #ranges = new IntervalTree<Reads>();
  readonly #entries = new Map<Reads, readonly Interval<Reads>[]>();
  readonly #collections = new Map<number, Set<Reads>>();

  get size(): number {
    return this.#entries.size;
  }

  add(reads: Reads): void {
    for (const key of reads.keys) this.#link(key, reads);
    for (const id of reads.collections)
      this.#collections.set(id, (this.#collections.get(id) ?? new Set<Reads>()).add(reads));
    this.#entries.set(
      reads,
      reads.ranges.map((range) => this.#ranges.add(range, reads)),
    );
  }

  /** Adds a key to a read set of this index, unless it has that already. */
  extend(reads: Reads & { readonly keys: KeyText[] }, key: KeyText): void {
    const readers = this.#keys.get(key);
    if (readers === reads || (readers instanceof Set && readers.has(reads))) return;
    reads.keys.push(key);
    this.#link(key, reads);
  }

  #link(key: KeyText, reads: Reads): void {
    const others = this.#keys.get(key);
    if (others instanceof Set) others.add(reads);
    else this.#keys.set(key, others === undefined ? reads : new Set([others, reads]));
  }

  /** Idempotent. */
  delete(reads: Reads): void {
    const entries = this.#entries.get(reads);
    if (entries === undefined) return;
    this.#entries.delete(reads);
    for (const entry of entries) this.#ranges.delete(entry);
    for (const key of reads.keys) unlink(this.#keys, key, reads);
    for (const id of reads.collections) unlink(this.#collections, id, reads);
  }

  collect({ written, ranges }: Writes, found: Set<Reads>): void {
    for (const { text } of written) this.#collectKey(text, found);
    if (ranges === undefined) return;
    for (const { gte, lt } of ranges) {
      if (spaceOf(keyBytes(gte)) === space.staged || !this.#mayReadCollectionOf(gte)) continue;
      this.#ranges.collect(gte, lt, found);
      for (const reads of this.#entries.keys())
        if (reads.keys.some((key) => gte <= key && key < lt)) found.add(reads);
    }
  }

  #collectKey(key: KeyText, found: Set<Reads>): void {
    const readers = this.#keys.get(key);
    if (readers instanceof Set) for (const reads of readers) found.add(reads);
    else if (readers !== undefined) found.add(readers);
    this.#ranges.collect(key, key, found);
  }

  #mayReadCollectionOf(text: KeyText): boolean {
    const key = keyBytes(text);
    return spaceOf(key) !== space.record || this.#collections.has(ownerOf(key));
  }
}

function unlink<Key, Item>(map: Map<Key, Item | Set<Item>>, key: Key, item: Item): void {
  const items = map.get(key);
  if (items instanceof Set && items.size > 1) items.delete(item);
  else map.delete(key);
}
