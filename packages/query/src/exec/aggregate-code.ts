import { assert } from '@themisdb/base';
import { decimalAggregates } from '../functions/decimal.ts';
import { aggregateTable, type AggregateFunction } from '../functions/index.ts';

/** Looks up an aggregate function that the binder has already validated. */
export function mustAggregate(name: string): AggregateFunction {
  const found = aggregateTable.get(name) ?? decimalAggregates.get(name);
  assert(found !== undefined, () => `the binder lets only known aggregates pass, not ${name}`);
  return found;
}

/** Whether an accumulator's memory grows with the number of values. */
export function growsWithValues(name: string): boolean {
  return /^(PUSH|UNIQUE|SORTED_UNIQUE|COUNT_DISTINCT|COUNT_UNIQUE|MIN|MAX)$/.test(name);
}
