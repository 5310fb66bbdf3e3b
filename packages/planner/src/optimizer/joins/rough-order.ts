// A vector index finds some rows only after it has returned farther ones, so its order is rough. Dropping those rows could
// leave a LIMIT unfilled. Instead, the query takes as many rows as it needs, after all its filters, and then sorts them.
// If that number is not known in advance, the search has to be exhaustive.

import { vectorIndex } from '@themisdb/models';
import { reference } from '../../plan/build.ts';
import { sortedValueOf, sqlDistanceOf } from '../../plan/nearness.ts';
import type { Pipeline, PlanNode, ScanNode, SearchAccess, SortNode } from '../../plan/node.ts';
import { isStreaming } from '../../plan/relational.ts';
import { Usage } from '../../plan/usage.ts';
import type { PlanningContext, WantedOrder } from '../paths/access-path.ts';
import { limitAfter, rowsWanted } from '../rules/sort-limit.ts';
import { isRowByRow } from './join-graph.ts';

/** A point in the nodes after a sort, from which on only the first rows are needed. */
interface Cut {
  readonly at: number;
  /** Passes on those rows, and then ends. */
  readonly node: PlanNode;
}

/** Returns undefined if the number of rows that the nodes need is not known in advance. */
export function cutIn(after: Pipeline): Cut | undefined {
  const at = limitAfter(after) ? 0 : after.findIndex((node) => !isRowByRow(node));
  const next = after[at];
  if (next === undefined) return undefined;
  if (next.type === 'analytic' && next.limit !== undefined)
    return { at, node: { ...next, functions: [] } };
  // A row's number or rank does not depend on later rows.
  const limit = limitAfter(
    after.slice(at).filter((node) => node.type !== 'analytic' || !isStreaming(node)),
  );
  return limit && { at, node: { ...limit, offset: undefined, count: rowsWanted(limit) } };
}

/**
 * Returns undefined unless a join has all of its order from a vector index, and that order is rough. With further keys,
 * the incremental sort mends it.
 *
 * @param rest The nodes after the join, from the sort on.
 */
export function mendRoughOrder(
  { nodes, sorted }: { readonly nodes: Pipeline; readonly sorted: number },
  [sort, ...after]: Pipeline,
  order: WantedOrder | undefined,
  context: PlanningContext,
): { readonly join: Pipeline; readonly rest: Pipeline } | undefined {
  const scan = nodes.find(isVectorSearch);
  if (scan === undefined || sort?.type !== 'sort' || sorted !== order?.keys.length)
    return undefined;
  const cut = cutIn(after);
  if (cut === undefined) return undefined;
  const restWith = (keys: SortNode['keys']): Pipeline =>
    after.toSpliced(cut.at, 0, { ...cut.node, id: context.id() }, { ...sort, keys });

  // The score saves decoding the vector. But a distance that the query computes anyway may be rounded differently.
  const { expression } = order.keys[0]!;
  const usage = Usage.of(scan.variable, [...nodes.slice(nodes.indexOf(scan) + 1), ...after]);
  const [attribute] = scan.access.index.paths[0]!.steps;
  const isVectorUsed = usage.whole || usage.paths.some(([name]) => name === attribute);
  if (
    isVectorUsed ||
    sqlDistanceOf(sortedValueOf(expression, nodes), scan.variable)?.isCast === true
  )
    return { join: nodes, rest: restWith(sort.keys) };
  const score = `#score${scan.id}`;
  return {
    join: nodes.with(nodes.indexOf(scan), { ...scan, access: { ...scan.access, score } }),
    rest: restWith([{ expression: reference(score, expression.span), descending: true }]),
  };
}

function isVectorSearch(node: PlanNode): node is ScanNode & { readonly access: SearchAccess } {
  return (
    node.type === 'scan' &&
    node.access.type === 'search' &&
    node.access.index.type === vectorIndex.type
  );
}
