import { isArray, isNumber, type Value } from '@themisdb/base';
import type { AttributePath, CollectionInfo } from '@themisdb/catalog';
import type { Comparison } from '../../contract/search-index.ts';
import type { StoredRecord } from '../../contract/transaction.ts';
import { grown } from '../memory/slot-table.ts';
import { CommittedRecord } from '../../format/record.ts';

/** Holds one attribute of every indexed entity version (slot), so that a search does not have to read records. */
export abstract class Column {
  isLoaded = false;
  /** The definition in which the path names the attribute. A table's column may be renamed later. */
  readonly #collection: CollectionInfo;

  constructor(collection: CollectionInfo) {
    this.#collection = collection;
  }

  abstract get bytes(): number;
  protected abstract store(slot: number, record: StoredRecord): void;

  put(slot: number, record: CommittedRecord): void {
    const isSame = record.collection.layout === this.#collection.layout;
    this.store(
      slot,
      isSame ? record : new CommittedRecord(this.#collection, record.recordKey, record.envelope),
    );
  }
}

/**
 * Has a numeric code for each slot, on which comparisons are fast. They may let non-matching slots through, but never
 * drop a matching one.
 */
export class ComparedColumn extends Column {
  readonly #path: AttributePath;
  readonly #ofElements: boolean;
  /**
   * The code of each slot. It is NaN if the value is unknown, or is an array whose elements are compared
   * individually.
   */
  #codes: Float64Array;

  constructor(
    collection: CollectionInfo,
    steps: readonly string[],
    ofElements: boolean,
    slots: number,
  ) {
    super(collection);
    this.#ofElements = ofElements;
    this.#path = { steps };
    this.#codes = new Float64Array(slots).fill(NaN);
  }

  get bytes(): number {
    return this.#codes.byteLength;
  }

  protected store(slot: number, record: StoredRecord): void {
    if (slot >= this.#codes.length)
      this.#codes = grown(this.#codes, new Float64Array(2 * slot + 1));
    const value = record.read(this.#path);
    const hasElements =
      this.#ofElements && (isArray(value) || (value === null && this.#isInArray(record)));
    this.#codes[slot] = hasElements ? NaN : codeOf(value);
  }

  #isInArray(record: StoredRecord): boolean {
    const { steps } = this.#path;
    return steps.some((_, i) => i > 0 && isArray(record.read({ steps: steps.slice(0, i) })));
  }

  /**
   * Returns the slots that may satisfy the comparison. The candidates are the slots in `given`, or all slots
   * below `end` if `given` is undefined.
   */
  select([, operator, value]: Comparison, given: Int32Array | undefined, end: number): Int32Array {
    const codes = this.#codes;
    const length = given?.length ?? end;
    if (scratch.length < length) scratch = new Int32Array(length + (length >> 2));
    const out = scratch;
    let count = 0;
    if (operator === 'IN') {
      const wanted =
        isArray(value) && value.length <= listMax
          ? new Set([NaN, ...value.map(codeOf)])
          : undefined;
      for (let i = 0; i < length; i++) {
        const slot = given === undefined ? i : given[i]!;
        if (wanted?.has(codes[slot]!) !== false) out[count++] = slot;
      }
      return out.slice(0, count);
    }
    const code = codeOf(value);
    const isHashed = operator !== '==' && typeof value === 'string';
    const low = operator.startsWith('<') ? -Infinity : isHashed ? strings : code;
    const high = operator.startsWith('>') ? Infinity : isHashed ? others : code;
    const isAlone = code < -numberMax || Math.abs(code) < numberMax;
    const excluded = isAlone && !operator.endsWith('=') ? code : NaN;
    if (given === undefined && isSelective(codes, length, low, high)) {
      for (let slot = 0; slot < length; slot++) {
        const own = codes[slot]!;
        if (!(own > high || own < low || own === excluded)) out[count++] = slot;
      }
      return out.slice(0, count);
    }
    // This loop avoids branches, because the processor could not predict them.
    for (let i = 0; i < length; i++) {
      const slot = given === undefined ? i : given[i]!;
      const own = codes[slot]!;
      out[count] = slot;
      count += 1 ^ (+(own < low) | +(own > high) | +(own === excluded));
    }
    return out.slice(0, count);
  }
}

/** Returns a key that is equal only for comparisons that select the same slots. */
export function selectionKeyOf([steps, operator, value, ofElements]: Comparison): string {
  const isList = operator === 'IN' && isArray(value) && value.length <= listMax;
  return JSON.stringify([
    steps,
    operator,
    ofElements,
    isList ? value.map(codeOf) : [codeOf(value), typeof value],
  ]);
}

/** Whether a sample suggests that so few codes are within bounds that branches are predictable. */
function isSelective(codes: Float64Array, length: number, low: number, high: number): boolean {
  let [below, above] = [0, 0];
  const sampled = Math.min(length, 256);
  for (let slot = 0; slot < sampled; slot++) {
    below += +(codes[slot]! < low);
    above += +(codes[slot]! > high);
  }
  return Math.max(below, above) > 0.95 * sampled;
}

let scratch = new Int32Array(0);
const listMax = 10_000;
/** All numbers beyond this magnitude share one code per sign. */
const numberMax = 2 ** 52;
const strings = numberMax + 1;
const others = strings + 2 ** 32;
const hashedUnits = 256;

/**
 * Maps a value to a number. Equal values get equal codes, and codes follow AQL's sort order, except
 * among strings.
 */
function codeOf(value: Value): number {
  if (isNumber(value)) return Math.max(-numberMax, Math.min(numberMax, Number(value)));
  if (value === null) return -numberMax - 3;
  if (typeof value === 'boolean') return -numberMax - (value ? 1 : 2);
  if (typeof value !== 'string') return others;
  let hash = value.length;
  for (let i = Math.min(value.length, hashedUnits) - 1; i >= 0; i--)
    hash = Math.imul(hash ^ value.charCodeAt(i), 0x01000193);
  return strings + (hash >>> 0);
}
