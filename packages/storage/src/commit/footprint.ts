import { type KeyText, type TextRange } from '../format/keys.ts';
import { mergeOverlapping } from './read-set.ts';
import type { Effects } from './validation.ts';

/** An immutable set of the keys and ranges that must stay unchanged for a transaction to commit. */
export class Footprint {
  readonly #keys: ReadonlySet<KeyText>;
  /** Sorted and disjoint. */
  readonly #ranges: readonly TextRange[];

  constructor(keys: ReadonlySet<KeyText>, ranges: readonly TextRange[]) {
    this.#keys = keys;
    this.#ranges = mergeOverlapping(ranges);
  }

  get hasRanges(): boolean {
    return this.#ranges.length > 0;
  }

  has(text: KeyText): boolean {
    return this.#keys.has(text) || this.#rangeAt(text, text);
  }

  hasPartOf({ gte, lt }: TextRange): boolean {
    if (this.#rangeAt(gte, lt)) return true;
    for (const key of this.#keys) if (key >= gte && key < lt) return true;
    return false;
  }

  overlaps(other: Footprint): boolean {
    const [few, many] = this.#keys.size < other.#keys.size ? [this, other] : [other, this];
    for (const key of few.#keys) if (many.has(key)) return true;
    return few.#ranges.some((range) => many.hasPartOf(range));
  }

  with(other: Footprint): Footprint {
    const keys = new Set(this.#keys);
    for (const key of other.#keys) keys.add(key);
    return new Footprint(keys, [...this.#ranges, ...other.#ranges]);
  }

  /** Whether a range touches [gte, lt], by binary search. */
  #rangeAt(gte: KeyText, lt: KeyText): boolean {
    let low = 0;
    let high = this.#ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#ranges[middle]!.lt <= gte) low = middle + 1;
      else high = middle;
    }
    const range = this.#ranges[low];
    return range !== undefined && (gte === lt ? range.gte <= gte : range.gte < lt);
  }
}

/** Returns a transaction's writes and validated reads. */
export function footprintOf(effects: Effects): Footprint {
  const keys = new Set<KeyText>(effects.guards);
  const ranges: TextRange[] = [];
  effects.reads?.forEach(
    (key) => keys.add(key),
    (range) => ranges.push(range),
  );
  forEachWritten(
    effects,
    (key) => keys.add(key),
    (range) => ranges.push(range),
  );
  return new Footprint(keys, ranges);
}

/** Returns only the keys that a transaction writes. */
export function footprintOfWrites(effects: Effects): Footprint {
  const keys = new Set<KeyText>();
  forEachWritten(
    effects,
    (key) => keys.add(key),
    () => undefined,
  );
  return new Footprint(keys, []);
}

/** Whether the transaction writes to any key in the footprint. */
export function writesInto(effects: Effects, footprint: Footprint): boolean {
  let isTouched = false;
  forEachWritten(
    effects,
    (key) => (isTouched ||= footprint.has(key)),
    (range) => (isTouched ||= footprint.hasPartOf(range)),
  );
  return isTouched;
}

function forEachWritten(
  { writeBuffer, locks, points }: Effects,
  onKey: (key: KeyText) => void,
  onRange: (range: TextRange) => void,
): void {
  locks?.keys.forEach(onKey);
  locks?.ranges.forEach(onRange);
  points?.forEachRange(onRange);
  writeBuffer.records.forEach(({ text }) => onKey(text));
  writeBuffer.entries.forEach(({ text }) => onKey(text));
}
