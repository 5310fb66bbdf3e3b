import { noSlot } from './postings.ts';

/** Slots in ascending order. */
export interface Cursor {
  /** Where it stands, or `noSlot` at its end. */
  readonly slot: number;
  /** Goes on to the first slot that is not below `target`. */
  seek(target: number): void;
}

/** Slots in a list of their own. */
export class ListCursor implements Cursor {
  readonly #slots: Uint32Array;
  readonly #counts: Uint32Array;
  #at = 0;

  constructor(slots: Uint32Array, counts: Uint32Array) {
    this.#slots = slots;
    this.#counts = counts;
  }

  get slot(): number {
    return this.#slots[this.#at] ?? noSlot;
  }

  get count(): number {
    return this.#counts[this.#at]!;
  }

  seek(target: number): void {
    const slots = this.#slots;
    if (this.slot >= target) return;
    let [low, high] = [this.#at + 1, slots.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (slots[middle]! < target) low = middle + 1;
      else high = middle;
    }
    this.#at = low;
  }
}

/** All slots below an end. */
export class EverySlot implements Cursor {
  slot: number;
  readonly #end: number;

  constructor(end: number) {
    this.#end = end;
    this.slot = end > 0 ? 0 : noSlot;
  }

  seek(target: number): void {
    if (this.slot < target) this.slot = target < this.#end ? target : noSlot;
  }
}

/** Slots at which all of some cursors stand. There is at least one; the rarest should come first. */
export class InAll implements Cursor {
  slot: number = 0;
  readonly #cursors: readonly Cursor[];

  constructor(cursors: readonly Cursor[]) {
    this.#cursors = cursors;
    this.#agree(0);
  }

  seek(target: number): void {
    if (this.slot < target) this.#agree(target);
  }

  #agree(from: number): void {
    const cursors = this.#cursors;
    let target = from;
    for (let i = 0; i < cursors.length && target !== noSlot;) {
      const cursor = cursors[i]!;
      cursor.seek(target);
      const { slot } = cursor;
      i = slot > target && i > 0 ? 0 : i + 1;
      target = slot;
    }
    this.slot = target;
  }
}

/** Slots at which at least `needed` of some cursors stand; none of them goes beyond. */
export class InSome implements Cursor {
  slot: number = 0;
  readonly #cursors: readonly Cursor[];
  readonly #needed: number;

  constructor(cursors: readonly Cursor[], needed: number) {
    this.#cursors = cursors;
    this.#needed = needed;
    this.#find(0);
  }

  seek(target: number): void {
    if (this.slot < target) this.#find(target);
  }

  #find(from: number): void {
    for (let target = from; ;) {
      let least = noSlot;
      let there = 0;
      for (const cursor of this.#cursors) {
        if (cursor.slot < target) cursor.seek(target);
        const { slot } = cursor;
        if (slot < least) {
          least = slot;
          there = 1;
        } else if (slot === least) there++;
      }
      this.slot = least;
      if (there >= this.#needed || least === noSlot) return;
      target = least + 1;
    }
  }
}

/** The slots of one cursor at which none of some others stands. */
export class Without implements Cursor {
  readonly #cursor: Cursor;
  readonly #excluded: readonly Cursor[];

  constructor(cursor: Cursor, excluded: readonly Cursor[]) {
    this.#cursor = cursor;
    this.#excluded = excluded;
    this.#skip();
  }

  get slot(): number {
    return this.#cursor.slot;
  }

  seek(target: number): void {
    this.#cursor.seek(target);
    this.#skip();
  }

  #skip(): void {
    while (this.slot !== noSlot && this.#excluded.some((each) => this.#isAt(each))) {
      this.#cursor.seek(this.slot + 1);
    }
  }

  #isAt(excluded: Cursor): boolean {
    excluded.seek(this.slot);
    return excluded.slot === this.slot;
  }
}
