import { ByteWriter, digitsAttribute, isArray, type Value } from '@themisdb/base';
import type { AttributePath, CollectionInfo } from '@themisdb/catalog';
import { decodeValue } from '../../format/codec/decode.ts';
import { encodeValue } from '../../format/codec/encode.ts';
import { defaultLimits } from '../../format/limits.ts';
import { CommittedRecord } from '../../format/record.ts';
import { grown } from '../memory/slot-table.ts';

/** The number of slots in a stored page of a column. It is a part of the format. */
export const pageSlots = 1024;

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

/** The values come from records, which have met the limits of their time. */
const noLimits = { ...defaultLimits, depthMax: Infinity };

export type ValueTest = (value: Value) => boolean;

/**
 * Holds one attribute of a range of slots, so that a search does not have to read records. Long values, and values for
 * which there was no room, are unknown.
 */
export class Column {
  /** Whether all records of the range have been read. */
  isLoaded = true;
  /** Whether the dictionary has the values of all slots. */
  isCoded = true;
  readonly first: number;
  /** The first entry stands for an unknown value. */
  readonly dictionary: (Value | undefined)[] = [undefined];
  protected cells: Float64Array;
  protected dictionaryBytes = 0;

  protected constructor(first: number, cells: Float64Array) {
    this.first = first;
    this.cells = cells;
  }

  /** The inverse of `encode`, for the slots from `first` to `end`. */
  static decode(bytes: Uint8Array, first: number, end: number): Column {
    const cellBytes = 8 * (end - first);
    const column = new Column(first, new Float64Array(bytes.slice(0, cellBytes).buffer));
    column.isCoded = !column.cells.some((cell) => cell < firstCode);
    const [dictionaryBytes, ...entries] = decodeValue(bytes, cellBytes) as readonly Value[];
    column.dictionaryBytes = dictionaryBytes as number;
    column.dictionary.push(...entries);
    return column;
  }

  /** Writes the cells, and then an array with the memory of the dictionary and its entries. */
  encode(): Uint8Array {
    const out = new ByteWriter();
    out.raw(new Uint8Array(this.cells.buffer));
    encodeValue(out, [this.dictionaryBytes, ...(this.dictionary.slice(1) as Value[])], noLimits);
    return out.subarray();
  }

  get end(): number {
    return this.first + this.cells.length;
  }

  get byteLength(): number {
    return this.cells.byteLength + this.dictionaryBytes;
  }

  valueAt(slot: number): Value | undefined {
    const cell = this.cells[slot - this.first]!;
    return cell < firstCode ? cell : this.dictionary[(cell - firstCode) | 0];
  }

  /**
   * Returns those of some slots of one page whose values may pass a test.
   *
   * @param fails Has a 1 for each entry of the dictionary that fails.
   * @param accepts Tests the numbers that have no entry.
   */
  select(slots: Int32Array, fails: Uint8Array, accepts?: ValueTest): Int32Array {
    const { cells, first } = this;
    let count = 0;
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[i]!;
      const cell = cells[slot - first]!;
      selected[count] = slot;
      count += cell < firstCode ? +(accepts?.(cell) ?? true) : 1 ^ fails[(cell - firstCode) | 0]!;
    }
    return selected.slice(0, count);
  }
}

const selected = new Int32Array(pageSlots);

export function valuesAt(columns: readonly Column[], slot: number): Value[] | undefined {
  const values = columns.map((column) => column.valueAt(slot));
  return values.includes(undefined) ? undefined : (values as Value[]);
}

/** A column that receives values. At first, all are unknown. */
export class ColumnBuilder extends Column {
  override isLoaded = false;
  /** The definition in which the path names the attribute. A table's column may be renamed later. */
  readonly #collection: CollectionInfo;
  readonly #path: AttributePath;
  readonly #canSpare: (bytes: number) => boolean;
  readonly #scalarCodes = new Map<Value, number>();
  readonly #containerCodes = new Map<Value, number>();
  #grantedBytes = growthBytes;

  constructor(
    collection: CollectionInfo,
    steps: readonly string[],
    { first, end }: { readonly first: number; readonly end: number },
    canSpare: (bytes: number) => boolean = () => true,
  ) {
    super(first, new Float64Array(end - first).fill(firstCode));
    this.#collection = collection;
    this.#path = { steps };
    this.#canSpare = canSpare;
  }

  put(slot: number, given: CommittedRecord): void {
    const isSame = given.collection.layout === this.#collection.layout;
    const record = isSame
      ? given
      : new CommittedRecord(this.#collection, given.recordKey, given.envelope);
    const value = record.read(this.#path);
    const { steps } = this.#path;
    // A comparison of elements follows its path through arrays.
    const isInArray =
      value === null &&
      steps.some((_, i) => i > 0 && isArray(record.read({ steps: steps.slice(0, i) })));
    this.set(slot, isInArray ? undefined : value);
  }

  set(slot: number, value: Value | undefined): void {
    const at = slot - this.first;
    if (at >= this.cells.length)
      this.cells = grown(this.cells, new Float64Array(2 * at + 1).fill(firstCode));
    this.cells[at] = value === undefined ? firstCode : this.#cellOf(value);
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
    if (this.dictionaryBytes >= this.#grantedBytes) {
      if (!this.#canSpare(growthBytes)) return firstCode;
      this.#grantedBytes += growthBytes;
    }
    this.dictionaryBytes += entryBytes + length * (isContainer ? 12 : 2);
    codes.set(key, this.dictionary.length);
    return firstCode + this.dictionary.push(value) - 1;
  }
}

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
