import { compareStrings } from '@themisdb/base';
import type { GraphPlan } from '@themisdb/planner';
import { SearchFrontier } from './ball.ts';
import { Expander, type ExpanderDeps, type ExpanderTools } from './expander.ts';
import { nextStep, type Step } from './step.ts';
import { WeightedFrontier } from './weighted-frontier.ts';
import { weightOf } from './weights.ts';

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

/** Bidirectional Dijkstra search. It ends when no path through an unexpanded vertex can be lighter than the best. */
async function lightest(ends: PathEnds, mayStep: MayStep): Promise<Step | undefined> {
  const { start, target } = ends;
  if (start.vertex === target.vertex) return start;
  const deps = { graph: ends.graph, mayStep };
  const there = new WeightedFrontier(start, deps, ends.forward);
  const back = new WeightedFrontier(target, deps, ends.backward);
  let best:
    { readonly halves: [Step, Step]; readonly weight: number; readonly edges: number } | undefined;
  const meet = (vertex: string): void => {
    const head = there.stepTo(vertex);
    const tail = back.stepTo(vertex);
    if (head === undefined || tail === undefined) return;
    const weight = head.weight + tail.weight;
    const edges = head.depth + tail.depth;
    // Among equally light paths, one with fewer edges has no cycle of weightless edges.
    const order =
      best &&
      (weight - best.weight || edges - best.edges || compareStrings(vertex, best.halves[0].vertex));
    if (order !== undefined && order >= 0) return;
    best = { halves: [head, tail], weight, edges };
  };
  try {
    while (there.size > 0 && back.size > 0) {
      const [side, other] = there.size <= back.size ? [there, back] : [back, there];
      await side.grow(other, best?.weight ?? Infinity, meet);
      if (best !== undefined && there.radius + back.radius >= best.weight) break;
    }
    return best && joined(...best.halves, ends);
  } finally {
    there.release();
    back.release();
  }
}

/** Bidirectional breadth-first search that always expands the smaller frontier. */
async function fewestEdges(ends: PathEnds, mayStep: MayStep): Promise<Step | undefined> {
  const { start, target } = ends;
  if (start.vertex === target.vertex) return start;
  const there = new SearchFrontier(expanderOf(ends, 'forward', mayStep));
  const back = new SearchFrontier(expanderOf(ends, 'backward', mayStep));
  try {
    await there.begin(start);
    await back.begin(target);
    while (there.edgeSize > 0 && back.edgeSize > 0) {
      const [side, other] = there.edgeSize <= back.edgeSize ? [there, back] : [back, there];
      const found = await side.grow(({ vertex }) => other.stepTo(vertex) !== undefined);
      if (found === undefined) continue;
      return joined(there.stepTo(found.vertex)!, back.stepTo(found.vertex)!, ends);
    }
    return undefined;
  } finally {
    there.release();
    back.release();
  }
}

/** Joins the forward path to a vertex with the backward path from the target to that vertex. */
function joined(there: Step, back: Step, { graph, forward }: PathEnds): Step {
  let path = there;
  for (let at = back; at.edge !== undefined; at = at.parent!) {
    path = nextStep(
      path,
      { ...at.edge, uuid: at.edge.uuid, target: at.parent!.vertex },
      weightOf(at.edge, at.parent!.vertex, graph.weight, forward.run),
    );
  }
  return path;
}

export function expanderOf(
  ends: PathEnds,
  way: 'forward' | 'backward',
  mayStep: MayStep,
): Expander {
  const unique = { uniqueVertices: 'global', uniqueEdges: 'none' } as const;
  return new Expander({ graph: ends.graph, ...unique, isWeighted: false, mayStep }, ends[way]);
}
