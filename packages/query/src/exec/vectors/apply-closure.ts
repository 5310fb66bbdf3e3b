import type { Value } from '@themisdb/base';
import {
  Coded,
  Constant,
  Numbers,
  NumberTable,
  sequence,
  Struct,
  vectorOf,
  type Vector,
} from '@themisdb/columnar';
import type { Evaluate } from '@themisdb/expression';
import type { Execution } from '../operator.ts';

export interface Closure {
  readonly run: Evaluate;
  /** The registers that it reads. */
  readonly registers: readonly number[];
  /** The number of registers in its row. */
  readonly width: number;
}

/** The values of an operation are too large to keep for a whole batch. */
export class Declined extends Error {
  override readonly name = 'Declined';
}

const resultBytesMax = 16 * 2 ** 20;

/** Calls a closure with the values of some vectors, only once for repeated values where that is cheap to know. */
export async function applyClosure(
  closure: Closure,
  inputs: readonly Vector[],
  length: number,
  run: Execution,
): Promise<Vector> {
  const varying = inputs.filter((each) => !(each instanceof Constant));
  const codes = varying.length === 0 ? new Uint16Array(1) : tryCodes(varying);
  if (codes === undefined) {
    run.noteRowWise(length);
    return vectorOf(await callAt(closure, inputs, sequence(length), run));
  }
  const firsts = firstPositions(codes);
  const { warningCount } = run;
  const results = await callAt(closure, inputs, Int32Array.from(firsts), run);
  // Every row has to raise its own warning.
  if (run.warningCount > warningCount) {
    const done = new Set(firsts);
    await callAt(
      closure,
      inputs,
      sequence(length).filter((row) => !done.has(row)),
      run,
    );
  }
  if (results.length === 1) return new Constant(results[0]!, length);
  const dictionary: Value[] = [];
  for (const [i, row] of firsts.entries()) {
    while (dictionary.length <= codes[row]!) dictionary.push(null);
    dictionary[codes[row]!] = results[i]!;
  }
  return new Coded(codes, dictionary);
}

/** Gives identical tuples the same number, if many are repeated and that is cheap to find out. */
export function tryCodes(vectors: readonly Vector[]): Uint16Array | undefined {
  const { length } = vectors[0]!;
  const leaves = vectors.flatMap(varyingLeaves);
  if (leaves.length === 1 && leaves[0] instanceof Coded) return leaves[0].codes;
  if (length > 0xffff || !leaves.every((leaf) => leaf instanceof Numbers || leaf instanceof Coded))
    return undefined;
  const columns = leaves.map((leaf) =>
    leaf instanceof Numbers ? leaf.data : new Float64Array(leaf.codes),
  );
  const table = new NumberTable(0);
  if (table.ids(columns, true, new Int32Array(Math.min(length, 512))).length < table.size / 0.95)
    return undefined;
  for (const data of columns)
    for (let i = 0; i < length; i++) if (Object.is(data[i], -0)) return undefined;
  return new Uint16Array(table.ids(columns, true, new Int32Array(length)));
}

function varyingLeaves(vector: Vector): Vector[] {
  if (vector instanceof Struct) return [...vector.fields, vector.presence].flatMap(varyingLeaves);
  return vector instanceof Constant ? [] : [vector];
}

const isSeen = new Uint8Array(2 ** 16);

/** Returns the position at which each code first occurs. */
export function firstPositions(codes: Uint16Array): number[] {
  const firsts: number[] = [];
  for (let i = 0; i < codes.length; i++) {
    if (isSeen[codes[i]!] === 1) continue;
    isSeen[codes[i]!] = 1;
    firsts.push(i);
  }
  for (const row of firsts) isSeen[codes[row]!] = 0;
  return firsts;
}

async function callAt(
  { run: evaluate, registers, width }: Closure,
  inputs: readonly Vector[],
  positions: Int32Array,
  run: Execution,
): Promise<Value[]> {
  const { pausable, memory } = run;
  const row = new Array<Value>(width).fill(null);
  const out: Value[] = [];
  for (let i = 0; i < positions.length;) {
    for (let k = 0; k < inputs.length; k++) row[registers[k]!] = inputs[k]!.at(positions[i]!);
    try {
      out.push(evaluate(row, pausable));
    } catch (error) {
      run.interrupted(error);
    }
    const next = pausable.work(2) || pausable.mustPause ? await run.advance(i) : i + 1;
    if (
      next > i &&
      next < positions.length &&
      (memory.transient > resultBytesMax || !memory.fits(memory.transient, 0))
    )
      throw new Declined();
    i = next;
  }
  return out;
}

/** Returns the positions of the values that pass a test. */
export function positionsWhere(vector: Vector, test: (value: Value) => boolean): Int32Array {
  if (vector instanceof Constant) return sequence(test(vector.value) ? vector.length : 0);
  const out = new Int32Array(vector.length);
  let count = 0;
  if (vector instanceof Coded) {
    const { codes, dictionary } = vector;
    const passes = new Uint8Array(dictionary.length);
    for (let i = 0; i < passes.length; i++) passes[i] = +test(dictionary[i]!);
    for (let i = 0; i < codes.length; i++) {
      out[count] = i;
      count += passes[codes[i]!]!;
    }
  } else for (let i = 0; i < out.length; i++) if (test(vector.at(i))) out[count++] = i;
  return out.subarray(0, count);
}
