import { withReturnedRows, type Catalog } from '@themisdb/catalog';
import type { Pipeline, PlanNode } from '../plan/node.ts';
import { Usage } from '../plan/usage.ts';

/** The attributes that the entity API reports to every writer. */
const identifying: readonly string[] = ['_key', '_id', '_urn', '_rev'];

/**
 * Marks the writes whose OLD or NEW the query reads beyond the key, so that they need the rights of RETURNING. It
 * precedes the optimizer, whose choices must not decide on a permission.
 */
export function markReturnedRows(root: Pipeline, catalog: Catalog): Pipeline {
  if (catalog.reader === undefined) return root;
  const isRead = (variable: string): boolean => {
    const { whole, paths } = Usage.of(variable, root);
    return whole || paths.some(([name]) => !identifying.includes(name!));
  };
  const mark = (node: PlanNode): PlanNode => {
    if (node.type === 'subquery') return { ...node, body: node.body.map(mark) };
    if (node.type !== 'modify' && node.type !== 'upsert') return node;
    // The OLD of an upsert comes from its search, which is an ordinary read.
    const returnsRows = isRead(node.new) || (node.type === 'modify' && isRead(node.old));
    const collection = returnsRows ? withReturnedRows(node.collection, catalog) : node.collection;
    return node.type === 'upsert'
      ? { ...node, collection, modify: node.modify.map(mark) }
      : { ...node, collection };
  };
  return root.map(mark);
}
