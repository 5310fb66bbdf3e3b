import type { GraphPlan } from '../../plan/graph/graph-node.ts';
import { Ball } from './ball.ts';
import { byWeight } from './by-weight.ts';
import { Expander, type ExpanderParts, type ExpanderTools } from './expander.ts';
import { nextStep, type Step } from './step.ts';

/** Both ends of a search, and how to walk from each towards the other. */
export interface PathEnds {
  readonly start: Step;
  readonly target: Step;
  readonly graph: GraphPlan;
  readonly forward: ExpanderTools;
  /** Edges are followed the other way round. */
  readonly backward: ExpanderTools;
}

type MayStep = ExpanderParts['mayStep'];

/** The last step of a path with the fewest edges, or with the least weight where edges have one. */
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

/** Breadth first from both ends, always on the side that has less to do. */
async function fewestEdges(ends: PathEnds, mayStep: MayStep): Promise<Step | undefined> {
  const { start, target } = ends;
  if (start.vertex === target.vertex) return start;
  const there = new Ball(expanderOf(ends, 'forward', mayStep, false));
  const back = new Ball(expanderOf(ends, 'backward', mayStep, false));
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

/** The way to a vertex, and from there the way back from it to the target. */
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
