import { tokensAt } from '@themisdb/catalog';
import { coveredBy } from '../../plan/covering.ts';
import type { IndexAccess, PlanNode, ScanNode } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';
import { canBeColumns } from '../search/index-columns.ts';

/** Uses an index-only scan if the index contains all attributes that the query needs. */
export const useCoveringIndex: Rule = {
  name: 'use-covering-index',
  apply(pipeline) {
    let changed = false;
    const out = pipeline.map((node): PlanNode => {
      if (node.type !== 'scan' || !['none', 'uuid'].includes(node.output.document)) return node;
      const rewritten = covering(node);
      changed ||= rewritten !== node;
      return rewritten;
    });
    return changed ? out : pipeline;
  },
};

function covering(node: ScanNode): ScanNode {
  const { access } = node;
  if (access.type === 'search') {
    const paths = node.output.projections.map(({ steps }) => steps);
    const readsAll = (access.wanted ?? node.limit) === undefined;
    // A search that uses no attributes only counts its matches.
    const isCounted = paths.length === 0 && node.output.document === 'none';
    return readsAll && !isCounted && canBeColumns(paths, node, access.index)
      ? { ...node, access: { ...access, covering: true } }
      : node;
  }
  if (access.type === 'index' && isCovered(node, access)) {
    return { ...node, access: { ...access, covering: true } };
  }
  if (access.type === 'hash' && access.build.type === 'index' && isCovered(node, access.build)) {
    return { ...node, access: { ...access, build: { ...access.build, covering: true } } };
  }
  return node;
}

function isCovered(node: ScanNode, { ranges }: IndexAccess): boolean {
  const { index } = ranges[0]!;
  return (
    ranges.every((range) => range.index === index) &&
    node.output.projections.every(
      (path) =>
        coveredBy(index, path.steps) !== undefined && tokensAt(node.collection, path) === undefined,
    )
  );
}
