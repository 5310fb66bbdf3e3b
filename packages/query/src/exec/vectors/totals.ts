import type { Value } from '@themisdb/base';
import { Encoded, grown, nullNumber, Numbers, Struct, type Vector } from '@themisdb/columnar';
import { parseSqlAggregate } from '../../functions/sql-aggregates.ts';
import { signatureOf } from '../../expression/kernels/index.ts';
import { doublesOf } from '../../expression/kernels/kernel.ts';
import { unitsOf } from '../../expression/kernels/numbers.ts';

/** How an aggregate is computed from a running sum and a count for each group. */
export interface TotalRule {
  /** Doubles must be added in the order of their rows. Decimals are exact in any order. */
  readonly sums: 'nothing' | 'doubles' | 'decimals';
  readonly countsNulls: boolean;
  /** Whether the result is the sum itself, or else the count. */
  readonly isFinal: boolean;
}

export function totalRuleOf(name: string): TotalRule | undefined {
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

/** The part of one aggregate that is kept in typed arrays, until it is merged into the accumulators of the groups. */
export class Totals {
  readonly rule: TotalRule;
  #sums = new Float64Array();
  #counts = new Float64Array();
  #scale: number | undefined;
  /** No sum exceeds this, so all are exact while it is a safe integer. */
  #bound = 0;

  constructor(rule: TotalRule) {
    this.rule = rule;
  }

  get isEmpty(): boolean {
    return this.#counts.length === 0;
  }

  /** Adds each value to the group with its id. Returns false, and adds nothing, unless it can add all. */
  tryAdd(values: Vector, ids: Int32Array, groups: number): boolean {
    const { sums, countsNulls } = this.rule;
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

  /** Returns the argument for `Accumulator.merge`, unless the group has had no value. */
  partial(id: number): Value | undefined {
    const count = this.#counts[id];
    if (!count || this.rule.sums === 'nothing') return count || undefined;
    return [this.#scale ? [this.#sums[id]!, this.#scale] : this.#sums[id]!, count];
  }

  /** Returns the results of some groups, if the rule `isFinal` and nothing was merged. */
  results(start: number, end: number): Vector {
    if (this.rule.sums === 'nothing') return new Numbers(this.#counts.subarray(start, end));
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
    const { countsNulls } = this.rule;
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

/** Finds the rows that can change a minimum or a maximum. */
export class Extremes {
  readonly #sign: number;
  #best = new Float64Array();
  #like: Numbers | undefined;

  /** SQL passes its arguments in an array. */
  readonly #isUnwrapped: boolean;

  private constructor(sign: number, isUnwrapped: boolean) {
    this.#isUnwrapped = isUnwrapped;
    this.#sign = sign;
  }

  static of(name: string): Extremes | undefined {
    const sql = parseSqlAggregate(name);
    const word = /^(min|max)($|\((int|float|numeric|date|timestamp))/i.exec(
      sql === undefined || sql.order !== undefined ? name : signatureOf(sql.id),
    )?.[1];
    return word === undefined
      ? undefined
      : new Extremes(word.toLowerCase() === 'max' ? 1 : -1, sql !== undefined);
  }

  /** Returns undefined if every row has to be looked at. */
  candidates(inputs: Vector, ids: Int32Array, groups: number): Int32Array | undefined {
    const values =
      inputs instanceof Struct && inputs.fields.length === 1 && this.#isUnwrapped
        ? inputs.fields[0]
        : inputs;
    if (
      !(values instanceof Numbers) ||
      !(this.#like ??= values.with(new Float64Array())).isLike(values)
    )
      return undefined;
    const best = (this.#best = grown(this.#best, groups, -Infinity));
    const found: number[] = [];
    for (let i = 0; i < ids.length; i++) {
      const value = values.data[i]!;
      if (value === -Infinity || this.#sign * value <= best[ids[i]!]!) continue;
      best[ids[i]!] = this.#sign * value;
      found.push(i);
    }
    return Int32Array.from(found);
  }
}
