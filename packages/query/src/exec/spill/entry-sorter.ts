import { compareValues, isNumber, type Value } from '@themisdb/base';
import type { EvaluationContext } from '../../runtime/contract.ts';
import { isContainer } from '../../runtime/large-value.ts';
import type { Order } from '../../runtime/merge-sort.ts';
import type { Steps } from '../../runtime/steps.ts';
import type { Row } from '../operator.ts';

/** A row with its sort keys. All entries of a sorter have the same number of registers and of keys. */
export interface Entry {
  readonly row: Row;
  readonly keys: Value[];
}

/** The key that decides the order of two entries whenever `compareValues` finds it different. */
export interface LeadingKey {
  readonly index: number;
  readonly isDescending: boolean;
}

/** An order of entries. Sorting is faster if it names its leading key. */
export type EntryOrder = Order<Entry> & { readonly leading?: LeadingKey };

/** Declares the leading key of an order. */
export function ledBy(order: Order<Entry>, index: number, isDescending = false): EntryOrder {
  return Object.assign((a: Entry, b: Entry) => order(a, b), { leading: { index, isDescending } });
}

/** Sorts by the first key. */
export const byFirstKey: EntryOrder = ledBy((a, b) => compareValues(a.keys[0]!, b.keys[0]!), 0);

/** This many characters of 129 classes fit into the precision of a double. */
const abbreviatedUnits = 7;
const prefixUnitsMax = 256;
/** The number of entries that are moved between two checks of the time slice. */
const stepEntries = 256;

/**
 * A stable, time-sliced merge sort with abbreviated keys, as in PostgreSQL. Each entry gets a number that follows the
 * order of its leading key. Most comparisons need only these numbers, which are adjacent in memory, whereas reading a
 * key causes several cache misses.
 */
export class EntrySorter {
  readonly #order: EntryOrder;
  #entries: Entry[] = [];
  #weight = 0;
  /** The start that all leading keys share, among those that are strings. Undefined if none is. */
  #prefix: string | undefined;

  constructor(order: EntryOrder) {
    this.#order = order;
  }

  get length(): number {
    return this.#entries.length;
  }

  /** `weight` is the relative cost of comparing the entry: 1 for numbers and short strings. */
  add(entry: Entry, weight: number): void {
    this.#entries.push(entry);
    this.#weight += weight;
    const { leading } = this.#order;
    const key = leading && entry.keys[leading.index];
    if (typeof key !== 'string') return;
    const prefix = (this.#prefix ??= key.slice(0, prefixUnitsMax));
    let shared = 0;
    while (shared < prefix.length && key.charCodeAt(shared) === prefix.charCodeAt(shared)) shared++;
    if (shared < prefix.length) this.#prefix = prefix.slice(0, shared);
  }

  /**
   * Returns the abbreviated key of an entry that was added at some time. An entry with a lower number precedes one
   * with a higher number. Numbers are comparable only until the next `add`.
   */
  abbreviate({ keys }: Entry): number {
    const { leading } = this.#order;
    if (leading === undefined) return 0;
    const number = abbreviationOf(keys[leading.index]!, this.#prefix);
    return leading.isDescending ? -number : number;
  }

  /** Returns the entries in order, and empties the sorter. */
  *finish(context: EvaluationContext): Steps<Entry[]> {
    const { length } = this.#entries;
    const tieUnits = Math.ceil((4 * this.#weight) / Math.max(1, length));
    let from: Column = { entries: this.#entries, numbers: [] };
    this.#entries = [];
    this.#weight = 0;
    if (length < 2) return from.entries;
    for (const entry of from.entries) {
      from.numbers.push(this.abbreviate(entry));
      if (context.work(2)) yield;
    }
    let to: Column = { entries: from.entries.slice(), numbers: from.numbers.slice() };
    for (let width = 1; width < length; width *= 2, [from, to] = [to, from]) {
      const pass = new MergePass(from, to, width, this.#order);
      const stepSize = Math.ceil(stepEntries / tieUnits);
      while (pass.at < length) if (context.work(stepSize + tieUnits * pass.step(stepSize))) yield;
    }
    return from.entries;
  }
}

interface Column {
  readonly entries: Entry[];
  readonly numbers: number[];
}

/** Merges each pair of adjacent sorted runs of `width` entries. */
class MergePass {
  /** The number of entries moved so far. */
  at = 0;
  readonly #from: Column;
  readonly #to: Column;
  readonly #width: number;
  readonly #order: Order<Entry>;
  #left = 0;
  #right = 0;
  #middle = 0;
  #end = 0;

  constructor(from: Column, to: Column, width: number, order: Order<Entry>) {
    this.#from = from;
    this.#to = to;
    this.#width = width;
    this.#order = order;
  }

  /** Moves up to `count` entries, and returns the number of comparisons that needed the full keys. */
  step(count: number): number {
    const { entries, numbers } = this.#from;
    const { entries: outEntries, numbers: outNumbers } = this.#to;
    let [at, left, right, ties] = [this.at, this.#left, this.#right, 0];
    for (const stop = Math.min(entries.length, at + count); at < stop; at++) {
      if (at === this.#end) {
        left = at;
        right = this.#middle = Math.min(entries.length, at + this.#width);
        this.#end = Math.min(entries.length, right + this.#width);
      }
      let takesLeft = left < this.#middle;
      if (takesLeft && right < this.#end) {
        takesLeft = numbers[left]! < numbers[right]!;
        if (numbers[left] === numbers[right]) {
          takesLeft = this.#order(entries[left]!, entries[right]!) <= 0;
          ties++;
        }
      }
      const source = takesLeft ? left++ : right++;
      outEntries[at] = entries[source]!;
      outNumbers[at] = numbers[source]!;
    }
    this.at = at;
    this.#left = left;
    this.#right = right;
    return ties;
  }
}

/** Distinguishes strings if there are any, by the ASCII characters that follow their common prefix, or else numbers. */
function abbreviationOf(key: Value, prefix: string | undefined): number {
  if (isContainer(key)) return Infinity;
  if (prefix === undefined) return isNumber(key) ? Number(key) : -Infinity;
  if (typeof key !== 'string') return -Infinity;
  let number = 0;
  for (let i = prefix.length, end = key.length; i < prefix.length + abbreviatedUnits; i++) {
    const digit = i < end ? Math.min(key.charCodeAt(i) + 1, 128) : 0;
    if (digit === 128) end = i;
    number = 129 * number + digit;
  }
  return number;
}
