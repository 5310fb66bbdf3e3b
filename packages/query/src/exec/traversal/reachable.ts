import { breadthFirst } from './breadth-first.ts';
import { Expander, type ExpanderDeps, type ExpanderTools } from './expander.ts';
import type { Step } from './step.ts';

const visitBytes = 100;

/**
 * Yields each vertex in which a permitted path can end, once, and with its least depth. The steps are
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
  const isFirstVisit = (vertex: string, parent: Step): boolean => {
    const known = visits.get(vertex);
    const depth = parent.depth + 1;
    if (known === undefined) {
      memory.charge(visitBytes);
      visits.set(vertex, { depth, branch: depth === 1 ? vertex : branchOf(parent) });
      return true;
    }
    if (depth + known.depth >= cycleLength) return false;
    const closesCycle =
      known.depth === 0
        ? !isUndirected || depth === 1
        : isUndirected && known.branch !== branchOf(parent);
    if (closesCycle) cycleLength = depth + known.depth;
    return false;
  };
  const branchOf = ({ vertex }: Step): string => visits.get(vertex)!.branch;
  const options = { uniqueVertices: 'none', uniqueEdges: 'none', isUnordered: true } as const;
  // An edge that fails a condition does not visit its target.
  const hasTests = tools.tests.restrictsPaths;
  const visit = hasTests
    ? { keeps: (step: Step) => isFirstVisit(step.vertex, step.parent!) }
    : { mayLeadTo: isFirstVisit };
  try {
    yield* breadthFirst([start], new Expander({ ...deps, ...options, ...visit }, tools));
    const { min, max } = start.origin;
    if (isUndirected && deps.uniqueEdges === 'none' && visits.size > 1)
      cycleLength = Math.min(cycleLength, 2);
    if (min === 1 && cycleLength <= max && deps.uniqueVertices === 'none')
      yield [{ ...start, depth: cycleLength }];
  } finally {
    memory.release((visits.size - 1) * visitBytes);
  }
}
