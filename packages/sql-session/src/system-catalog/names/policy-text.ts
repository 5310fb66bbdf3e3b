import type { PolicyQuery } from '@themisdb/database';
import { sqlNameOf, type CollectionInfo } from '@themisdb/catalog';
import {
  bindStatement,
  keyColumnName,
  sqlTree,
  type BindOptions,
  type BoundStatement,
  type SqlSchema,
} from '@themisdb/planner';
import { quoteIdentifier, types, type pg } from '@themisdb/sql';

/** The condition of a policy follows this text in the query that evaluates it. */
export function policyPrefix(table: CollectionInfo, name: string = sqlNameOf(table)): string {
  return `SELECT ${keyColumnName(table)} FROM ${quoteIdentifier(name)} WHERE `;
}

/** Binds the query for the keys of the rows that satisfy a condition. With `options.values`, it tests the rows in the first. */
export function bindPolicy(
  table: CollectionInfo,
  tree: pg.Node,
  schema: SqlSchema,
  options: BindOptions & Pick<PolicyQuery, 'paths' | 'asFilter'> = {},
): BoundStatement {
  const [range] = sqlTree.nodesAs(sqlTree.nodeAs(tree, 'SelectStmt')!.fromClause, 'RangeVar');
  const isGiven = options.values?.length === 1;
  return bindStatement(tree, schema, isGiven ? [types.jsonb] : [], {
    ...options,
    subject: { range: range!, table, isGiven, paths: options.paths, asFilter: options.asFilter },
  });
}
