import {
  Constant,
  Encoded,
  grown,
  nullNumber,
  Numbers,
  Struct,
  type Vector,
} from '@themisdb/columnar';
import type { Value } from '@themisdb/base';
import {
  doublesOf,
  plainNumbers,
  decimalKernel,
  unitsOf,
  type Accumulator,
  type EvaluationContext,
  type SqlAggregate,
} from '@themisdb/expression';
import { builtIn, builtInOverloads, types } from '@themisdb/sql';

/** The part of one aggregate that is kept in typed arrays, until it is merged into the accumulators of the groups. */
export interface Totals {
  readonly isEmpty: boolean;
  /** A sum of doubles cannot go on apart from its accumulator, because that would change the rounding. */
  readonly dependsOnOrder: boolean;
  /** Adds each value to the group with its id. Returns false, and adds nothing, unless it can add all. */
  tryAdd(values: Vector, ids: Int32Array, groups: number): boolean;
  mergeInto(accumulator: Accumulator, id: number, context: EvaluationContext): void;
  /** Like `tryAdd`, for the states of accumulators. */
  tryMerge(states: Vector, ids: Int32Array, groups: number): boolean;
  /** Returns the results of some groups, if that needs no accumulators. */
  tryResults(ids: Int32Array): Vector | undefined;
  /** Likewise for their states. */
  tryPartials(ids: Int32Array): Vector | undefined;
}

const exactNumbers = ['int2', 'int4', 'int8', 'numeric'];
const sqlCount = builtIn('count(any?)');
const sqlSums = new Set(builtInOverloads('sum avg', ...exactNumbers, 'float8'));
const sqlSpreads = new Set(
  builtInOverloads('variance var_samp var_pop stddev stddev_samp stddev_pop', ...exactNumbers),
);
const sqlExtremes = new Set(
  builtInOverloads('min max', ...exactNumbers, 'float8', 'date', 'timestamp', 'timestamptz'),
);

/** Returns undefined for an aggregate that needs its accumulators. */
export function totalsOf(name: string, sql: SqlAggregate | undefined): Totals | undefined {
  if (sql !== undefined) return sqlTotalsOf(sql);
  if (name === 'MIN' || name === 'MAX') return new Extremes(name === 'MAX' ? 1 : -1, false);
  if (/^(COUNT|LENGTH)$/.test(name))
    return new Sums({ sums: 'nothing', countsNulls: true, isFinal: true });
  if (!/^(SUM|AVG|AVERAGE)$/.test(name)) return undefined;
  return new Sums({ sums: 'doubles', countsNulls: name === 'SUM', isFinal: name === 'SUM' });
}

function sqlTotalsOf({ routine, order, isPlain = false }: SqlAggregate): Totals | undefined {
  const { signature, resultType } = routine;
  if (order !== undefined) return undefined;
  if (sqlSpreads.has(signature)) return new Spreads();
  if (sqlExtremes.has(signature)) return new Extremes(signature.name === 'max' ? 1 : -1, !isPlain);
  if (!isPlain || (signature !== sqlCount && !sqlSums.has(signature))) return undefined;
  return new Sums({
    sums: signature === sqlCount ? 'nothing' : resultType === types.float8 ? 'doubles' : 'decimals',
    countsNulls: false,
    isFinal: signature.name !== 'avg',
  });
}

/** How an aggregate is computed from a running sum and a count for each group. */
interface TotalRule {
  /** Doubles must be added in the order of their rows. Decimals are exact in any order. */
  readonly sums: 'nothing' | 'doubles' | 'decimals';
  readonly countsNulls: boolean;
  /** Whether the result is the sum itself, or else the count. */
  readonly isFinal: boolean;
}

class Sums implements Totals {
  readonly dependsOnOrder: boolean;
  readonly #rule: TotalRule;
  #sums = new Float64Array();
  #counts = new Float64Array();
  #scale: number | undefined;
  /** No sum exceeds this, so all are exact while it is a safe integer. */
  #bound = 0;

  constructor(rule: TotalRule) {
    this.#rule = rule;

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
      this.#sums = grown(this.#sums, groups, sums === 'doubles' && !countsNulls ? -0 : 0);
    }
    this.#counts = grown(this.#counts, groups);
    if (doubles === undefined) count(countsNulls ? undefined : values, ids, this.#counts);
    else this.#add(doubles.data, doubles.mask, ids);
    return true;
  }

  mergeInto(accumulator: Accumulator, id: number): void {
    const count = this.countOf(id);
    if (count > 0)
      accumulator.merge(this.#rule.sums === 'nothing' ? count : [this.sumOf(id), count]);
  }

  countOf(id: number): number {
    return this.#counts[id] ?? 0;
  }

  sumOf(id: number): Value {
    return this.#scale ? [this.#sums[id]!, this.#scale] : this.#sums[id]!;
  }

  tryMerge(states: Vector, ids: Int32Array, groups: number): boolean {
    const [sums, counted] =
      this.#rule.sums === 'nothing'
        ? [states, states]
        : states instanceof Struct
          ? states.fields
          : [];
    const counts = counted && doublesOf(counted);
    // Each state has counted as one value.
    if (counts === undefined || !this.tryAdd(sums!, ids, groups)) return false;
    for (let i = 0; i < ids.length; i++)
      this.#counts[ids[i]!]! += counts.data[i & counts.mask]! - 1;
    return true;
  }

  tryResults(ids: Int32Array): Vector | undefined {
    if (!this.#rule.isFinal) return undefined;
    return this.#rule.sums === 'nothing'
      ? new Numbers(this.#counts).gather(ids)
      : this.#sumsOf(ids);
  }

  tryPartials(ids: Int32Array): Vector | undefined {
    const counts = new Numbers(this.#counts).gather(ids);
    if (this.#rule.sums === 'nothing') return counts;
    return counts.data.includes(0)
      ? undefined
      : new Struct([this.#sumsOf(ids), counts], new Constant(true, ids.length));
  }

  #sumsOf(ids: Int32Array): Vector {
    const out = new Float64Array(ids.length);
    for (let i = 0; i < out.length; i++)
      out[i] = this.#counts[ids[i]!] === 0 ? nullNumber : this.#sums[ids[i]!]!;
    return new Numbers(out, 'decimal', this.#scale);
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

const exactSum: TotalRule = { sums: 'decimals', countsNulls: false, isFinal: false };

/** The sums of decimals and of their squares, from which variances are computed. */
class Spreads implements Totals {
  readonly dependsOnOrder = false;
  readonly #values = new Sums(exactSum);
  readonly #squares = new Sums(exactSum);

  get isEmpty(): boolean {
    return this.#values.isEmpty;
  }

  tryAdd(inputs: Vector, ids: Int32Array, groups: number): boolean {
    const values = inputs instanceof Struct ? inputs.fields[0] : undefined;
    const squares = values && decimalKernel('*')([values, values]);
    // If the squares fit, the values do too.
    return (
      squares !== undefined &&
      this.#squares.tryAdd(squares, ids, groups) &&
      this.#values.tryAdd(values!, ids, groups)
    );
  }

  mergeInto(accumulator: Accumulator, id: number): void {
    const count = this.#values.countOf(id);
    if (count > 0) accumulator.merge([[this.#values.sumOf(id), this.#squares.sumOf(id)], count]);
  }

  tryMerge(): boolean {
    return false;
  }

  tryResults(): undefined {}

  tryPartials(): undefined {}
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
    const given = !this.#isWrapped
      ? inputs
      : inputs instanceof Struct && inputs.fields.length === 1 && inputs.fields[0];
    const like = this.#best ?? (given instanceof Numbers ? given : plainNumbers);
    const doubles = given ? doublesOf(given, like) : undefined;
    if (doubles === undefined) return false;
    const { data, mask } = doubles;
    // The accumulator decides between 0 and −0.
    for (let i = 0; i < data.length; i++) if (Object.is(data[i], -0)) return false;
    const best = grown(this.#best?.data ?? new Float64Array(), groups, nullNumber);
    for (let i = 0; i < ids.length; i++) {
      const value = data[i & mask]!;
      const old = best[ids[i]!]!;
      if (value !== -Infinity && (old === -Infinity || this.#sign * (value - old) > 0))
        best[ids[i]!] = value;
    }
    this.#best = like.with(best);
    return true;
  }

  mergeInto(accumulator: Accumulator, id: number, context: EvaluationContext): void {
    const value = id < this.#best!.length ? this.#best!.at(id) : null;
    if (value !== null) accumulator.add(this.#isWrapped ? [value] : value, context);
  }

  tryMerge(states: Vector, ids: Int32Array, groups: number): boolean {
    const isPair = this.#isWrapped && states instanceof Struct;
    return this.tryAdd(
      isPair ? new Struct([states.fields[0]!], states.presence) : states,
      ids,
      groups,
    );
  }

  tryResults(ids: Int32Array): Vector {
    return this.#best!.gather(ids);
  }

  /** In SQL, a state also has a count, which the result does not depend on. */
  tryPartials(ids: Int32Array): Vector {
    const [best, one] = [this.tryResults(ids), new Constant(1, ids.length)];
    return this.#isWrapped ? new Struct([best, one], one) : best;
  }
}
