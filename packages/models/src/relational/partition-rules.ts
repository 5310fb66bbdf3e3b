import type { ValueObject } from '@themisdb/base';
import {
  type Catalog,
  type CollectionInfo,
  partitionLeaves,
  mustHoldEntities,
  sqlNameOf,
} from '@themisdb/catalog';
import type { Rule } from '@themisdb/storage';
import type { EvaluateRow, CompileRowExpression } from '../contract/row-expressions.ts';
import { sqlViolation } from './sql-rules.ts';

/** The rule of a partitioned table, which passes new rows on and stores none. */
export function routingRule(
  table: CollectionInfo,
  catalog: Catalog,
  compile: CompileRowExpression,
): Rule {
  const leaves = partitionLeaves(table, catalog);
  const tests: EvaluateRow[] = [];
  const accepts = (row: ValueObject, { sql, columns }: CollectionInfo, i: number): boolean => {
    tests[i] ??= compile(sql!.checks!.find(({ isBound }) => isBound)!.expression, columns!);
    return tests[i](row, { units: 0, bytes: 0 }) === true;
  };
  let last = 0;
  return {
    kind: 'routing',
    route(row) {
      // Consecutive rows often share their partition.
      if (last < leaves.length && accepts(row, leaves[last]!, last)) return leaves[last]!;
      const found = leaves.findIndex((leaf, i) => accepts(row, leaf, i));
      if (found < 0) throw noPartitionFor(table);
      last = found;
      return leaves[found]!;
    },
    afterWrite: () => Promise.resolve().then(() => void mustHoldEntities(table)),
  };
}

export function noPartitionFor(table: CollectionInfo): Error {
  return sqlViolation(
    'SCHEMA_VIOLATION',
    table,
    `no partition of relation "${sqlNameOf(table)}" found for row`,
    { sqlstate: '23514', hint: 'Create a partition for its key, or a DEFAULT partition.' },
  );
}
