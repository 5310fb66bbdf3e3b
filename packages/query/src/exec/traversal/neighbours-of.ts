import { isArray, type Value } from '@themisdb/base';
import { type Evaluate, unique } from '@themisdb/expression';
import type { EdgePlan, KnownAttribute } from '@themisdb/planner';
import type { Row, Execution } from '../operator.ts';
import { CountedNeighbours } from './counted-neighbours.ts';
import { IndexNeighbours } from './index-neighbours.ts';
import type { Neighbours } from './neighbours.ts';
import { ScanNeighbours } from './scan-neighbours.ts';

export interface EdgeDeps {
  /** The plan node on whose behalf edges are read. */
  readonly nodeId: number;
  /** Computes the values of the edge plan's known attributes. */
  readonly known: ReadonlyMap<KnownAttribute, Evaluate>;
}

/** Creates the edge reader for a traversal. `row` must contain the query's parameters. */
export async function neighboursOf(
  edges: readonly EdgePlan[],
  parts: EdgeDeps,
  row: Row,
  run: Execution,
): Promise<Neighbours> {
  // Edges without a shard key need a snapshot of all shards. Taking it before the first vertex is read
  // saves the validation of that read.
  const isOnAllShards = edges.some(
    ({ collection }) => (collection.shardKey ?? collection.colocatedIn) === undefined,
  );
  const pinning = isOnAllShards ? run.transaction.pin() : undefined;
  if (pinning !== undefined) await pinning;
  const neighbours = await readerOf(edges, parts, row, run);
  if (run.profiler === undefined) return neighbours;
  return new CountedNeighbours(neighbours, run.profiler.graphReads(parts.nodeId));
}

async function readerOf(
  edges: readonly EdgePlan[],
  { nodeId, known }: EdgeDeps,
  row: Row,
  run: Execution,
): Promise<Neighbours> {
  if (!run.transaction.indexesReadable) return new ScanNeighbours(edges, run, nodeId);
  const values = new Map<KnownAttribute, readonly Value[]>();
  for (const [attribute, code] of known) {
    const value = await run.evaluate((context) => code(row, context));
    if (!attribute.many) values.set(attribute, [value]);
    else values.set(attribute, isArray(value) ? await run.finish(unique(value, run.pausable)) : []);
  }
  return new IndexNeighbours(edges, values, run);
}
