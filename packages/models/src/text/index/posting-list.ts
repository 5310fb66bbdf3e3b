import type { Meter, Steps } from '@themisdb/base';

/**
 * The documents of one segment that match a word or phrase, in ascending order. Each posting has the number of
 * matches and the length of the text, which is all that a score needs.
 */
export class PostingList {
  length = 0;
  /** The highest count and the shortest text, which bound the score. */
  countMax = 0;
  textLengthMin: number = Infinity;
  /** Three cells for each posting: slot, count and text length. */
  cells: Uint32Array;
  #bitmap: Uint32Array | undefined;

  constructor(capacity = 4) {
    this.cells = new Uint32Array(3 * capacity);
  }

  get byteLength(): number {
    return this.cells.byteLength + 4 * this.#bitmapWords + 150;
  }

  /** One bit for each slot up to the last posting, or undefined if that would take more memory than the postings. */
  get bitmap(): Uint32Array | undefined {
    if (this.#bitmap !== undefined || this.#bitmapWords === 0) return this.#bitmap;
    const { cells, length } = this;
    const bitmap = new Uint32Array(this.#bitmapWords);
    for (let at = 0; at < 3 * length; at += 3) bitmap[cells[at]! >> 5]! |= 1 << cells[at]!;
    return (this.#bitmap = bitmap);
  }

  /** Returns false only if the list has no posting for the slot. */
  mayHave(slot: number): boolean {
    const { bitmap } = this;
    if (bitmap === undefined) return true;
    return slot >> 5 < bitmap.length && ((bitmap[slot >> 5]! >>> slot) & 1) === 1;
  }

  get #bitmapWords(): number {
    const words = this.length === 0 ? 0 : (this.cells[3 * this.length - 3]! >> 5) + 1;
    return words <= 3 * this.length ? words : 0;
  }

  add(slot: number, count: number, textLength: number): void {
    const at = 3 * this.length++;
    this.#bitmap = undefined;
    if (at === this.cells.length) {
      const cells = new Uint32Array(2 * at + 3);
      cells.set(this.cells);
      this.cells = cells;
    }
    this.cells[at] = slot;
    this.cells[at + 1] = count;
    this.cells[at + 2] = textLength;
    if (count > this.countMax) this.countMax = count;
    if (textLength < this.textLengthMin) this.textLengthMin = textLength;
  }

  open(): PostingCursor {
    return new PostingCursor(this);
  }
}

/** A value above every real slot (document number). A cursor has this slot once it has reached its end. */
export const noSlot = 0x7fff_ffff;

/** Iterates over a `PostingList`. */
export class PostingCursor {
  slot: number;
  readonly list: PostingList;
  readonly #cells: Uint32Array;
  readonly #length: number;
  /** The average number of postings per slot. */
  readonly #density: number;
  #at = 0;

  constructor(list: PostingList) {
    const { cells, length } = list;
    this.list = list;
    this.#cells = cells;
    this.#length = length;
    this.#density = length > 0 ? length / (cells[3 * length - 3]! + 1) : 0;
    this.slot = length > 0 ? cells[0]! : noSlot;
  }

  /** The number of postings before the current one. */
  get position(): number {
    return this.#at;
  }

  get count(): number {
    return this.#cells[3 * this.#at + 1]!;
  }

  get textLength(): number {
    return this.#cells[3 * this.#at + 2]!;
  }

  next(): void {
    this.slot = ++this.#at < this.#length ? this.#cells[3 * this.#at]! : noSlot;
  }

  /** Advances to the first slot, from the current one on, that is set in `bitmap`. */
  seekIn(bitmap: Uint32Array): void {
    const [cells, length] = [this.#cells, this.#length];
    let at = this.#at;
    for (; at < length; at++) {
      const slot = cells[3 * at]!;
      if (slot >> 5 >= bitmap.length) at = length - 1;
      else if (((bitmap[slot >> 5]! >>> slot) & 1) === 1) break;
    }
    this.#at = at;
    this.slot = at < length ? cells[3 * at]! : noSlot;
  }

  /**
   * Advances to the first slot at or after `target`. The slots of a segment on disk are in the order of a hash, so
   * interpolation predicts the position well, and a galloping search from the prediction touches few cache lines.
   */
  seek(target: number): void {
    if (this.slot >= target) return;
    const cells = this.#cells;
    let low = this.#at + 1;
    let high = this.#length;
    const guess = Math.min(high - 1, low + Math.floor((target - this.slot) * this.#density));
    if (cells[3 * guess]! < target) {
      low = guess + 1;
      for (let step = 1; low + step < high; low += step, step *= 2)
        if (cells[3 * (low + step)]! >= target) {
          high = low + step;
          break;
        }
    } else {
      high = guess;
      for (let step = 2; high - step > low; high -= step, step *= 2)
        if (cells[3 * (high - step)]! < target) {
          low = high - step + 1;
          break;
        }
    }
    while (low < high) {
      const middle = (low + high) >> 1;
      if (cells[3 * middle]! < target) low = middle + 1;
      else high = middle;
    }
    this.#at = low;
    this.slot = low < this.#length ? cells[3 * low]! : noSlot;
  }
}

/** Combines any number of lists, and sums the counts of each document. */
export class PostingUnion {
  /** Each list is less than half as long as the one before, so a posting is copied only a few times. */
  readonly #stack: PostingList[] = [];
  readonly #meter: Meter;

  constructor(meter: Meter) {
    this.#meter = meter;
  }

  *add(list: PostingList): Steps<void> {
    const stack = this.#stack;
    if (list.length > 0) stack.push(list);
    while (stack.length > 1 && 2 * stack.at(-1)!.length >= stack.at(-2)!.length)
      yield* this.#mergeLast();
  }

  *finish(): Steps<PostingList> {
    while (this.#stack.length > 1) yield* this.#mergeLast();
    return this.#stack[0] ?? new PostingList(0);
  }

  *#mergeLast(): Steps<void> {
    const merged = unionOf(this.#stack.pop()!, this.#stack.pop()!);
    this.#stack.push(merged);
    if (this.#meter.work(10 + merged.length)) yield;
  }
}

function unionOf(first: PostingList, second: PostingList): PostingList {
  const union = new PostingList(first.length + second.length);
  const [a, b] = [first.open(), second.open()];
  while (a.slot !== noSlot || b.slot !== noSlot) {
    const least = a.slot <= b.slot ? a : b;
    const isBoth = a.slot === b.slot;
    union.add(least.slot, isBoth ? a.count + b.count : least.count, least.textLength);
    least.next();
    if (isBoth) b.next();
  }
  return union;
}
