import { breadthFirst } from './breadth-first.ts';
import { Expander, type ExpanderDeps, type ExpanderTools } from './expander.ts';
import type { Step } from './step.ts';

const visitBytes = 100;

/**
 * Yields each vertex in which a path without a repeated edge can end, once, and with its least depth. The steps are
 * good only for their vertices and depths.
 *
 * From depth 1, the start counts only if it lies on a cycle. With directed edges, a cycle ends with an edge to the
 * start. With undirected ones, it has an edge between two branches of the breadth-first tree.
 */
export async function* reachable(
  start: Step,
  deps: ExpanderDeps,
  tools: ExpanderTools,
): AsyncGenerator<readonly Step[], void> {
  const { memory } = tools.run;
  const isUndirected = deps.graph.edges[0]?.direction === 'ANY';
  /** A branch is named after its vertex at depth 1. */
  const visits = new Map([[start.vertex, { depth: 0, branch: start.vertex }]]);
  let cycleLength = Infinity;
  const mayStep = ({ vertex, depth, parent }: Step): boolean => {
    const known = visits.get(vertex);
    const { branch } = visits.get(parent!.vertex)!;
    if (known === undefined) {
      memory.charge(visitBytes);
      visits.set(vertex, { depth, branch: depth === 1 ? vertex : branch });
      return true;
    }
    const closesCycle =
      known.depth === 0 ? !isUndirected || depth === 1 : isUndirected && known.branch !== branch;
    if (closesCycle) cycleLength = Math.min(cycleLength, depth + known.depth);
    return false;
  };
  try {
    yield* breadthFirst([start], new Expander({ ...deps, uniqueEdges: 'none', mayStep }, tools));
    const { min, max } = start.origin;
    if (min === 1 && cycleLength <= max) yield [{ ...start, depth: cycleLength }];
  } finally {
    memory.release((visits.size - 1) * visitBytes);
  }
}
