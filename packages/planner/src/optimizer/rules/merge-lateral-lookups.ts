import { thresholds } from '@themisdb/base';
import type { JoinNode, Pipeline, PlanNode } from '../../plan/node.ts';
import { hasNoEffects, isRowByRow } from '../joins/join-graph.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { keepsFirstRow, yieldsAtMostOne } from '../single-row.ts';

/**
 * Turns `LEFT JOIN LATERAL (SELECT … WHERE key = outer.column LIMIT 1)` into an ordinary left join, which looks up many
 * rows at once. A unique key makes the LIMIT redundant, but ORMs write it anyway.
 */
export const mergeLateralLookups: Rule = {
  name: 'merge-lateral-lookups',
  apply(pipeline, context) {
    const out = pipeline.map((node): PlanNode => {
      const body = node.type === 'join' && node.kind === 'left' && merged(node, context);
      return body ? { ...node, body } : node;
    });
    return out.every((node, i) => node === pipeline[i]) ? pipeline : out;
  },
};

function merged(join: JoinNode, { parameters }: RuleContext): Pipeline | undefined {
  const [table, ...rest] = join.body;
  if (table?.type !== 'derived' || table.bodies.length > 1 || table.keys !== undefined)
    return undefined;
  const body = table.bodies[0]!;
  const at = body.findIndex((node) => !isRowByRow(node));
  const [limit, last] = [body[at], body.at(-1)];
  const nodes = body.slice(0, -1).toSpliced(at, 1);
  // No outer condition may pass the OFFSET of a security barrier, or a LIMIT that keeps it from failing.
  if (limit?.type !== 'limit' || limit.offset !== undefined || last?.type !== 'return')
    return undefined;
  const isRedundant =
    nodes.length <= thresholds.movedNodesMax &&
    !rest.some(({ type }) => type === 'filter') &&
    nodes.every(isRowByRow) &&
    !last.distinct &&
    table.isVolatile !== true &&
    hasNoEffects(join) &&
    yieldsAtMostOne(body.slice(0, at), parameters) &&
    keepsFirstRow(limit, parameters);
  if (!isRedundant) return undefined;
  const { id, variable } = table;
  return [...nodes, { type: 'let', id, variable, value: last.value }, ...rest];
}
