import type { Execution } from '../operator.ts';
import type { GraphTable } from './graph-table.ts';
import { inSlices } from './in-slices.ts';

export interface PageRankOptions {
  /** The probability that the random walk follows an edge instead of jumping to a random vertex. */
  readonly damping: number;
  /** Iteration stops when the total change of all ranks is below this value. */
  readonly tolerance: number;
  readonly iterationsMax: number;
}

/**
 * Computes PageRank by power iteration. The rank of vertices without outgoing edges is spread over all vertices, so
 * that the ranks sum to 1.
 */
export async function pageRank(
  { vertexCount: count, edges }: GraphTable,
  { damping, tolerance, iterationsMax }: PageRankOptions,
  run: Execution,
): Promise<Float64Array> {
  run.memory.charge(count * 20);
  const outgoing = new Uint32Array(count);
  await edges.forEach((from) => void outgoing[from]!++);
  let ranks = new Float64Array(count).fill(1 / count);
  let next = new Float64Array(count);
  for (let iteration = 1; iteration <= iterationsMax; iteration++) {
    let lost = 0;
    await inSlices(count, run, (v) => {
      if (outgoing[v] === 0) lost += ranks[v]!;
    });
    next.fill((1 - damping + damping * lost) / count);
    await edges.forEach((from, to) => {
      next[to]! += (damping * ranks[from]!) / outgoing[from]!;
    });
    let change = 0;
    await inSlices(count, run, (v) => void (change += Math.abs(next[v]! - ranks[v]!)));
    [ranks, next] = [next, ranks];
    run.report(`iteration ${iteration}, ranks changed by ${change.toExponential(1)}`);
    if (change < tolerance) break;
  }
  return ranks;
}
