import type { Pipeline, Projection, ScanNode, ScanOutput } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';
import { PathSet, shortestPaths, Usage } from '../../plan/usage.ts';

/**
 * Projection pushdown: a scan decodes only the attributes that the query uses. It decodes the whole document only if
 * the query needs it, and only for rows that pass the filters.
 */
export const reduceExtractionToProjection: Rule = {
  name: 'reduce-extraction-to-projection',
  apply(pipeline) {
    if (!pipeline.some((node) => node.type === 'scan')) return pipeline;
    return pipeline.map((node, i) =>
      node.type === 'scan' ? { ...node, output: outputOf(node, pipeline.slice(i + 1)) } : node,
    );
  },
};

function outputOf(node: ScanNode, rest: Pipeline): ScanOutput {
  const early = earlyUsage(node);
  if (early.whole) return { document: 'early', projections: [] };
  const late = Usage.of(node.variable, rest);
  const earlyPaths = shortestPaths(early.paths);
  if (late.whole) return { document: 'late', projections: projections(earlyPaths, []) };
  return { document: 'none', projections: projections(earlyPaths, late.paths) };
}

/** The attributes that the scan's own filters and keys use. */
export function earlyUsage(node: ScanNode): Usage {
  const usage = new Usage(node.variable);
  for (const filter of node.filters) usage.add(filter);
  if (node.access.type === 'search') for (const bound of node.access.bounds ?? []) usage.add(bound);
  if (node.access.type === 'points')
    for (const filter of node.access.seriesFilters) usage.add(filter);
  if (node.access.type === 'hash') {
    for (const filter of node.access.buildFilters) usage.add(filter);
    for (const key of node.access.keys) usage.add(key.inner);
  }
  return usage;
}

export function projections(
  early: readonly (readonly string[])[],
  late: readonly (readonly string[])[],
): Projection[] {
  const known = new PathSet(early);
  const others = shortestPaths(late).filter((path) => !known.hasPrefixOf(path));
  return [
    ...early.map((steps): Projection => ({ steps, early: true })),
    ...others.map((steps): Projection => ({ steps, early: false })),
  ];
}
