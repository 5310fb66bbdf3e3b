import { assert } from '@themisdb/base';
import type { PolicyQuery } from '@themisdb/database';
import { type CollectionInfo, encryptionOf, hasServerKeys, sqlNameOf } from '@themisdb/catalog';
import {
  type BindOptions,
  bindStatement,
  type BoundStatement,
  eachNode,
  keyColumnName,
  type SqlSchema,
  sqlTree,
  Usage,
} from '@themisdb/planner';
import { type pg, quoteIdentifier, types, unsupported } from '@themisdb/sql';

type PolicyOptions = BindOptions & Pick<PolicyQuery, 'paths' | 'asFilter'>;

/** The condition of a policy follows this text in the query that evaluates it. */
export function policyPrefix(table: CollectionInfo, name: string = sqlNameOf(table)): string {
  return `SELECT ${keyColumnName(table)} FROM ${quoteIdentifier(name)} WHERE `;
}

/** Binds the query for the keys of the rows that satisfy a condition. With `options.values`, it tests the rows in the first. */
export function bindPolicy(
  table: CollectionInfo,
  tree: pg.Node,
  schema: SqlSchema,
  options: PolicyOptions = {},
): BoundStatement {
  if (table.encryption !== undefined) mustNotReadEncrypted(table, tree, schema);
  return bindCondition(table, tree, schema, options);
}

/** A policy gets the rows of its table as they are stored, and must not decide by their ciphertext. */
function mustNotReadEncrypted(table: CollectionInfo, tree: pg.Node, schema: SqlSchema): void {
  const { root } = bindCondition(table, tree, schema, { values: [[]] }).plan;
  const loop = eachNode(root).find(
    (node) => node.type === 'enumerate' && Usage.of('@1', [node]).whole,
  );
  assert(loop?.type === 'enumerate', 'a policy loops over the given rows');
  const { whole, paths } = Usage.of(loop.variable, root);
  const [name] = paths.find(([first]) => encryptionOf(table, first!) !== undefined) ?? [];
  if (name === undefined && (!whole || !hasServerKeys(table))) return;
  throw unsupported(
    `${name === undefined ? 'the whole row' : `the encrypted attribute ${name}`} in a policy of "${sqlNameOf(table)}"`,
    'Let the policy name attributes that are not encrypted.',
  );
}

function bindCondition(
  table: CollectionInfo,
  tree: pg.Node,
  schema: SqlSchema,
  options: PolicyOptions,
): BoundStatement {
  const [range] = sqlTree.nodesAs(sqlTree.nodeAs(tree, 'SelectStmt')!.fromClause, 'RangeVar');
  const isGiven = options.values?.length === 1;
  return bindStatement(tree, schema, isGiven ? [types.jsonb] : [], {
    ...options,
    subject: { range: range!, table, isGiven, paths: options.paths, asFilter: options.asFilter },
  });
}
