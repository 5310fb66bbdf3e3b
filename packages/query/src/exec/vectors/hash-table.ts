import { ByteWriter, viewOf, type Value } from '@themisdb/base';
import {
  BytesTable,
  Coded,
  Constant,
  type Encoded,
  firstCode,
  hashBytes,
  hashNumber,
  nullNumber,
  Numbers,
  NumberTable,
  Struct,
  Values,
  type Vector,
} from '@themisdb/columnar';
import {
  isText,
  type EvaluationContext,
  mustBeComparableAtOnce,
  keyOf,
} from '@themisdb/expression';
import type { Execution } from '../operator.ts';
import { firstPositions, tryCodes } from './apply-closure.ts';

/**
 * Numbers distinct tuples of values, in the order of their arrival, for joins, groups and DISTINCT. Values are equal as in
 * AQL, whichever kinds of vector hold them: each becomes a double, and a `NumberTable` compares those.
 */
export class HashTable {
  readonly #seed: number;
  readonly #width: number;
  readonly #tuples: NumberTable;
  #texts: BytesTable | undefined;
  /** The doubles of the dates and decimals that were seen, which spares converting them again. */
  readonly #memos = new Map<string, { readonly table: NumberTable; readonly doubles: number[] }>();

  constructor(width: number, run: Execution) {
    this.#seed = run.pausable.random() * 2 ** 32;
    this.#width = width;
    this.#tuples = new NumberTable(this.#seed);
  }

  get size(): number {
    return this.#tuples.size;
  }

  /** The memory, averaged over the steps in which the table grows. */
  get bytes(): number {
    let bytes = this.size * (24 + 12 * this.#width) + (this.#texts?.bytes ?? 0);
    for (const { table } of this.#memos.values()) bytes += 44 * table.size;
    return bytes;
  }

  /** Returns the id of each row's tuple, which is -1 if it is unknown and not added. */
  async ids(
    keys: readonly Vector[],
    length: number,
    adds: boolean,
    run: Execution,
  ): Promise<Int32Array> {
    const combined = tryCombinedCodes(keys, length);
    const firsts = combined && Int32Array.from(firstPositions(combined));
    const columns: Float64Array[] = [];
    const codeOf: OfBytes = (bytes, start, end) => {
      const id = (this.#texts ??= new BytesTable(this.#seed)).idOf(bytes, start, end, adds);
      return id < 0 ? Number.NaN : firstCode + 4 * id;
    };
    for (const key of keys)
      columns.push(
        await doublesOf(firsts ? key.gather(firsts) : key, codeOf, run, this.#knownIn(key, adds)),
      );
    const ids = this.#tuples.ids(columns, adds, new Int32Array(firsts?.length ?? length));
    return combined === undefined ? ids : spread(combined, firsts!, ids);
  }

  #knownIn(vector: Vector, adds: boolean): Known | undefined {
    if (!(vector instanceof Numbers) || vector.kind === 'number') return undefined;
    const name = `${vector.kind} ${vector.scale}`;
    if (!this.#memos.has(name))
      this.#memos.set(name, { table: new NumberTable(this.#seed), doubles: [] });
    const { table, doubles } = this.#memos.get(name)!;
    return { ids: table.ids([vector.data], adds, new Int32Array(vector.length)), doubles };
  }
}

/** Hashes each row's tuple. Equal tuples have the same hash on every node. Only its high bits are well mixed. */
export async function hashesOf(
  keys: readonly Vector[],
  length: number,
  seed: number,
  run: Execution,
): Promise<Int32Array> {
  const hashes = new Int32Array(length).fill(seed);
  let source: Uint8Array | undefined;
  let view: DataView;
  const hashOf: OfBytes = (bytes, start, end) => {
    if (bytes !== source) view = viewOf((source = bytes));
    return hashBytes(seed, view, start, end);
  };
  for (const key of keys) mixInto(hashes, await doublesOf(key, hashOf, run));
  return hashes;
}

function mixInto(hashes: Int32Array, doubles: Float64Array): void {
  for (let i = 0; i < hashes.length; i++) hashes[i] = hashNumber(hashes[i]!, doubles[i]!);
}

/** Returns the rows with an id, those without one, or the first row of each id from a number on. */
export function positionsOf(ids: Int32Array, which: 'known' | 'unknown' | number): Int32Array {
  const out = new Int32Array(ids.length);
  const sign = which === 'unknown' ? 1 : 0;
  let count = 0;
  if (typeof which === 'number') {
    for (let i = 0; i < ids.length; i++) if (ids[i] === which + count) out[count++] = i;
  } else for (let i = 0; i < ids.length; i++) if (ids[i]! >>> 31 === sign) out[count++] = i;
  return out.subarray(0, count);
}

/** Applies `mustBeComparableAtOnce` to the computed values of a vector. Stored ones are within its limit. */
export async function mustBeComparable(vector: Vector, run: Execution): Promise<void> {
  if (vector instanceof Struct)
    for (const field of vector.fields) await mustBeComparable(field, run);
  const values =
    vector instanceof Values
      ? vector.values
      : vector instanceof Coded
        ? vector.dictionary
        : vector instanceof Constant
          ? [vector.value]
          : [];
  for (const value of values) {
    mustBeComparableAtOnce(value, run.pausable);
    if (run.pausable.mustPause) await run.pause();
  }
}

type OfBytes = (bytes: Uint8Array, start: number, end: number) => number;

/** For each row, a number that equal values share, or -1; and the doubles that are known for these numbers. */
interface Known {
  readonly ids: Int32Array | Uint16Array;
  readonly doubles: number[];
}

/** Numbers and null stand for themselves. The key of any other value is given to `ofBytes`. */
async function doublesOf(
  vector: Vector,
  ofBytes: OfBytes,
  run: Execution,
  given?: Known,
): Promise<Float64Array> {
  if (vector instanceof Numbers && vector.kind === 'number') return vector.data;
  const { pausable } = run;
  const out = new Float64Array(vector.length);
  const codes =
    vector instanceof Constant
      ? new Uint16Array(out.length)
      : vector instanceof Coded || vector instanceof Struct
        ? tryCodes([vector])
        : undefined;
  const known = codes
    ? {
        ids: codes,
        doubles: vector instanceof Coded ? new Array<number>(vector.dictionary.length) : [],
      }
    : given;
  for (
    let i = isText(vector) ? ofPlainTexts(vector, ofBytes, out) : 0;
    i < out.length;
    i = pausable.mustPause ? await run.advance(i) : i + 1
  ) {
    if (known !== undefined && !pausable.mustPause && (i = ofKnown(known, i, out)) === out.length)
      break;
    try {
      const id = known === undefined ? -1 : known.ids[i]!;
      out[i] =
        id < 0
          ? doubleOf(vector.at(i), ofBytes, pausable)
          : (known!.doubles[id] ??= doubleOf(vector.at(i), ofBytes, pausable));
    } catch (error) {
      run.interrupted(error);
    }
  }
  return out;
}

/** Handles rows as long as their doubles are known, and returns the position of the next. */
function ofKnown({ ids, doubles }: Known, from: number, out: Float64Array): number {
  for (let i = from; i < out.length; i++) {
    const double = ids[i]! < 0 ? undefined : doubles[ids[i]!];
    if (double === undefined) return i;
    out[i] = double;
  }
  return out.length;
}

/** Handles texts as long as each is its own `ValueKey`, and returns their number. */
function ofPlainTexts({ data, bounds }: Encoded, ofBytes: OfBytes, out: Float64Array): number {
  for (let i = 0; i < out.length; i++) {
    const start = bounds[2 * i]!;
    const end = bounds[2 * i + 1]!;
    if (end - start > 16_000 || (start < end && data[start] === 0)) return i;
    out[i] = start < 0 ? nullNumber : ofBytes(data, start, end);
  }
  return out.length;
}

const scratch = new ByteWriter(1024);

function doubleOf(value: Value, ofBytes: OfBytes, context: EvaluationContext): number {
  if (value === null) return nullNumber;
  if (typeof value === 'number' && (value < firstCode || value >= 2 * firstCode)) return value;
  const key = keyOf(value, context);
  scratch.length = 0;
  // No text contains this byte.
  if (typeof key !== 'string') scratch.u8(0xff);
  scratch.text(String(key));
  context.work(scratch.length >> 4);
  return ofBytes(scratch.bytes, 0, scratch.length);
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
