import type { SlotSet } from '@themisdb/storage';
import { noSlot, PostingCursor } from './posting-list.ts';

/** Iterates over slots (the index's document numbers) in ascending order. */
export interface Cursor {
  /** The current slot, or `noSlot` when the cursor is exhausted. */
  readonly slot: number;
  /** Advances to the first slot at or after `target`. */
  seek(target: number): void;
}

/** A cursor over all slots (document numbers) below a bound. */
export class AllSlotsCursor implements Cursor {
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

/** The intersection of one or more cursors. Pass the rarest first. */
export class IntersectionCursor implements Cursor {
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

/** The postings that are also set in a bitmap. A bit is tested several times faster than a cursor seeks. */
class BitmapFilteredCursor implements Cursor {
  slot: number;
  readonly #cursor: PostingCursor;
  readonly #bitmap: Uint32Array;

  constructor(cursor: PostingCursor, bitmap: Uint32Array) {
    this.#cursor = cursor;
    this.#bitmap = bitmap;
    cursor.seekIn(bitmap);
    this.slot = cursor.slot;
  }

  seek(target: number): void {
    if (this.slot >= target) return;
    const cursor = this.#cursor;
    if (target === this.slot + 1) cursor.next();
    else cursor.seek(target);
    cursor.seekIn(this.#bitmap);
    this.slot = cursor.slot;
  }
}

/** Intersects cursors, which are given rarest first. Their positions are undefined afterwards. */
export function intersectionOf(cursors: readonly Cursor[]): Cursor {
  const [first] = cursors;
  const at = cursors.findIndex(
    (each, i) => i > 0 && each instanceof PostingCursor && each.list.bitmap !== undefined,
  );
  if (at < 0 || !(first instanceof PostingCursor)) return new IntersectionCursor(cursors);
  const lead = new BitmapFilteredCursor(first, (cursors[at] as PostingCursor).list.bitmap!);
  const others = cursors.filter((_, i) => i > 0 && i !== at);
  return others.length === 0 ? lead : new IntersectionCursor([lead, ...others]);
}

/**
 * A cursor over the slots (document numbers) that occur in at least `needed` of the given cursors. It
 * never advances those cursors beyond its own current slot.
 */
export class MinMatchCursor implements Cursor {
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

/**
 * A cursor over the slots (document numbers) that occur in one cursor but in none of the excluded
 * cursors.
 */
export class ExclusionCursor implements Cursor {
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

/** Returns a function that gives the next slot that may be visible. Its calls must have ascending slots. */
export function successorIn({ few, end }: SlotSet): (slot: number) => number {
  if (few === undefined) return (slot) => slot + 1;
  let at = 0;
  return (slot) => {
    while (at < few.length && few[at]! <= slot) at++;
    return few[at] ?? end;
  };
}
