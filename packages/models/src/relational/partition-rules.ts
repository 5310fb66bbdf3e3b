import type { ValueObject } from '@themisdb/base';
import {
  type Catalog,
  type CollectionInfo,
  partitionLeaves,
  mustHoldEntities,
  sqlNameOf,
} from '@themisdb/catalog';
import type { CollectionRules } from '@themisdb/storage';
import type { CompileRowExpression } from '../contract/row-expressions.ts';
import { columnRules } from './column-rules.ts';
import { sqlViolation } from './sql-rules.ts';

/** The rules of a partitioned table, which passes new rows on and stores none. */
export function partitionRules(
  table: CollectionInfo,
  catalog: Catalog,
  compile: CompileRowExpression,
): CollectionRules {
  const defaults = columnRules(table, table.columns!, compile, false);
  const leaves = partitionLeaves(table, catalog);
  const tests: ReturnType<CompileRowExpression>[] = [];
  const accepts = (row: ValueObject, { sql, columns }: CollectionInfo, i: number): boolean => {
    tests[i] ??= compile(sql!.checks!.find(({ isBound }) => isBound)!.expression, columns!);
    return tests[i](row, { units: 0, bytes: 0 }) === true;
  };
  return {
    route(document, origin) {
      const row = defaults.prepare!(document, { operation: 'insert', origin });
      const partition = leaves.find((leaf, i) => accepts(row, leaf, i));
      if (partition === undefined) throw noPartitionFor(table);
      // The partition refuses a value for a generated column, which `row` has lost.
      return [partition, { ...row, ...document }];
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
