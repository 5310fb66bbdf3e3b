import { compareValues, equalValues, type Value } from '@themisdb/base';

const commonValuesMax = 100;
const bucketsMax = 100;
/** A value that occurs less often in a partial sample may do so by chance. */
const commonCountMin = 3;

/** The statistics of one attribute or expression: its most common values, and an equi-depth histogram of the others. */
export class Distribution {
  /** The number of distinct values, other than null. */
  readonly distinct: number;
  /** In ascending order. `#commonBefore[i]` is the share of the rows with an earlier common value. */
  readonly #common: readonly Value[];
  readonly #commonBefore: number[] = [0];
  /** The middle value of each bucket. */
  readonly #histogram: readonly Value[];
  /** The share of all other values, and that of one of them. */
  readonly #otherShare: number;
  readonly #rareShare: number;

  /** @param sample A uniform sample of the values of `rows` rows. */
  constructor(sample: readonly Value[], rows: number) {
    const groups: Value[][] = [];
    for (const value of sample.toSorted(compareValues))
      if (groups.length > 0 && equalValues(groups.at(-1)![0]!, value)) groups.at(-1)!.push(value);
      else groups.push([value]);
    const n = sample.length;
    const present = groups.filter(([value]) => value !== null);
    this.distinct = distinctOf(present, n / rows);
    const common = new Set(
      groups
        .filter(({ length }) => length >= (n >= rows ? 1 : commonCountMin))
        .sort((a, b) => b.length - a.length)
        .slice(0, commonValuesMax),
    );
    const listed = groups.filter((group) => common.has(group));
    this.#common = listed.map(([value]) => value!);
    for (const { length } of listed)
      this.#commonBefore.push(this.#commonBefore.at(-1)! + length / n);
    const rare = groups.filter((group) => !common.has(group));
    const others = rare.flat();
    const length = Math.min(others.length, bucketsMax);
    this.#histogram = Array.from(
      { length },
      (_, i) => others[Math.floor(((i + 0.5) * others.length) / length)]!,
    );
    this.#otherShare = others.length / n;
    this.#rareShare =
      rare.length === 0 ? unseenShare(n, rows) : this.#otherShare / distinctOf(rare, n / rows);
  }

  /** The share of the rows that have this value. */
  equalTo(value: Value): number {
    const at = countBelow(this.#common, value, false);
    const isCommon = at < this.#common.length && equalValues(this.#common[at]!, value);
    return isCommon ? this.#commonBefore[at + 1]! - this.#commonBefore[at]! : this.#rareShare;
  }

  /** The share of the rows that have a smaller value, or else an equal one if `inclusive` is set. */
  below(value: Value, inclusive: boolean): number {
    const buckets =
      countBelow(this.#histogram, value, inclusive) / Math.max(1, this.#histogram.length);
    return (
      this.#commonBefore[countBelow(this.#common, value, inclusive)]! + buckets * this.#otherShare
    );
  }
}

/**
 * The share of the rows with a property that no sampled row has. It can be anything from one row to the sample's
 * resolution, and the geometric mean of the two is wrong by the smallest factor.
 */
export function unseenShare(sampled: number, rows: number): number {
  return Math.sqrt(0.5 / sampled / Math.max(sampled, rows));
}

/** The estimator Duj1 of Haas and Stokes, "Estimating the Number of Classes in a Finite Population" (1998). */
function distinctOf(groups: readonly (readonly Value[])[], sampledShare: number): number {
  const n = groups.reduce((sum, { length }) => sum + length, 0);
  const singles = groups.filter(({ length }) => length === 1).length;
  return n === 0 ? 1 : (n * groups.length) / (n - singles + singles * Math.min(1, sampledShare));
}

function countBelow(sorted: readonly Value[], value: Value, inclusive: boolean): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    const order = compareValues(sorted[middle]!, value);
    if (order < 0 || (order === 0 && inclusive)) low = middle + 1;
    else high = middle;
  }
  return low;
}
