import { SearchFrontier } from './ball.ts';
import { depthFirst } from './depth-first.ts';
import { Expander } from './expander.ts';
import { expanderOf, shortestPath, type PathEnds } from './path-finder.ts';
import type { Step } from './step.ts';

/**
 * Finds all shortest paths, by number of edges. Each is yielded as its last step, from which `parent`
 * leads back to the start.
 */
export async function* allShortestPaths(ends: PathEnds): AsyncGenerator<Step, void> {
  const shortest = await shortestPath(ends);
  if (shortest !== undefined) yield* boundedPaths(ends, shortest.depth, shortest.depth);
}

/**
 * Yields all paths of `min` to `max` edges that visit no vertex twice. A backward search from the target
 * first finds the distance of every vertex within about `max / 2` edges. The forward search uses these
 * distances to abandon paths that cannot reach the target in time.
 */
export async function* boundedPaths(
  ends: PathEnds,
  min: number,
  max: number,
): AsyncGenerator<Step, void> {
  const { start, target, graph, forward } = ends;
  const near = new SearchFrontier(expanderOf(ends, 'backward', undefined));
  try {
    await near.begin(target);
    for (let radius = 0; radius < max / 2 && near.edgeSize > 0; radius++) await near.grow();
    const origin = { ...start.origin, min, max, target: target.vertex };
    const expander = new Expander(
      {
        graph,
        uniqueVertices: 'path',
        uniqueEdges: 'none',
        isWeighted: false,
        mayStep: ({ depth, vertex }) => depth + near.distanceTo(vertex) <= max,
      },
      forward,
    );
    for await (const steps of depthFirst([{ ...start, origin }], expander)) {
      for (const step of steps) {
        if (step.vertex === target.vertex && step.depth >= min) yield step;
      }
    }
  } finally {
    near.release();
  }
}
