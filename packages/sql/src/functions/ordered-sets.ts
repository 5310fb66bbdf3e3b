/**
 * The ordered-set aggregates. `f(fraction) WITHIN GROUP (ORDER BY x)` is the call `f(fraction, x)`, whose rows must arrive
 * in that order. They keep only the values that can become the result.
 */
import { assert, isArray, type Value } from '@themisdb/base';
import { keptBytes } from '../budget.ts';
import type { Accumulator } from '../contract.ts';
import { sqlError } from '../errors.ts';
import type { Library } from '../routines/definition.ts';
import { toFloat } from '../types/floats.ts';
import { fixedBytes } from './accumulators.ts';
import { comparatorOf } from './comparison.ts';

abstract class OrderedSet implements Accumulator {
  abstract readonly bytes: number;

  abstract add(args: readonly Value[]): void;
  abstract result(): Value;

  partial(): never {
    assert(false, 'the rows of an ordered-set aggregate are sorted in one place');
  }

  merge(): never {
    this.partial();
  }
}

/** Returns the position of a percentile among `count` values. A fractional position is interpolated. */
type Locate = (fraction: number, count: number) => number;

class Percentile extends OrderedSet {
  bytes = fixedBytes;
  readonly #locate: Locate;
  /** The values at the positions that the result needs. */
  readonly #kept = new Map<number, Value>();
  #fractions: Value = null;
  #count = 0;
  #position = 0;

  constructor(locate: Locate) {
    super();
    this.#locate = locate;
  }

  expect(count: number): void {
    this.#count = count;
  }

  add(args: readonly Value[]): void {
    const value = args[1];
    if (value === null) return;
    if (this.#position === 0) {
      this.#fractions = args[0]!;
      this.bytes += keptBytes(this.#fractions);
      this.#forEach((position) => {
        this.#kept.set(Math.floor(position), null).set(Math.ceil(position), null);
        return null;
      });
    }
    if (this.#kept.has(this.#position)) {
      this.#kept.set(this.#position, value!);
      this.bytes += keptBytes(value!);
    }
    this.#position++;
  }

  result(): Value {
    assert(this.#position === this.#count, 'a percentile receives the rows that it expects');
    return this.#forEach((position) => {
      if (position % 1 === 0) return this.#kept.get(position)!;
      const low = Number(this.#kept.get(Math.floor(position)));
      const high = Number(this.#kept.get(Math.ceil(position)));
      return toFloat(low === high ? low : low + (position % 1) * (high - low));
    });
  }

  #forEach(compute: (position: number) => Value): Value {
    const at = (given: Value): Value => {
      if (given === null) return null;
      const fraction = Number(given);
      if (fraction >= 0 && fraction <= 1) return compute(this.#locate(fraction, this.#count));
      throw sqlError('22003', `percentile value ${fraction} is not between 0 and 1`);
    };
    return isArray(this.#fractions) ? this.#fractions.map(at) : at(this.#fractions);
  }
}

class Mode extends OrderedSet {
  readonly #compare: (a: Value, b: Value) => number;
  #best: Value = null;
  #bestLength = 0;
  #current: Value = null;
  #length = 0;

  constructor(compare: (a: Value, b: Value) => number) {
    super();
    this.#compare = compare;
  }

  get bytes(): number {
    return fixedBytes + keptBytes(this.#best) + keptBytes(this.#current);
  }

  add([value]: readonly Value[]): void {
    if (value === null) return;
    if (this.#length === 0 || this.#compare(value!, this.#current) !== 0)
      [this.#current, this.#length] = [value!, 0];
    if (++this.#length > this.#bestLength)
      [this.#best, this.#bestLength] = [this.#current, this.#length];
  }

  result(): Value {
    return this.#best;
  }
}

export function defineOrderedSets(library: Library): void {
  const discrete = (): Accumulator =>
    new Percentile((fraction, count) => Math.max(0, Math.ceil(fraction * count) - 1));
  const continuous = (): Accumulator => new Percentile((fraction, count) => fraction * (count - 1));
  library.aggregate('percentile_disc(float8, anyelement) → anyelement', discrete);
  library.aggregate('percentile_disc(float8[], anyelement) → anyarray', discrete);
  library.aggregate('percentile_cont(float8, float8) → float8', continuous);
  library.aggregate('percentile_cont(float8[], float8) → float8[]', continuous);
  library.aggregate(
    'mode(anyelement) → anyelement',
    ({ result }) => new Mode(comparatorOf(result)),
  );
}
