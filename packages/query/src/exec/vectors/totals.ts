import { Encoded, grown, nullNumber, Numbers, Struct, type Vector } from '@themisdb/columnar';
import { parseSqlAggregate } from '../../functions/sql-aggregates.ts';
import { signatureOf } from '../../expression/kernels/index.ts';
import { doublesOf } from '../../expression/kernels/kernel.ts';
import { unitsOf } from '../../expression/kernels/numbers.ts';
import type { Accumulator } from '../../functions/aggregates.ts';
import type { EvaluationContext } from '../../runtime/contract.ts';

/** The part of one aggregate that is kept in typed arrays, until it is merged into the accumulators of the groups. */
export interface Totals {
  readonly isEmpty: boolean;
  /** Whether `results` is available, as long as nothing was merged. */
  readonly isFinal: boolean;
  /** A sum of doubles cannot go on apart from its accumulator, because that would change the rounding. */
  readonly dependsOnOrder: boolean;
  /** Adds each value to the group with its id. Returns false, and adds nothing, unless it can add all. */
  tryAdd(values: Vector, ids: Int32Array, groups: number): boolean;
  mergeInto(accumulator: Accumulator, id: number, context: EvaluationContext): void;
  results(start: number, end: number): Vector;
}

/** Returns undefined for an aggregate that needs its accumulators. */
export function totalsOf(name: string): Totals | undefined {
  const rule = totalRuleOf(name);
  if (rule !== undefined) return new Sums(rule);
  const sql = parseSqlAggregate(name);
  const word = /^(min|max)($|\((int[248]|float8|numeric|date|timestamp|timestamptz)\))/i.exec(
    sql === undefined || sql.order !== undefined ? name : signatureOf(sql.id),
  )?.[1];
  return word === undefined
    ? undefined
    : new Extremes(
        word.toLowerCase() === 'max' ? 1 : -1,
        sql !== undefined && sql.isPlain !== true,
      );
}

/** How an aggregate is computed from a running sum and a count for each group. */
interface TotalRule {
  /** Doubles must be added in the order of their rows. Decimals are exact in any order. */
  readonly sums: 'nothing' | 'doubles' | 'decimals';
  readonly countsNulls: boolean;
  /** Whether the result is the sum itself, or else the count. */
  readonly isFinal: boolean;
}

function totalRuleOf(name: string): TotalRule | undefined {
  if (/^(COUNT|LENGTH)$/.test(name)) return { sums: 'nothing', countsNulls: true, isFinal: true };
  if (/^(SUM|AVG|AVERAGE)$/.test(name))
    return { sums: 'doubles', countsNulls: name === 'SUM', isFinal: false };
  const sql = parseSqlAggregate(name);
  const [, word, type] =
    (sql?.isPlain === true && /^(\w+)\((any|int|numeric|float8)/.exec(signatureOf(sql.id))) || [];
  if (word === undefined) return undefined;
  return {
    sums: word === 'count' ? 'nothing' : type === 'float8' ? 'doubles' : 'decimals',
    countsNulls: false,
    isFinal: word !== 'avg',
  };
}

class Sums implements Totals {
  readonly isFinal: boolean;
  readonly dependsOnOrder: boolean;
  readonly #rule: TotalRule;
  #sums = new Float64Array();
  #counts = new Float64Array();
  #scale: number | undefined;
  /** No sum exceeds this, so all are exact while it is a safe integer. */
  #bound = 0;

  constructor(rule: TotalRule) {
    this.#rule = rule;
    this.isFinal = rule.isFinal;
    this.dependsOnOrder = rule.sums === 'doubles';
  }

  get isEmpty(): boolean {
    return this.#counts.length === 0;
  }

  tryAdd(values: Vector, ids: Int32Array, groups: number): boolean {
    const { sums, countsNulls } = this.#rule;
    const units = sums === 'decimals' ? unitsOf(values) : undefined;
    const doubles = sums === 'doubles' ? doublesOf(values) : units;
    if (sums !== 'nothing') {
      const bound =
        doubles && this.#bound + magnitudeOf(doubles.data) * (ids.length / doubles.data.length);
      if (
        bound === undefined ||
        bound > Number.MAX_SAFE_INTEGER ||
        (!this.isEmpty && this.#scale !== units?.scale)
      )
        return false;
      [this.#bound, this.#scale] = [bound, units?.scale];
      this.#sums = grown(this.#sums, groups, sums === 'doubles' ? -0 : 0);
    }
    this.#counts = grown(this.#counts, groups);
    if (doubles === undefined) count(countsNulls ? undefined : values, ids, this.#counts);
    else this.#add(doubles.data, doubles.mask, ids);
    return true;
  }

  mergeInto(accumulator: Accumulator, id: number): void {
    const count = this.#counts[id];
    if (!count) return;
    const sum = this.#sums[id]!;
    accumulator.merge(
      this.#rule.sums === 'nothing' ? count : [this.#scale ? [sum, this.#scale] : sum, count],
    );
  }

  results(start: number, end: number): Vector {
    if (this.#rule.sums === 'nothing') return new Numbers(this.#counts.subarray(start, end));
    return new Numbers(
      this.#sums
        .subarray(start, end)
        .map((sum, i) => (this.#counts[start + i] === 0 ? nullNumber : sum)),
      'decimal',
      this.#scale,
    );
  }

  #add(data: Float64Array, mask: number, ids: Int32Array): void {
    const sums = this.#sums;
    const counts = this.#counts;
    const { countsNulls } = this.#rule;
    for (let i = 0; i < ids.length; i++) {
      const value = data[i & mask]!;
      const id = ids[i]!;
      if (value !== -Infinity) sums[id]! += value;
      else if (!countsNulls) continue;
      counts[id]!++;
    }
  }
}

function magnitudeOf(data: Float64Array): number {
  let sum = 0;
  for (let i = 0; i < data.length; i++) if (data[i] !== -Infinity) sum += Math.abs(data[i]!);
  return sum;
}

function count(values: Vector | undefined, ids: Int32Array, counts: Float64Array): void {
  if (values === undefined) for (let i = 0; i < ids.length; i++) counts[ids[i]!]!++;
  else if (values instanceof Numbers)
    for (let i = 0; i < ids.length; i++) counts[ids[i]!]! += +(values.data[i] !== -Infinity);
  else if (values instanceof Encoded)
    for (let i = 0; i < ids.length; i++) counts[ids[i]!]! += +(values.bounds[2 * i]! >= 0);
  else for (let i = 0; i < ids.length; i++) counts[ids[i]!]! += +(values.at(i) !== null);
}

/** A minimum or a maximum of values that are ordered like their doubles. */
class Extremes implements Totals {
  readonly isFinal = true;
  readonly dependsOnOrder = false;
  readonly #sign: number;
  /** SQL passes its arguments in an array. */
  readonly #isWrapped: boolean;
  #best: Numbers | undefined;

  constructor(sign: number, isWrapped: boolean) {
    this.#sign = sign;
    this.#isWrapped = isWrapped;
  }

  get isEmpty(): boolean {
    return this.#best === undefined;
  }

  tryAdd(inputs: Vector, ids: Int32Array, groups: number): boolean {
    const values = !this.#isWrapped
      ? inputs
      : inputs instanceof Struct && inputs.fields.length === 1 && inputs.fields[0];
    if (!(values instanceof Numbers) || this.#best?.isLike(values) === false) return false;
    const { data } = values;
    // The accumulator decides between 0 and −0.
    for (let i = 0; i < data.length; i++) if (Object.is(data[i], -0)) return false;
    const best = grown(this.#best?.data ?? new Float64Array(), groups, nullNumber);
    for (let i = 0; i < ids.length; i++) {
      const value = data[i]!;
      const old = best[ids[i]!]!;
      if (value !== -Infinity && (old === -Infinity || this.#sign * (value - old) > 0))
        best[ids[i]!] = value;
    }
    this.#best = values.with(best);
    return true;
  }

  mergeInto(accumulator: Accumulator, id: number, context: EvaluationContext): void {
    const value = id < this.#best!.length ? this.#best!.at(id) : null;
    if (value !== null) accumulator.add(this.#isWrapped ? [value] : value, context);
  }

  results(start: number, end: number): Vector {
    return this.#best!.slice(start, end);
  }
}
