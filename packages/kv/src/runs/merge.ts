import { type Awaitable, copyWords, viewOf } from '@themisdb/base';
import type { KvBlock } from '../engine.ts';
import { compareAt, emptyBlock, isTombstone, withoutTombstones } from './block.ts';

/** Sorted blocks, which may be empty. Synchronous and asynchronous iterators both fit. */
export interface BlockSource {
  next(): Awaitable<IteratorResult<KvBlock, unknown>>;
  return?(value?: undefined): unknown;
}

export interface MergeOptions {
  /** Whether the sources are in descending order. */
  readonly reverse?: boolean | undefined;
  /** By default, only the first source that has a key supplies it. */
  readonly keepsEqual?: boolean;
  /** The length of a prefix that all keys share. */
  readonly shared?: number;
}

type Viewed = KvBlock & { readonly view: DataView };

const viewed = ({ bytes, places }: KvBlock): Viewed => ({ bytes, places, view: viewOf(bytes) });

interface Cursor {
  readonly source: BlockSource;
  readonly rank: number;
  block: Viewed;
  at: number;
}

const noBlock = viewed(emptyBlock(0, 0));

/** Merges sorted sources, tombstones included. It reads a source only when it needs its next entry. */
export class BlockMerge {
  readonly #sources: readonly BlockSource[];
  readonly #sign: number;
  readonly #shared: number;
  readonly #keepsEqual: boolean;
  /** The cursors that have an entry, as a binary heap. */
  readonly #heap: Cursor[] = [];
  /** The cursors that need their next block. */
  readonly #drained: Cursor[];

  constructor(
    sources: readonly BlockSource[],
    { reverse = false, keepsEqual = false, shared = 0 }: MergeOptions = {},
  ) {
    this.#sources = sources;
    this.#sign = reverse ? -1 : 1;
    this.#shared = shared;
    this.#keepsEqual = keepsEqual;
    this.#drained = sources.map((source, rank) => ({ source, rank, block: noBlock, at: 0 }));
  }

  /** Returns between 1 and `limit` entries, or undefined at the end. */
  async next(limit = 4096): Promise<KvBlock | undefined> {
    const heap = this.#heap;
    for (let cursor; (cursor = this.#drained.pop()) !== undefined;) {
      const reading = cursor.source.next();
      const step = reading instanceof Promise ? await reading : reading;
      if (step.done === true) continue;
      cursor.block = viewed(step.value);
      cursor.at = 0;
      if (step.value.places.length === 0) this.#drained.push(cursor);
      else this.#insert(cursor);
    }
    if (heap.length !== 1) return heap.length === 0 ? undefined : this.#interleave(limit);
    const { block, at } = heap[0]!;
    this.#advance(limit);
    return { bytes: block.bytes, places: block.places.subarray(at, at + 4 * limit) };
  }

  async close(): Promise<void> {
    for (const source of this.#sources) if (source.return !== undefined) await source.return();
  }

  #interleave(limit: number): KvBlock {
    const heap = this.#heap;
    const blocks: Viewed[] = [];
    const positions: number[] = [];
    let length = 0;
    while (blocks.length < limit && this.#drained.length === 0) {
      const { block, at } = heap[0]!;
      const { places } = block;
      blocks.push(block);
      positions.push(at);
      length += places[at + 1]! - places[at]! + Math.max(0, places[at + 3]! - places[at + 2]!);
      do this.#advance(1);
      while (
        !this.#keepsEqual &&
        heap.length > 0 &&
        heap[0]!.block !== block &&
        this.#compare(heap[0]!, block, at) === 0
      );
    }
    return gather(blocks, positions, length);
  }

  #compare({ block: a, at: i }: Cursor, b: KvBlock, j: number): number {
    const shared = this.#shared;
    return compareAt(
      a.bytes,
      a.places[i]! + shared,
      a.places[i + 1]!,
      b.bytes,
      b.places[j]! + shared,
      b.places[j + 1]!,
    );
  }

  #precedes(a: Cursor, b: Cursor): boolean {
    const order = this.#compare(a, b.block, b.at);
    return order === 0 ? a.rank < b.rank : this.#sign * order < 0;
  }

  #insert(cursor: Cursor): void {
    const heap = this.#heap;
    let at = heap.length;
    for (; at > 0 && this.#precedes(cursor, heap[(at - 1) >> 1]!); at = (at - 1) >> 1)
      heap[at] = heap[(at - 1) >> 1]!;
    heap[at] = cursor;
  }

  /** Moves the first cursor on, and restores the heap. */
  #advance(entries: number): void {
    const heap = this.#heap;
    let cursor = heap[0]!;
    if ((cursor.at += 4 * entries) >= cursor.block.places.length) {
      this.#drained.push(cursor);
      cursor = heap.pop()!;
      if (heap.length === 0) return;
    }
    let at = 0;
    for (let child = 1; child < heap.length; at = child, child = 2 * at + 1) {
      if (child + 1 < heap.length && this.#precedes(heap[child + 1]!, heap[child]!)) child++;
      if (this.#precedes(cursor, heap[child]!)) break;
      heap[at] = heap[child]!;
    }
    heap[at] = cursor;
  }
}

function gather(blocks: readonly Viewed[], positions: readonly number[], length: number): KvBlock {
  const out = emptyBlock(blocks.length, length);
  const target = viewOf(out.bytes);
  for (let i = 0, to = 0; i < blocks.length; i++) {
    const { view, places } = blocks[i]!;
    const at = positions[i]!;
    const isDead = isTombstone(places, at);
    out.places[4 * i] = to;
    out.places[4 * i + 1] = to = copyWords(view, places[at]!, places[at + 1]!, target, to);
    out.places[4 * i + 2] = isDead ? to + 1 : to;
    if (!isDead) to = copyWords(view, places[at + 2]!, places[at + 3]!, target, to);
    out.places[4 * i + 3] = to;
  }
  return out;
}

/** Merges sorted sources, newest first, and yields non-empty blocks without tombstones. */
export async function* liveBlocks(
  sources: readonly BlockSource[],
  options?: MergeOptions,
): AsyncGenerator<KvBlock, void> {
  const merge = new BlockMerge(sources, options);
  try {
    for (let block; (block = await merge.next()) !== undefined;) {
      const live = withoutTombstones(block);
      if (live.places.length > 0) yield live;
    }
  } finally {
    await merge.close();
  }
}
