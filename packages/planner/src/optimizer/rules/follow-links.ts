import { isEdgeIndex } from '@themisdb/storage';
import { coveredBy } from '../../plan/covering.ts';
import type { IndexRangePlan, PlanNode, ScanNode } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';

/**
 * Lets a step of WITH RECURSIVE read the adjacency lists of a table of links, instead of a record for each link. The
 * scan keeps its access path, for when the lists are not at hand.
 */
export const followLinks: Rule = {
  name: 'follow-links',
  apply(pipeline, { shards, indexesReadable }) {
    if (shards > 1 || !indexesReadable) return pipeline;
    const out = pipeline.map((node): PlanNode => {
      if (node.type !== 'derived' || node.recursion === undefined) return node;
      const step = node.bodies[1]!;
      if (!step.some(canFollow)) return node;
      const marked = step.map((each) => (canFollow(each) ? { ...each, followsLink: true } : each));
      return { ...node, bodies: node.bodies.with(1, marked) };
    });
    return out.every((node, i) => node === pipeline[i]) ? pipeline : out;
  },
};

/** The only range in which a scan looks up the matches of an outer row. */
export function lookupRangeOf({ access }: ScanNode): IndexRangePlan | undefined {
  const path = access.type === 'hash' ? access.lookup?.access : access;
  const isPlain = path?.type === 'index' && (path.order ?? path.top) === undefined;
  return isPlain && path.ranges.length === 1 ? path.ranges[0] : undefined;
}

/** Supports the lookup of one value of a foreign key, in an index that lacks the other foreign key. */
function canFollow(node: PlanNode): boolean {
  if (node.type !== 'scan') return false;
  const { collection, output, limit, isFirstMatch, hint, routes } = node;
  const range = lookupRangeOf(node);
  const ends = collection.foreignKeys?.map(({ column }) => column) ?? [];
  if (range === undefined || ends.length !== 2 || isFirstMatch === true) return false;
  const { index, equal, lower, upper, skipped } = range;
  const paths = output.projections.map(({ steps }) => steps);
  return (
    (limit ?? hint ?? routes ?? lower ?? upper ?? skipped) === undefined &&
    equal.length === 1 &&
    !equal[0]!.many &&
    ends.some((end) => isEdgeIndex(index, end)) &&
    output.document === 'none' &&
    paths.every((steps) => steps.length === 1 && ends.includes(steps[0]!)) &&
    paths.some((steps) => coveredBy(index, steps) === undefined)
  );
}
