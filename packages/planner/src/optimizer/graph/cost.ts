import type { Expression } from '../../plan/expression.ts';
import { costs, type Estimate } from '../cost-factors.ts';
import type { Statistics } from '../rule.ts';
import { edgeSides } from '../../plan/graph/edge-access.ts';
import type { GraphPlan, PathSearchNode, TraversalNode } from '../../plan/graph/graph-node.ts';

/** Estimates a traversal from one start vertex, assuming that every vertex has the average degree. */
export function estimateWalk(
  node: TraversalNode | PathSearchNode,
  statistics: Statistics,
): Estimate {
  const { degree, edges } = averageDegree(node.graph, statistics);
  const min = depthOf(node.min, 1);
  const max = depthOf(node.max, depthExpected);
  let rows = 0;
  let seen = 0;
  let frontier = 1;
  for (let depth = 0; depth <= Math.min(max, estimatedDepthMax); depth++) {
    if (depth >= min) rows += frontier;
    seen += frontier;
    frontier = Math.min(frontier * degree, Math.max(1, edges));
  }
  const cost = seen * (costs.seek + costs.fetch);
  if (node.type === 'traversal') return { rows, cost };
  return { rows: node.kind === 'SHORTEST_PATH' ? depthExpected : rows, cost };
}

const depthExpected = 3;
/** The depth limit for estimates, because deeper traversals mostly revisit vertices. */
const estimatedDepthMax = 20;

function depthOf(depth: Expression, otherwise: number): number {
  return depth.type === 'Number' ? Number(depth.value) : otherwise;
}

function averageDegree(
  graph: GraphPlan,
  statistics: Statistics,
): { readonly degree: number; readonly edges: number } {
  let degree = 0;
  let edges = 0;
  for (const { index } of graph.edges.flatMap(edgeSides)) {
    const { entries, selectivity } = statistics.indexStatistics(index);
    edges += entries;
    if (entries > 0) degree += 1 / Math.max(selectivity, 1 / entries);
  }
  return { degree, edges };
}
