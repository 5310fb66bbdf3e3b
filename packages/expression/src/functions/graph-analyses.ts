import type { Expression, FunctionCall } from '../tree/expression.ts';

/**
 * Algorithms over a whole named graph. They are used as the source of a loop, as in `FOR r IN PAGERANK("social")`, and
 * stream one row per vertex so that the results are never all in memory as documents.
 */
export const analyses = {
  PAGERANK: {
    signature: 'PAGERANK(graph, {damping: 0.85, tolerance: 1e-9, iterationsMax: 100}?)',
    rows: '`{vertex, rank}`, the probability that a random walk is at the vertex; the ranks sum to 1',
  },
  CONNECTED_COMPONENTS: {
    signature: 'CONNECTED_COMPONENTS(graph)',
    rows: '`{vertex, component, size}`: vertices joined by edges of any direction have the same component',
  },
  DEGREES: {
    signature: 'DEGREES(graph)',
    rows: '`{vertex, in, out, degree}`: the number of incoming and outgoing edges',
  },
} as const;

export type Analysis = keyof typeof analyses;

export function isAnalysis(
  source: Expression,
): source is FunctionCall & { readonly name: Analysis } {
  return source.type === 'FunctionCall' && Object.hasOwn(analyses, source.name);
}
