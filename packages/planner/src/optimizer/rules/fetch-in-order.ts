import { isMovable } from '@themisdb/expression';
import { hasPlainEntries } from '@themisdb/storage';
import { coveredBy } from '../../plan/covering.ts';
import type { IndexAccess, Pipeline, PlanNode, ScanNode, TopRows } from '../../plan/node.ts';
import { orderKeysOf } from '../joins/goal.ts';
import { hasNoEffects } from '../joins/join-graph.ts';
import type { PathRequest } from '../paths/access-path.ts';
import { indexesOf, matchIndex, matchOrder } from '../paths/index-match.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { Estimator } from '../statistics/estimator.ts';

/**
 * For `WHERE team IN (…) ORDER BY created LIMIT 20`, with one index on each column. Which of them is better depends on the
 * size of the teams, which is often known only when the query runs. The scan therefore gets both; see `TopRows`.
 */
export const fetchInOrder: Rule = {
  name: 'fetch-in-order',
  apply(pipeline, context) {
    // A top-k sort on each node is cheaper than following an index across them.
    const isSpread = context.shards > 1 && context.statistics.areShardsSpread;
    if (isSpread || !context.indexesReadable) return pipeline;
    const out = pipeline.map((node, at): PlanNode => {
      if (node.type !== 'scan' || node.access.type !== 'index') return node;
      const top =
        fetchesAll(node, node.access) && suitsPolicies(node, node.access, context)
          ? topRowsOf(node, pipeline.slice(at + 1), context)
          : undefined;
      const applies = top !== undefined && pipeline.every(hasNoEffects);
      return applies ? { ...node, access: { ...node.access, top } } : node;
    });
    return out.every((node, i) => node === pipeline[i]) ? pipeline : out;
  },
};

/** Supports an unordered scan of plain rows that reads all of its ranges. */
function fetchesAll(scan: ScanNode, { order, covering }: IndexAccess): boolean {
  const { limit, hint, routes, collection } = scan;
  return !covering && (order ?? limit ?? hint ?? routes ?? collection.encryption) === undefined;
}

/** A policy must give the same answer in both indexes. Unless the first has its columns, it fetches all rows anyway. */
function suitsPolicies(
  { collection: { id } }: ScanNode,
  { ranges }: IndexAccess,
  { statistics }: RuleContext,
): boolean {
  const columns = statistics.policyColumns?.get(id) ?? [];
  return (
    statistics.volatilePolicies?.has(id) !== true &&
    ranges.some(({ index }) => columns.every((name) => coveredBy(index, [name]) !== undefined))
  );
}

/** Supports a top-k sort that gets all rows of the scan, and whose first key is the first field of an index. */
function topRowsOf(scan: ScanNode, rest: Pipeline, context: RuleContext): TopRows | undefined {
  const at = rest.findIndex(({ type }) => type !== 'let');
  const sort = rest[at];
  if (sort?.type !== 'sort' || sort.top === undefined || sort.presorted !== undefined)
    return undefined;
  const [key] = orderKeysOf(sort.keys, rest.slice(0, at));
  if (key === undefined || !isMovable(key.expression)) return undefined;
  const keys = [{ ...key, equivalents: [key.expression] }];
  const request: PathRequest = {
    scan,
    filters: [],
    order: { keys, limit: sort.top, isLimitExact: true },
    later: [],
    context: { ...context, estimator: new Estimator(context) },
  };
  const tableRows = context.statistics.approximateCount(scan.collection);
  for (const bound of indexesOf(scan).filter(({ index }) => hasPlainEntries(index))) {
    const match = matchIndex(bound, [], request);
    const order = match && matchOrder(match, [], request)?.order;
    if (order?.length !== 1) continue;
    const along: IndexAccess = {
      type: 'index',
      ranges: [match!.range],
      order,
      covering: true,
      deduplicate: false,
    };
    return { count: sort.top, along, tableRows };
  }
  return undefined;
}
