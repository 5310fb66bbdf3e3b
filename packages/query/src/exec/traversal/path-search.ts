import type { StoredRecord } from '@themisdb/storage';
import type { Evaluate } from '@themisdb/expression';
import type { EdgePlan, GraphPlan, PathSearchNode } from '@themisdb/planner';
import { mapRows } from '../map-rows.ts';
import type { Batch, Batches, Operator, Row, Execution } from '../operator.ts';
import { allShortestPaths, boundedPaths } from './bounded-paths.ts';
import { depthsOf, readEnds } from './ends.ts';
import { EntityReader } from './entity-reader.ts';
import type { ExpanderTools } from './expander.ts';
import { kShortestPaths } from './k-shortest-paths.ts';
import { CachedNeighbours } from './cached-neighbours.ts';
import { neighboursOf, type EdgeDeps } from './neighbours-of.ts';
import { shortestPath, type PathEnds } from './path-finder.ts';
import type { StepFields } from './step-fields.ts';
import { StepTests, type StepTestCode } from './step-tests.ts';
import { startStep, pathTo, type Step } from './step.ts';

export interface PathSearchDeps extends EdgeDeps {
  readonly kind: PathSearchNode['kind'];
  readonly start: Evaluate;
  readonly target: Evaluate;
  readonly min: Evaluate;
  readonly max: Evaluate;
  readonly graph: GraphPlan;
  readonly tests: readonly StepTestCode[];
  readonly output: StepFields;
}

/** FOR over the vertices of a shortest path, or over several paths between two vertices. */
export function makePathSearch(deps: PathSearchDeps): Operator {
  return {
    nodeId: deps.nodeId,
    open: (input, run, origin) => searchRows(input, deps, run, origin.row),
  };
}

async function* searchRows(
  input: Batches,
  deps: PathSearchDeps,
  run: Execution,
  first: Row,
): Batches {
  const reader = new EntityReader(run);
  const tests = new StepTests(deps.tests, reader, run);
  const { edges } = deps.graph;
  const toolsOf = async (plans: readonly EdgePlan[]): Promise<ExpanderTools> => {
    const neighbours = await neighboursOf(plans, deps, first, run);
    // Yen's algorithm runs new searches for every path.
    const isRepeated = deps.kind === 'K_SHORTEST_PATHS';
    const known = isRepeated ? new CachedNeighbours(neighbours, run) : neighbours;
    return { neighbours: known, reader, tests, run };
  };
  const forward = await toolsOf(edges);
  const backward = await toolsOf(edges.map(reversed));
  try {
    for await (const batch of input) {
      const endsAt = async (code: Evaluate): Promise<(StoredRecord | undefined)[]> =>
        readEnds(await mapRows(batch, run, code), reader, run);
      const starts = await endsAt(deps.start);
      const targets = await endsAt(deps.target);
      for (const [i, outer] of batch.entries()) {
        const [start, target] = [starts[i], targets[i]];
        if (start === undefined || target === undefined) continue;
        const ends = endsOf(outer, start, target, deps);
        yield* rowsOf({ ...ends, forward, backward }, outer, deps, run);
      }
    }
    tests.end();
  } finally {
    await Promise.all([forward.neighbours.close(), backward.neighbours.close()]);
  }
}

function reversed(edge: EdgePlan): EdgePlan {
  const other = { OUTBOUND: 'INBOUND', INBOUND: 'OUTBOUND', ANY: 'ANY' } as const;
  return { ...edge, direction: other[edge.direction] };
}

function endsOf(
  outer: Row,
  start: StoredRecord,
  target: StoredRecord,
  { graph }: PathSearchDeps,
): Pick<PathEnds, 'start' | 'target' | 'graph'> {
  const origin = { outer, scratch: outer.slice(), min: 0, max: Infinity };
  const last = startStep(origin, target);
  return { graph, target: last, start: startStep({ ...origin, target: last.vertex }, start) };
}

async function* rowsOf(ends: PathEnds, outer: Row, deps: PathSearchDeps, run: Execution): Batches {
  const { output } = deps;
  const { reader } = ends.forward;
  for await (const last of pathsOf(ends, outer, deps, run)) {
    const steps = deps.kind === 'SHORTEST_PATH' ? pathTo(last) : [last];
    await output.read(steps, reader);
    const rows = steps.map((step): Row => {
      const row = outer.slice();
      output.fill(step, row);
      return row;
    });
    if (run.checkpoint()) await run.pause();
    yield rows satisfies Batch;
  }
}

/** Yields the last step of each path that the search finds. */
async function* pathsOf(
  ends: PathEnds,
  outer: Row,
  { kind, min, max }: PathSearchDeps,
  run: Execution,
): AsyncGenerator<Step, void> {
  switch (kind) {
    case 'SHORTEST_PATH': {
      const path = await shortestPath(ends);
      if (path !== undefined) yield path;
      return;
    }
    case 'K_SHORTEST_PATHS':
      return yield* kShortestPaths(ends);
    case 'ALL_SHORTEST_PATHS':
      return yield* allShortestPaths(ends);
    case 'K_PATHS': {
      const depths = await run.evaluate((context) =>
        depthsOf(min(outer, context), max(outer, context)),
      );
      return yield* boundedPaths(ends, depths.min, depths.max);
    }
  }
}
