import type { Value } from '@themisdb/base';
import {
  BytesTable,
  Coded,
  Constant,
  type Encoded,
  nullNumber,
  Numbers,
  NumberTable,
  type Vector,
} from '@themisdb/columnar';
import { keyOf } from '../../runtime/value-key.ts';
import type { Run } from '../operator.ts';
import type { EvaluationContext } from '../../runtime/contract.ts';
import { KeyTable } from '../../runtime/key-table.ts';
import { firstPositions } from './apply-closure.ts';
import { isText } from '../../expression/kernels/kernel.ts';
import { valueBytes } from '../../runtime/value-bytes.ts';

/** Integers from here to 2^63 are `bigint` in the engine, so these doubles are free to stand for other values. */
const firstCode = 2 ** 54;

/**
 * Numbers distinct tuples of values, in the order of their arrival, for joins and groups. Values are equal as in AQL,
 * whichever kinds of vector hold them: each becomes a double, and a `NumberTable` compares those.
 */
export class HashTable {
  readonly #seed: number;
  readonly #tuples: NumberTable;
  readonly #codes = new KeyTable<number>();
  /** The codes of values that were seen in a compact form, which spares decoding them again. */
  readonly #memos = new Map<
    string,
    { readonly table: NumberTable | BytesTable; readonly codes: number[] }
  >();
  readonly #row: Float64Array[];
  readonly #id = new Int32Array(1);
  #codeCount = 0;
  #codeBytes = 0;

  constructor(width: number, run: Run) {
    this.#seed = run.pausable.random() * 2 ** 32;
    this.#tuples = new NumberTable(this.#seed);
    this.#row = Array.from({ length: width }, () => new Float64Array(1));
  }

  get size(): number {
    return this.#tuples.size;
  }

  get bytes(): number {
    let bytes = this.#tuples.bytes + this.#codeBytes;
    for (const { table, codes } of this.#memos.values()) bytes += table.bytes + 8 * codes.length;
    return bytes;
  }

  /** Returns the id of a tuple, or -1 if it is unknown and not added. It can be suspended, like an expression. */
  idOf(values: readonly Value[], adds: boolean, context: EvaluationContext): number {
    for (let i = 0; i < values.length; i++)
      this.#row[i]![0] = this.#codeOf(values[i]!, adds, context);
    return this.#tuples.ids(this.#row, adds, this.#id)[0]!;
  }

  /** Like `idOf`, for each row of some vectors. */
  async ids(keys: readonly Vector[], length: number, adds: boolean, run: Run): Promise<Int32Array> {
    const combined = tryCombinedCodes(keys, length);
    const firsts = combined && Int32Array.from(firstPositions(combined, length));
    const columns: Float64Array[] = [];
    for (const key of keys)
      columns.push(await this.#codesOf(firsts ? key.gather(firsts) : key, adds, run));
    const ids = this.#tuples.ids(columns, adds, new Int32Array(firsts?.length ?? length));
    return combined === undefined ? ids : spread(combined, firsts!, ids);
  }

  #codeOf(value: Value, adds: boolean, context: EvaluationContext): number {
    if (value === null) return nullNumber;
    if (typeof value === 'number' && (value < firstCode || value >= 2 * firstCode)) return value;
    const key = keyOf(value, context);
    let code = this.#codes.get(key);
    if (code === undefined && adds) {
      this.#codes.set(key, (code = this.#codeCount++));
      this.#codeBytes += 48 + valueBytes(key);
    }
    return firstCode + 4 * (code ?? Number.NaN);
  }

  async #codesOf(vector: Vector, adds: boolean, run: Run): Promise<Float64Array> {
    if (vector instanceof Numbers && vector.kind === 'number') return vector.data;
    const { pausable } = run;
    const { ids, codes } = this.#distinctIn(vector, adds);
    const out = new Float64Array(vector.length);
    for (let i = 0; i < out.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
      try {
        const id = ids === undefined ? -1 : ids[i]!;
        out[i] =
          id < 0
            ? this.#codeOf(vector.at(i), adds, pausable)
            : (codes[id] ??= this.#codeOf(vector.at(i), adds, pausable));
      } catch (error) {
        run.interrupted(error);
      }
    }
    return out;
  }

  /** Returns a number for each value, if equal ones are cheap to find, and the codes that are known for these numbers. */
  #distinctIn(vector: Vector, adds: boolean): { ids: Int32Array | undefined; codes: number[] } {
    const { length } = vector;
    if (vector instanceof Constant) return { ids: new Int32Array(length), codes: [] };
    if (vector instanceof Coded)
      return {
        ids: new Int32Array(vector.codes),
        codes: new Array<number>(vector.dictionary.length),
      };
    if (!(vector instanceof Numbers) && !(adds && isText(vector)))
      return { ids: undefined, codes: [] };
    const name = vector instanceof Numbers ? `${vector.kind} ${vector.scale}` : 'text';
    if (!this.#memos.has(name))
      this.#memos.set(name, {
        table: new (name === 'text' ? BytesTable : NumberTable)(this.#seed),
        codes: [],
      });
    const { table, codes } = this.#memos.get(name)!;
    const ids = new Int32Array(length);
    if (vector instanceof Numbers)
      return { ids: (table as NumberTable).ids([vector.data], adds, ids), codes };
    const { data, bounds } = vector as Encoded;
    for (let i = 0; i < length; i++)
      ids[i] =
        bounds[2 * i]! < 0
          ? -1
          : (table as BytesTable).add(data, bounds[2 * i]!, bounds[2 * i + 1]!);
    return { ids, codes };
  }
}

/** Returns one code below `length` for each row, if all keys have small dictionaries. */
function tryCombinedCodes(keys: readonly Vector[], length: number): Uint16Array | undefined {
  const coded = keys.filter((key) => !(key instanceof Constant));
  if (
    !coded.every((key) => key instanceof Coded) ||
    coded.reduce((all, { dictionary }) => all * dictionary.length, 1) > Math.min(length, 0xffff)
  )
    return undefined;
  if (coded.length === 1) return coded[0]!.codes;
  const out = new Uint16Array(length);
  for (const { codes, dictionary } of coded)
    for (let i = 0; i < length; i++) out[i] = out[i]! * dictionary.length + codes[i]!;
  return out;
}

function spread(codes: Uint16Array, firsts: Int32Array, ids: Int32Array): Int32Array {
  const byCode = new Int32Array(
    1 + firsts.reduce((largest, row) => Math.max(largest, codes[row]!), 0),
  );
  firsts.forEach((row, i) => (byCode[codes[row]!] = ids[i]!));
  const out = new Int32Array(codes.length);
  for (let i = 0; i < out.length; i++) out[i] = byCode[codes[i]!]!;
  return out;
}
