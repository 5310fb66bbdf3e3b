import type { Value } from '@themisdb/base';
import type { AttributePath, CollectionInfo } from '@themisdb/catalog';
import type { StoredRecord } from '../../contract/transaction.ts';
import { grown } from '../memory/slot-table.ts';
import { Column } from './column.ts';

const textLengthMax = 200;
/** The memory of a dictionary entry, without its characters. */
const entryBytes = 64;
/** The dictionary asks for memory in steps of this size. */
const growthBytes = 64 * 1024;

/** Has the exact values, in a dictionary. Arrays, objects, long texts and values for which there was no room are unknown. */
export class ValueColumn extends Column {
  /** By code. The code 0 stands for an unknown value. */
  readonly dictionary: (Value | undefined)[] = [undefined];
  readonly #path: AttributePath;
  readonly #canSpare: (bytes: number) => boolean;
  readonly #codeOf = new Map<Value, number>();
  #codes: Int32Array;
  #dictionaryBytes = 0;
  #grantedBytes = growthBytes;

  constructor(
    collection: CollectionInfo,
    steps: readonly string[],
    slots: number,
    canSpare: (bytes: number) => boolean,
  ) {
    super(collection);
    this.#path = { steps };
    this.#canSpare = canSpare;
    this.#codes = new Int32Array(slots);
  }

  get bytes(): number {
    return this.#codes.byteLength + this.#dictionaryBytes;
  }

  codeAt(slot: number): number {
    return this.#codes[slot] ?? 0;
  }

  valueAt(slot: number): Value | undefined {
    return this.dictionary[this.codeAt(slot)];
  }

  protected store(slot: number, record: StoredRecord): void {
    if (slot >= this.#codes.length) this.#codes = grown(this.#codes, new Int32Array(2 * slot + 1));
    const value = record.read(this.#path);
    this.#codes[slot] = isStorable(value) ? (this.#codeOf.get(value) ?? this.#add(value)) : 0;
  }

  #add(value: Value): number {
    if (this.#dictionaryBytes >= this.#grantedBytes) {
      if (!this.#canSpare(growthBytes)) return 0;
      this.#grantedBytes += growthBytes;
    }
    this.#dictionaryBytes += entryBytes + (typeof value === 'string' ? 2 * value.length : 0);
    this.#codeOf.set(value, this.dictionary.length);
    return this.dictionary.push(value) - 1;
  }
}

/** A `Map` does not tell -0 from 0. */
function isStorable(value: Value): boolean {
  if (typeof value === 'string') return value.length <= textLengthMax;
  return value === null || (typeof value !== 'object' && !Object.is(value, -0));
}
