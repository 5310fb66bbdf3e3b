// Traversals that yield each vertex in which a permitted path can end, once, and with its least depth. They take the
// cheapest of three ways:
//
// 1. The adjacency lists of a lone shard are searched in one call, on the numbers of their vertices.
// 2. The edges of each frontier are read, and only their targets are kept.
// 3. If edges or vertices have to pass conditions, each edge becomes a step.

import type { CollectionInfo } from '@themisdb/catalog';
import { KeyTable } from '@themisdb/expression';
import {
  depthPart,
  edgeSides,
  keyPart,
  type GraphPlan,
  type TraversalNode,
} from '@themisdb/planner';
import { Visits, type CountedReach, type Reached, type TableReader } from '@themisdb/storage';
import type { Batch, Batches } from '../operator.ts';
import { breadthFirst, togetherMax } from './breadth-first.ts';
import { Expander, firstReadSize, type ExpanderDeps, type ExpanderTools } from './expander.ts';
import type { EdgePage } from './neighbours.ts';
import type { StepFields } from './step-fields.ts';
import { collectionOf, type Origin, type Step, type Vertex } from './step.ts';

const visitBytes = 100;
/** A search in one call follows this many edges in a few milliseconds. */
const edgesAtOnceMax = 50_000;

/** Whether a traversal that visits each vertex once has no use for its edges, and so needs no steps. */
export function needsOnlyVertices({ visitsOnce, tests, output }: TraversalNode): boolean {
  return (
    visitsOnce === true &&
    tests.length === 0 &&
    !output.edge &&
    output.path.every((part) => part === depthPart || part === keyPart)
  );
}

/** Searches in one call, or else returns undefined. See `TableReader.tryReach`. */
export type ReachAtOnce = (
  tables: { reader(table: CollectionInfo): TableReader },
  start: string,
  depthMax: number,
  edgesMax: number,
) => CountedReach | undefined;

/** Returns undefined unless the graph is one whole collection of edges. */
export function reachAtOnce({ edges, vertexCollections }: GraphPlan): ReachAtOnce | undefined {
  if (edges.length !== 1 || vertexCollections !== undefined) return undefined;
  const { collection, link } = edges[0]!;
  // The shards cannot decrypt.
  if (collection.encryption !== undefined) return undefined;
  const sides = edgeSides(edges[0]!);
  const ends = sides.map(({ near }) => near);
  const needsRecords = sides.some(({ farInEntry }) => farInEntry === undefined);
  return (tables, start, depthMax, edgesMax) =>
    tables.reader(collection).tryReach({ start, ends, link, needsRecords, depthMax, edgesMax });
}

type Uniqueness = Pick<TraversalNode, 'graph' | 'uniqueVertices' | 'uniqueEdges'>;

/** From depth 1, the start counts only if a path leads back to it. Returns the length of that path. */
export function depthOfReturn(
  { vertices, cycleLength }: Reached,
  { min, max }: Pick<Origin, 'min' | 'max'>,
  { graph, uniqueVertices, uniqueEdges }: Uniqueness,
): number | undefined {
  const mayTurnBack = isUndirected(graph) && uniqueEdges === 'none' && vertices.length > 1;
  const depth = mayTurnBack ? Math.min(cycleLength, 2) : cycleLength;
  return min === 1 && depth <= max && uniqueVertices === 'none' ? depth : undefined;
}

function isUndirected({ edges }: GraphPlan): boolean {
  return edges[0]?.direction === 'ANY';
}

export interface ReachDeps extends ExpanderDeps {
  readonly output: StepFields;
  readonly atOnce: ReachAtOnce | undefined;
}

/** Yields the rows of a traversal that `needsOnlyVertices`. The batches start small, because a LIMIT may need only a few. */
export async function* reachableRows(start: Step, deps: ReachDeps, tools: ExpanderTools): Batches {
  const { reader, run } = tools;
  const { origin } = start;
  const rowsOf = async (vertices: readonly Vertex[]): Promise<Batch> => {
    if (deps.output.needsVertex) await reader.vertices(vertices);
    return vertices.map((vertex) => {
      const row = origin.outer.slice();
      deps.output.fillVertex(vertex, row);
      return row;
    });
  };
  let batchRows = Math.min(firstReadSize(run), run.batchRows);
  let reached: Reached | undefined;
  const held = run.memory.open();
  let next = 1;
  try {
    if (origin.min === 0) yield await rowsOf([start]);
    for await (reached of search(start, deps, tools)) {
      const { vertices: ids, depths } = reached;
      held.resize((ids.length - 1) * visitBytes);
      while (next < ids.length) {
        const vertices: Vertex[] = [];
        for (; next < ids.length && vertices.length < batchRows; next++)
          vertices.push({ vertex: ids[next]!, depth: depths[next]!, record: undefined });
        yield await rowsOf(vertices);
        batchRows = Math.min(4 * batchRows, run.batchRows);
        if (run.checkpoint()) await run.pause();
      }
    }
    const depth = reached && depthOfReturn(reached, origin, deps);
    if (depth !== undefined) yield await rowsOf([{ ...start, depth }]);
  } finally {
    held.close();
  }
}

/** Yields all that it has reached, whenever that has grown. */
async function* search(
  { vertex, origin: { max } }: Step,
  { graph, atOnce }: ReachDeps,
  { neighbours, run }: ExpanderTools,
): AsyncGenerator<Reached, void> {
  const preparing = atOnce && run.transaction.guard?.preparePolicies(graph.edges[0]!.collection);
  if (preparing !== undefined) await preparing;
  // A profile counts the reads of each frontier.
  const whole = run.profiler ? undefined : atOnce?.(run.transaction, vertex, max, edgesAtOnceMax);
  if (run.pausable.work(100 + 5 * (whole?.edgesRead ?? 0))) await run.pause();
  if (whole !== undefined) {
    run.counters.scannedIndex += whole.edgesRead;
    return yield whole;
  }
  const visits = new Visits(vertex, isUndirected(graph), new KeyTable<number>());
  const { vertices, depths } = visits;
  let together = firstReadSize(run);
  for (let parent = 0; parent < vertices.length && depths[parent]! < max;) {
    const frontier = vertices
      .slice(parent, parent + together)
      .filter((_, i) => depths[parent + i]! < max);
    together = Math.min(2 * together, togetherMax);
    for (const first of await neighbours.read(frontier, true)) {
      for (let page: EdgePage | undefined = first; page !== undefined;) {
        for (const { target } of page.edges)
          if (graph.vertexCollections?.includes(collectionOf(target)) !== false)
            visits.follow(parent, target);
        if (run.pausable.work(10 + 5 * page.edges.length)) await run.pause();
        if (page.next !== undefined) yield visits;
        page = page.next && (await page.next());
      }
      parent++;
    }
    yield visits;
  }
}

/** For a traversal that tests its edges or vertices. The steps are good only for their vertices and depths. */
export async function* reachableSteps(
  start: Step,
  deps: ExpanderDeps,
  tools: ExpanderTools,
): AsyncGenerator<readonly Step[], void> {
  const held = tools.run.memory.open();
  const visits = new Visits(start.vertex, isUndirected(deps.graph), new KeyTable<number>());
  // An edge that fails a condition does not visit its target.
  const keeps = ({ vertex, parent }: Step): boolean => {
    if (!visits.follow(visits.positionOf(parent!.vertex), vertex)) return false;
    held.charge(visitBytes);
    return true;
  };
  const options = {
    uniqueVertices: 'none',
    uniqueEdges: 'none',
    isUnordered: true,
    keeps,
  } as const;
  try {
    yield* breadthFirst([start], new Expander({ ...deps, ...options }, tools));
    const depth = depthOfReturn(visits, start.origin, deps);
    if (depth !== undefined) yield [{ ...start, depth }];
  } finally {
    held.close();
  }
}
