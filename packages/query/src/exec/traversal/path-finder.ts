import type { GraphPlan } from '@themisdb/planner';
import { SearchFrontier } from './ball.ts';
import { byWeight } from './by-weight.ts';
import { Expander, type ExpanderDeps, type ExpanderTools } from './expander.ts';
import { nextStep, type Step } from './step.ts';

/** The two endpoints of a path search, and an expander for each direction. */
export interface PathEnds {
  readonly start: Step;
  readonly target: Step;
  readonly graph: GraphPlan;
  readonly forward: ExpanderTools;
  /** Follows edges in reverse. */
  readonly backward: ExpanderTools;
}

type MayStep = ExpanderDeps['mayStep'];

/**
 * Returns the last step of the path with the fewest edges, or with the lowest weight if edges are weighted.
 */
export function shortestPath(ends: PathEnds, mayStep?: MayStep): Promise<Step | undefined> {
  return ends.graph.weight.attribute === undefined
    ? fewestEdges(ends, mayStep)
    : lightest(ends, mayStep);
}

/** Dijkstra's algorithm. */
async function lightest(ends: PathEnds, mayStep: MayStep): Promise<Step | undefined> {
  const walk = byWeight([ends.start], expanderOf(ends, 'forward', mayStep, true), true);
  for await (const steps of walk) {
    const found = steps.find(({ vertex }) => vertex === ends.target.vertex);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Bidirectional breadth-first search that always expands the smaller frontier. */
async function fewestEdges(ends: PathEnds, mayStep: MayStep): Promise<Step | undefined> {
  const { start, target } = ends;
  if (start.vertex === target.vertex) return start;
  const there = new SearchFrontier(expanderOf(ends, 'forward', mayStep, false));
  const back = new SearchFrontier(expanderOf(ends, 'backward', mayStep, false));
  try {
    await there.begin(start);
    await back.begin(target);
    while (there.edgeSize > 0 && back.edgeSize > 0) {
      const [side, other] = there.edgeSize <= back.edgeSize ? [there, back] : [back, there];
      const found = await side.grow(({ vertex }) => other.stepTo(vertex) !== undefined);
      if (found === undefined) continue;
      return joined(there.stepTo(found.vertex)!, back.stepTo(found.vertex)!, ends.graph);
    }
    return undefined;
  } finally {
    there.release();
    back.release();
  }
}

/** Joins the forward path to a vertex with the backward path from the target to that vertex. */
function joined(there: Step, back: Step, { weight }: GraphPlan): Step {
  let path = there;
  for (let at = back; at.edge !== undefined; at = at.parent!) {
    path = nextStep(
      path,
      { ...at.edge, uuid: at.edge.uuid, target: at.parent!.vertex },
      weight.otherwise,
    );
  }
  return path;
}

export function expanderOf(
  ends: PathEnds,
  way: 'forward' | 'backward',
  mayStep: MayStep,
  isWeighted: boolean,
): Expander {
  const unique = { uniqueVertices: 'global', uniqueEdges: 'none' } as const;
  return new Expander({ graph: ends.graph, ...unique, isWeighted, mayStep }, ends[way]);
}
