import type { Value } from '@themisdb/base';
import { concat, vectorOf } from './concat.ts';
import { Coded, Constant, Encoded, Struct, type Vector } from './vectors.ts';

type Row = readonly Value[];

/** A column, or the vector and the positions from which it will be gathered. */
interface Source {
  vector: Vector;
  positions: Int32Array | undefined;
}

const noBases = [[]];

/** An immutable batch of rows: a vector for some registers, laid over rows that have the others. */
export class Columns {
  readonly length: number;
  /** Either one row for all, or one for each. */
  readonly bases: readonly Row[];
  /** The values of expressions over this batch, by a key of the caller's choice. */
  readonly computed: Map<unknown, Vector> = new Map();
  readonly #sources: ReadonlyMap<number, Source>;

  private constructor(length: number, bases: readonly Row[], sources: ReadonlyMap<number, Source>) {
    this.length = length;
    this.bases = bases;
    this.#sources = sources;
  }

  /** @param length May differ from the number of rows if there is only one. */
  static of(rows: readonly Row[], length: number = rows.length): Columns {
    return new Columns(length, rows, new Map());
  }

  /** Puts vectors into the registers from 0 on. */
  static ofVectors(vectors: readonly Vector[], length: number): Columns {
    return Columns.of(noBases, length).with([...vectors.keys()], vectors);
  }

  static concat(parts: readonly Columns[]): Columns {
    const first = parts[0]!;
    if (parts.length === 1) return first;
    const bases: Row[] = [];
    if (parts.every((part) => part.bases.length === 1 && part.bases[0] === first.bases[0]))
      bases.push(first.bases[0]!);
    else
      for (const part of parts) for (let i = 0; i < part.length; i++) bases.push(part.#baseAt(i));
    const registers = [...new Set(parts.flatMap((part) => [...part.#sources.keys()]))];
    return Columns.of(
      bases,
      parts.reduce((sum, { length }) => sum + length, 0),
    ).with(
      registers,
      registers.map((register) => concat(parts.map((part) => part.column(register)))),
    );
  }

  /** The estimated size of a decoded row's vector values. */
  get rowBytes(): number {
    let bytes = 0;
    for (const { vector } of this.#sources.values()) bytes += decodedBytes(vector);
    return bytes;
  }

  /** The registers that have vectors. Operators use negative ones for columns that they remove again. */
  get registers(): number[] {
    return [...this.#sources.keys()];
  }

  column(register: number): Vector {
    const source = this.#sources.get(register);
    if (source === undefined) return this.#fromBases(register);
    if (source.positions !== undefined)
      [source.vector, source.positions] = [source.vector.gather(source.positions), undefined];
    return source.vector;
  }

  /** Adds columns. With `positions`, these select the values of the vectors. */
  with(registers: readonly number[], vectors: readonly Vector[], positions?: Int32Array): Columns {
    const sources = new Map(this.#sources);
    registers.forEach((register, i) => sources.set(register, { vector: vectors[i]!, positions }));
    return new Columns(this.length, this.bases, sources);
  }

  /** Lays the vectors over other rows. */
  over(bases: readonly Row[]): Columns {
    return new Columns(this.length, bases, this.#sources);
  }

  without(registers: readonly number[]): Columns {
    const sources = new Map(this.#sources);
    for (const register of registers) sources.delete(register);
    return new Columns(this.length, this.bases, sources);
  }

  /** Returns the rows at some positions, which can repeat. */
  select(wanted: Int32Array): Columns {
    const sources = new Map<number, Source>();
    const composed = new Map<Int32Array | undefined, Int32Array>([[undefined, wanted]]);
    for (const [register, { vector, positions }] of this.#sources) {
      if (!composed.has(positions)) composed.set(positions, compose(positions!, wanted));
      sources.set(register, { vector, positions: composed.get(positions) });
    }
    const bases: Row[] = [];
    if (this.bases.length === 1) bases.push(this.bases[0]!);
    else for (let i = 0; i < wanted.length; i++) bases.push(this.bases[wanted[i]!]!);
    return new Columns(wanted.length, bases, sources);
  }

  slice(start: number, end: number): Columns {
    if (start === 0 && end >= this.length) return this;
    const stop = Math.min(end, this.length);
    const sources = new Map<number, Source>();
    for (const [register, { vector, positions }] of this.#sources)
      sources.set(register, {
        vector: positions ? vector : vector.slice(start, stop),
        positions: positions?.subarray(start, stop),
      });
    return new Columns(
      stop - start,
      this.bases.length === 1 ? this.bases : this.bases.slice(start, stop),
      sources,
    );
  }

  /** Lets go of the values that are not selected, and returns the memory of the vectors. */
  compact(): number {
    let bytes = 0;
    for (const [register, source] of this.#sources)
      bytes += (source.vector = compacted(this.column(register))).bytes;
    this.computed.clear();
    return bytes;
  }

  /** Returns new rows, which the caller owns. */
  rows(start = 0, end: number = this.length): Value[][] {
    const rows: Value[][] = [];
    for (let i = start; i < end; i++) rows.push(this.#baseAt(i).slice());
    for (const [register, { vector, positions }] of this.#sources)
      for (let i = start; i < end; i++)
        rows[i - start]![register] = vector.at(positions === undefined ? i : positions[i]!);
    return rows;
  }

  #baseAt(position: number): Row {
    return this.bases[this.bases.length === 1 ? 0 : position]!;
  }

  #fromBases(register: number): Vector {
    const { bases, computed } = this;
    if (bases.length === 1) return new Constant(bases[0]![register] ?? null, this.length);
    if (!computed.has(register))
      computed.set(register, vectorOf(bases.map((row) => row[register] ?? null)));
    return computed.get(register)!;
  }
}

function compose(first: Int32Array, second: Int32Array): Int32Array {
  const out = new Int32Array(second.length);
  for (let i = 0; i < out.length; i++) out[i] = first[second[i]!]!;
  return out;
}

/** Copies the values of a vector if it keeps much else alive. */
export function compacted(vector: Vector): Vector {
  if (vector instanceof Struct) return vector.map(compacted);
  if (vector instanceof Coded && vector.dictionary.length > 64 + vector.length)
    return concat([vector]);
  return vector instanceof Encoded && 2 * usedBytes(vector, 1) < vector.data.length
    ? concat([vector])
    : vector;
}

function usedBytes({ bounds }: Encoded, step: number): number {
  let bytes = 0;
  for (let i = 0; i < bounds.length; i += 2 * step) bytes += step * (bounds[i + 1]! - bounds[i]!);
  return bytes;
}

/** Estimates the memory that reading one value allocates. */
export function decodedBytes(vector: Vector): number {
  if (vector instanceof Struct)
    return vector.fields.reduce((sum, field) => sum + decodedBytes(field), 0);
  return vector instanceof Encoded
    ? 16 + usedBytes(vector, Math.ceil(vector.length / 256)) / Math.max(1, vector.length)
    : 8;
}
