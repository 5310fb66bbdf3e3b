import type { Steps } from '@themisdb/base';
import { compareAt } from './block.ts';

const insertionMax = 16;
/** The number of entries that are handled between two steps of the generator. */
const stepEntries = 1 << 15;
const counts = new Uint32Array(1 << 12);

/**
 * A stable radix sort, most significant bits first. The key of entry `n` is `bytes[offsets[2n], offsets[2n + 1])`.
 * Four bytes of each key at a time are copied beside its number, so that most passes read memory in order.
 */
export class RadixSort {
  /** The numbers of the entries, in key order once `steps` has ended. */
  readonly order: Uint32Array;
  readonly #bytes: Uint8Array;
  readonly #offsets: Uint32Array;
  readonly #words: Int32Array;
  readonly #spareOrder: Uint32Array;
  readonly #spareWords: Int32Array;
  /** Triples of start, end and the offset in the keys at which the words of that range were read. */
  readonly #todo: number[];

  constructor(bytes: Uint8Array, offsets: Uint32Array, count: number) {
    this.#bytes = bytes;
    this.#offsets = offsets;
    this.order = new Uint32Array(count);
    for (let i = 0; i < count; i++) this.order[i] = i;
    this.#words = new Int32Array(count);
    this.#spareOrder = new Uint32Array(count);
    this.#spareWords = new Int32Array(count);
    this.#todo = [0, count, -4];
  }

  *steps(): Steps<void> {
    for (; this.#todo.length > 0; yield) this.#step();
  }

  #step(): void {
    const todo = this.#todo;
    const words = this.#words;
    for (let work = 0; work < stepEntries && todo.length > 0;) {
      const depth = todo.pop()!;
      const end = todo.pop()!;
      const start = todo.pop()!;
      work += end - start;
      let differing = 0;
      for (let i = start + 1; i < end; i++) differing |= words[i]! ^ words[start]!;
      if (end - start <= insertionMax) this.#insertionSort(start, end, depth + 4);
      else if (differing !== 0) this.#distribute(start, end, depth, 32 - Math.clz32(differing));
      else if (!this.#isSorted(start, end, depth + 4)) this.#readWords(start, end, depth + 4);
    }
  }

  /** @param known The keys are equal up to this offset, or until one ends. */
  #compare(a: number, b: number, known: number): number {
    const offsets = this.#offsets;
    const skip = Math.min(
      known,
      offsets[2 * a + 1]! - offsets[2 * a]!,
      offsets[2 * b + 1]! - offsets[2 * b]!,
    );
    return compareAt(
      this.#bytes,
      offsets[2 * a]! + skip,
      offsets[2 * a + 1]!,
      this.#bytes,
      offsets[2 * b]! + skip,
      offsets[2 * b + 1]!,
    );
  }

  #isSorted(start: number, end: number, known: number): boolean {
    for (let i = start + 1; i < end; i++)
      if (this.#compare(this.order[i - 1]!, this.order[i]!, known) > 0) return false;
    return true;
  }

  #readWords(start: number, end: number, depth: number): void {
    const { order } = this;
    const bytes = this.#bytes;
    let hasBytes = false;
    for (let i = start; i < end; i++) {
      const from = this.#offsets[2 * order[i]!]! + depth;
      const keyEnd = this.#offsets[2 * order[i]! + 1]!;
      let word = 0;
      for (let at = from; at < from + 4; at++) word = (word << 8) | (at < keyEnd ? bytes[at]! : 0);
      this.#words[i] = word;
      hasBytes ||= from < keyEnd;
    }
    // Keys that have ended differ only in the number of their trailing zeros.
    if (hasBytes) this.#todo.push(start, end, depth);
    else order.subarray(start, end).sort((a, b) => this.#compare(a, b, depth) || a - b);
  }

  /** Sorts a range by the highest of the `width` low bits of its words. */
  #distribute(start: number, end: number, depth: number, width: number): void {
    const { order } = this;
    const words = this.#words;
    const bits = Math.min(width, 12, 31 - Math.clz32(end - start));
    const shift = width - bits;
    const mask = (1 << bits) - 1;
    counts.fill(0, 0, mask + 1);
    for (let i = start; i < end; i++) {
      this.#spareOrder[i] = order[i]!;
      counts[((this.#spareWords[i] = words[i]!) >> shift) & mask]!++;
    }
    for (let digit = 0, at = start; digit <= mask; digit++) {
      const count = counts[digit]!;
      if (count > 1) this.#todo.push(at, at + count, depth);
      counts[digit] = at;
      at += count;
    }
    for (let i = start; i < end; i++) {
      const to = counts[(this.#spareWords[i]! >> shift) & mask]!++;
      words[to] = this.#spareWords[i]!;
      order[to] = this.#spareOrder[i]!;
    }
  }

  #insertionSort(start: number, end: number, known: number): void {
    const { order } = this;
    const words = this.#words;
    for (let i = start + 1; i < end; i++) {
      const word = words[i]!;
      const entry = order[i]!;
      let at = i;
      for (
        ;
        at > start &&
        (words[at - 1] === word
          ? this.#compare(order[at - 1]!, entry, known) > 0
          : words[at - 1]! >>> 0 > word >>> 0);
        at--
      ) {
        words[at] = words[at - 1]!;
        order[at] = order[at - 1]!;
      }
      words[at] = word;
      order[at] = entry;
    }
  }
}
