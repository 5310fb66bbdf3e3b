import {
  compareValues,
  isArray,
  isNumber,
  type Value,
  immediately,
  type Reads,
} from '@themisdb/base';
import type { Comparison, FilterTest } from '../../contract/search-index.ts';
import { valuesAt, type Column, type ValueTest } from './column.ts';

const testedRowsMax = 128;
/** A call of a filter counts as at least this many rows, because it has a time limit of its own. */
const callRows = 16;
const knownResultsMax = 4096;

/** A condition that one search tests on columns, one page at a time. */
export interface ColumnTest {
  /** Returns the slots whose values may pass. An unknown value passes. */
  select(columns: readonly Column[], slots: Int32Array): Reads<Int32Array>;
}

export class ComparisonTest implements ColumnTest {
  readonly #accepts: ValueTest;

  constructor(comparison: Comparison) {
    this.#accepts = testOf(comparison);
  }

  select(columns: readonly Column[], slots: Int32Array): Reads<Int32Array> {
    const accepts = this.#accepts;
    const column = columns[0]!;
    const { dictionary } = column;
    const passes = (value: Value | undefined): boolean => value === undefined || accepts(value);
    if (dictionary.length > slots.length)
      return immediately(slots.filter((slot) => passes(column.valueAt(slot))));
    const fails = new Uint8Array(dictionary.length);
    for (let code = 1; code < fails.length; code++)
      if (!accepts(dictionary[code]!)) fails[code] = 1;
    return immediately(column.select(slots, fails, accepts));
  }
}

/** A filter on one attribute is tested once for each distinct value, unless there are fewer slots than values. */
export class ExpressionTest implements ColumnTest {
  readonly #compile: () => FilterTest;
  #test: FilterTest | undefined;
  /** The results for the scalars of earlier pages, if the filter has one attribute. */
  readonly #known = new Map<Value | undefined, boolean>();
  #rowsSincePause = 0;

  constructor(compile: () => FilterTest) {
    this.#compile = compile;
  }

  *select(columns: readonly Column[], slots: Int32Array): Reads<Int32Array> {
    const first = columns[0]!;
    const { dictionary } = first;
    // While a column is being loaded, its slots can get new entries during the test.
    if (
      columns.length === 1 &&
      first.isLoaded &&
      first.isCoded &&
      dictionary.length <= slots.length
    ) {
      const rowOf = (code: number): Value[] | undefined =>
        code === 0 ? undefined : [dictionary[code]!];
      return first.select(slots, yield* this.#failures(dictionary.length, rowOf));
    }
    const fails = yield* this.#failures(slots.length, (i) => valuesAt(columns, slots[i]!));
    return slots.filter((_, i) => fails[i] === 0);
  }

  /** Marks the rows that fail with 1. */
  *#failures(count: number, rowAt: (position: number) => Value[] | undefined): Reads<Uint8Array> {
    const fails = new Uint8Array(count);
    for (let next = 0; next < count;) {
      const positions: number[] = [];
      const rows: Value[][] = [];
      for (; next < count && rows.length < testedRowsMax; next++) {
        const row = rowAt(next);
        const passes = row === undefined || this.#known.get(row[0]);
        if (passes === false) fails[next] = 1;
        if (passes !== undefined) continue;
        positions.push(next);
        rows.push(row!);
      }
      if (rows.length === 0) break;
      this.#test ??= this.#compile();
      this.#test(rows).forEach((passes, i) => {
        fails[positions[i]!] = Number(!passes);
        this.#remember(rows[i]!, passes);
      });
      this.#rowsSincePause += Math.max(callRows, rows.length);
      if (this.#rowsSincePause < testedRowsMax) continue;
      this.#rowsSincePause = 0;
      yield;
    }
    return fails;
  }

  #remember(row: readonly Value[], passes: boolean): void {
    const isScalar = typeof row[0] !== 'object' || row[0] === null;
    if (row.length === 1 && isScalar && this.#known.size < knownResultsMax)
      this.#known.set(row[0], passes);
  }
}

const listMax = 10_000;

/** Returns a test that every value passes that may satisfy the comparison. */
function testOf([, operator, wanted, ofElements]: Comparison): ValueTest {
  if (operator === 'IN') {
    if (!isArray(wanted) || wanted.length > listMax) return () => true;
    const rounded = (value: Value): Value => (isNumber(value) ? Number(value) : value);
    const members = new Set(wanted.map(rounded));
    return (value) => members.has(rounded(value)) || (typeof value === 'object' && value !== null);
  }
  const below = operator.startsWith('<');
  const above = operator.startsWith('>');
  const equal = operator.endsWith('=');
  return (value) => {
    if (typeof value === 'number' && typeof wanted === 'number')
      return value < wanted ? below : value > wanted ? above : equal;
    if (ofElements && isArray(value)) return true;
    const order = compareValues(value, wanted);
    return order < 0 ? below : order > 0 ? above : equal;
  };
}
