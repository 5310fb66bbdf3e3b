import { thresholds } from '@themisdb/base';
import type { Pipeline, PlanNode } from '../../plan/node.ts';
import { mayChangeSettings } from '../../plan/settings.ts';
import { eachNode } from '../../plan/strategy.ts';
import { definitionsOf, variablesOfNode, variablesOfPipeline } from '../../plan/variables.ts';
import { isVolatileNode } from '../../plan/volatility.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { addsNoRows } from '../single-row.ts';

/**
 * Runs the left joins, subqueries and calls that only add columns after ORDER BY … LIMIT, and so only for the rows that
 * remain. This is how ORMs fetch the related rows of a page.
 */
export const joinAfterLimit: Rule = {
  name: 'join-after-limit',
  apply(pipeline, context) {
    if (!pipeline.some(({ type }) => type === 'limit') || pipeline.some(mayChangeSettings))
      return pipeline;
    let out = pipeline;
    for (const limit of pipeline.filter(({ type }) => type === 'limit')) {
      const end = out.indexOf(limit) + 1;
      const late = deferrable(out.slice(0, end), context);
      if (late.length === 0) continue;
      const early = out.slice(0, end).filter((node) => !late.includes(node));
      out = [...early, ...late, ...out.slice(end)];
    }
    return out;
  },
};

const beforeLoops = ['let', 'subquery', 'lookup', 'count', 'filter'];

/** Returns the nodes that can follow the LIMIT with which a pipeline ends, in their order. */
function deferrable(pipeline: Pipeline, { parameters }: RuleContext): PlanNode[] {
  const start = pipeline.length - (pipeline.at(-2)?.type === 'sort' ? 2 : 1);
  if (!pipeline.slice(start).every(isRepeatable)) return [];
  const needed = new Set(variablesOfPipeline(pipeline.slice(start)));
  const late: PlanNode[] = [];
  // What precedes the first loop runs only once, and stays visible after an aggregate of no rows.
  const loop = pipeline.findIndex(({ type }) => !beforeLoops.includes(type));
  for (const node of pipeline.slice(loop + 1, start).toReversed()) {
    if (late.length >= thresholds.movedNodesMax) break;
    if (!isRepeatable(node) || !addsNoRows(node, parameters)) break;
    if (keepsEachRow(node) && !definitionsOf(node).some((name) => needed.has(name)))
      late.unshift(node);
    else for (const name of variablesOfNode(node)) needed.add(name);
  }
  // A plain value may well be smaller than its inputs, which the sort would otherwise have to keep.
  const first = late.findIndex((node) => node.type !== 'let' || node.through !== undefined);
  return first < 0 ? [] : late.slice(first);
}

function keepsEachRow(node: PlanNode): boolean {
  if (node.type === 'join') return node.kind === 'left';
  if (node.type === 'subquery') return !node.once && node.isSpooled !== true;
  return node.type === 'let' || node.type === 'lookup';
}

function isRepeatable(node: PlanNode): boolean {
  return (
    !isVolatileNode(node) &&
    !eachNode([node]).some(({ type }) => type === 'modify' || type === 'upsert')
  );
}
