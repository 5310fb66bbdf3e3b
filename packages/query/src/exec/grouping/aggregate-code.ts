import { assert } from '@themisdb/base';
import {
  signatureOf,
  decimalAggregates,
  parseSqlAggregate,
  sqlAggregate,
  aggregateTable,
  type AggregateFunction,
} from '@themisdb/expression';
import { routineName } from '@themisdb/planner';
import type { Calculation } from '../vectors/calculation.ts';

export interface AggregateCode {
  readonly register: number;
  readonly input: Calculation;
  readonly aggregate: AggregateFunction;
  /** Whether the accumulator's memory must be tracked. */
  readonly grows: boolean;
  /** Whether the result is an array of the values. */
  readonly collects: boolean;
  readonly countsDistinct: boolean;
  /** For a `SortingAccumulator`: whether each of its sort keys is descending. */
  readonly sortsBy: readonly boolean[] | undefined;
  /** Whether the accumulator never compares or keeps its inputs. */
  readonly isPlain: boolean;
  /** Whether a repeated input changes nothing. */
  readonly ignoresRepeats: boolean;
}

/** Whether an aggregate keeps its inputs although its result need not contain them. */
export function keepsInputs({ countsDistinct, sortsBy }: AggregateCode): boolean {
  return countsDistinct || sortsBy !== undefined;
}

/** Looks up an aggregate function that the binder has already validated. */
export function mustAggregate(name: string): AggregateFunction {
  const found = aggregateTable.get(name) ?? decimalAggregates.get(name) ?? sqlAggregate(name);
  assert(found !== undefined, () => `the binder lets only known aggregates pass, not ${name}`);
  return found;
}

/** Describes how an accumulator's memory grows with its values. See `AggregateCode`. */
export function growthOf(name: string): Omit<AggregateCode, 'register' | 'input' | 'aggregate'> {
  const sql = parseSqlAggregate(name);
  const isPlain = sql?.isPlain === true;
  const collects =
    sql === undefined
      ? /^(PUSH|UNIQUE|SORTED_UNIQUE)$/.test(name)
      : sql.order === undefined && routineName(sql.id).endsWith('_agg');
  const countsDistinct = /^COUNT_(DISTINCT|UNIQUE)$/.test(name);
  return {
    grows:
      collects || countsDistinct || /^(MIN|MAX)$/.test(name) || (sql !== undefined && !isPlain),
    isPlain,
    collects,
    countsDistinct,
    sortsBy: sql?.order?.descending,
    ignoresRepeats:
      sql !== undefined &&
      (sql.order?.isDistinct ?? /^(bool_|every|(min|max)\(text)/.test(signatureOf(sql.id))),
  };
}

/** Whether an aggregate has a small state, and the same result however its rows are divided and merged. */
export function isAssociative(name: string): boolean {
  const sql = parseSqlAggregate(name);
  return sql === undefined
    ? /^(COUNT|LENGTH)$/.test(name)
    : /^(count\(|bool_|(sum|avg)\((int\d|numeric)|(min|max)\((int|float|numeric|date|time))/.test(
        signatureOf(sql.id),
      );
}
