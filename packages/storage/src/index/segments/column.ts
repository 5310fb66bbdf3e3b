import { compareValues, digitsAttribute, isArray, isNumber, type Value } from '@themisdb/base';
import type { AttributePath, CollectionInfo } from '@themisdb/catalog';
import type { Comparison } from '../../contract/search-index.ts';
import { CommittedRecord } from '../../format/record.ts';
import { grown } from '../memory/slot-table.ts';

/** The most characters of a text, or of an array or object when it is written out. */
const lengthMax = 500;
/** The memory of a dictionary entry, without its characters. */
const entryBytes = 64;
/** The dictionary asks for memory in steps of this size. */
const growthBytes = 64 * 1024;
/** In a dictionary of this size, further numbers get no entry. */
const numberEntriesMax = 256;
/** A cell below this is a number. Any other cell is this number plus a position in the dictionary. */
const firstCode: number = 2 ** 52;

/**
 * Holds one attribute of every slot of a segment, so that a search does not have to read records. Long values, and
 * values for which there was no room, are unknown.
 */
export class Column {
  isLoaded = false;
  /** The first entry stands for an unknown value. */
  readonly dictionary: (Value | undefined)[] = [undefined];
  /** Whether the dictionary has the values of all slots. */
  isCoded = true;
  /** The definition in which the path names the attribute. A table's column may be renamed later. */
  readonly #collection: CollectionInfo;
  readonly #path: AttributePath;
  readonly #canSpare: (bytes: number) => boolean;
  readonly #scalarCodes = new Map<Value, number>();
  readonly #containerCodes = new Map<Value, number>();
  #cells: Float64Array;
  #dictionaryBytes = 0;
  #grantedBytes = growthBytes;

  constructor(
    collection: CollectionInfo,
    steps: readonly string[],
    slots: number,
    canSpare: (bytes: number) => boolean,
  ) {
    this.#collection = collection;
    this.#path = { steps };
    this.#canSpare = canSpare;
    this.#cells = new Float64Array(slots).fill(firstCode);
  }

  get bytes(): number {
    return this.#cells.byteLength + this.#dictionaryBytes;
  }

  valueAt(slot: number): Value | undefined {
    const cell = this.#cells[slot]!;
    return cell < firstCode ? cell : this.dictionary[(cell - firstCode) | 0];
  }

  put(slot: number, given: CommittedRecord): void {
    const isSame = given.collection.layout === this.#collection.layout;
    const record = isSame
      ? given
      : new CommittedRecord(this.#collection, given.recordKey, given.envelope);
    if (slot >= this.#cells.length)
      this.#cells = grown(this.#cells, new Float64Array(2 * slot + 1).fill(firstCode));
    const value = record.read(this.#path);
    const { steps } = this.#path;
    // A comparison of elements follows its path through arrays.
    const isInArray =
      value === null &&
      steps.some((_, i) => i > 0 && isArray(record.read({ steps: steps.slice(0, i) })));
    this.#cells[slot] = isInArray ? firstCode : this.#cellOf(value);
  }

  /**
   * Returns the slots whose values may pass a test.
   *
   * @param given Default: all slots below `end`.
   * @param fails Has a 1 for each entry of the dictionary that fails.
   * @param accepts Tests the numbers that have no entry.
   */
  select(
    given: Int32Array | undefined,
    end: number,
    fails: Uint8Array,
    accepts?: ValueTest,
  ): Int32Array {
    const cells = this.#cells;
    const length = given?.length ?? end;
    if (scratch.length < length) scratch = new Int32Array(length + (length >> 2));
    const out = scratch;
    let count = 0;
    for (let i = 0; i < length; i++) {
      const slot = given === undefined ? i : given[i]!;
      const cell = cells[slot]!;
      out[count] = slot;
      count += cell < firstCode ? +(accepts?.(cell) ?? true) : 1 ^ fails[(cell - firstCode) | 0]!;
    }
    return out.slice(0, count);
  }

  #cellOf(value: Value): number {
    const isContainer = typeof value === 'object' && value !== null;
    const codes = isContainer ? this.#containerCodes : this.#scalarCodes;
    const key = isContainer ? keyOf(value, lengthMax) : value;
    const length = typeof key === 'string' ? key.length : 0;
    // A `Map` does not tell -0 from 0.
    if (key === undefined || length > lengthMax || Object.is(value, -0)) return firstCode;
    const known = codes.get(key);
    if (known !== undefined) return firstCode + known;
    if (
      typeof value === 'number' &&
      value < firstCode &&
      this.dictionary.length >= numberEntriesMax
    ) {
      this.isCoded = false;
      return value;
    }
    if (this.#dictionaryBytes >= this.#grantedBytes) {
      if (!this.#canSpare(growthBytes)) return firstCode;
      this.#grantedBytes += growthBytes;
    }
    this.#dictionaryBytes += entryBytes + length * (isContainer ? 12 : 2);
    codes.set(key, this.dictionary.length);
    return firstCode + this.dictionary.push(value) - 1;
  }
}

let scratch = new Int32Array(0);

/** Returns a text that is equal only for identical values, or undefined if it would exceed about `room` characters. */
export function keyOf(value: Value, room: number): string | undefined {
  if (room < 0) return undefined;
  if (typeof value === 'string') return value.length > room ? undefined : JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object' || value === null)
    return Object.is(value, -0) ? '-0' : String(value);
  let key = isArray(value) ? '[' : '{';
  const items = isArray(value) ? value : [value[digitsAttribute] ?? 0, ...Object.entries(value)];
  for (const item of items) {
    const part = keyOf(item, room - key.length);
    if (part === undefined) return undefined;
    key += `${part},`;
  }
  return `${key}]`;
}

type ValueTest = (value: Value) => boolean;

const listMax = 10_000;

/** Returns a test that every value passes that may satisfy the comparison. */
export function testOf([, operator, wanted, ofElements]: Comparison): ValueTest {
  if (operator === 'IN') {
    if (!isArray(wanted) || wanted.length > listMax) return () => true;
    const rounded = (value: Value): Value => (isNumber(value) ? Number(value) : value);
    const members = new Set(wanted.map(rounded));
    return (value) => members.has(rounded(value)) || (typeof value === 'object' && value !== null);
  }
  const below = operator.startsWith('<');
  const above = operator.startsWith('>');
  const equal = operator.endsWith('=');
  return (value) => {
    if (typeof value === 'number' && typeof wanted === 'number')
      return value < wanted ? below : value > wanted ? above : equal;
    if (ofElements && isArray(value)) return true;
    const order = compareValues(value, wanted);
    return order < 0 ? below : order > 0 ? above : equal;
  };
}
