import { tokensAt } from '@themisdb/catalog';
import { columnsOf, coveredBy } from '../../plan/covering.ts';
import type { IndexAccess, Pipeline, PlanNode, ScanNode } from '../../plan/node.ts';
import { partUsage } from '../../plan/usage.ts';
import { hasPolicies, type Rule, type RuleContext } from '../rule.ts';
import { canBeColumns, isTextSearch } from '../search/index-columns.ts';
import { skipsIndexed } from './settle-by-index.ts';

/** Uses an index-only scan if the index contains all attributes that the query needs. */
export const useCoveringIndex: Rule = {
  name: 'use-covering-index',
  apply(pipeline, context) {
    let changed = false;
    const out = pipeline.map((node, i): PlanNode => {
      if (node.type !== 'scan' || !['none', 'uuid'].includes(node.output.document)) return node;
      const rewritten = covering(node, pipeline.slice(i + 1), context);
      changed ||= rewritten !== node;
      return rewritten;
    });
    return changed ? out : pipeline;
  },
};

function covering(node: ScanNode, rest: Pipeline, context: RuleContext): ScanNode {
  const { access } = node;
  const paths = node.output.projections.map(({ steps }) => steps);
  // Columns are not worth their memory for the few hits that a LIMIT keeps.
  const readsMany = node.limit === undefined || hasPolicies(node, context);
  if (access.type === 'search') {
    const isCovering =
      readsMany &&
      (isTextSearch(access) || skipsIndexed([node, ...rest], access)) &&
      canBeColumns(columnsOf(node, access), node, access.index);
    return isCovering ? { ...node, access: { ...access, covering: true } } : node;
  }
  if (access.type === 'union') {
    const parts = access.parts.map((part, i) => {
      const usage = partUsage(access, i, node.variable);
      const all = [...paths, ...usage.paths];
      const isCovering =
        part.type === 'search'
          ? readsMany && isTextSearch(part) && canBeColumns(all, node, part.index)
          : part.type === 'index' && isCovered(node, part, all);
      return isCovering && !usage.whole ? { ...part, covering: true } : part;
    });
    return parts.every((part, i) => part === access.parts[i])
      ? node
      : { ...node, access: { ...access, parts } };
  }
  if (access.type === 'index' && isCovered(node, access, paths)) {
    return { ...node, access: { ...access, covering: true } };
  }
  if (
    access.type === 'hash' &&
    access.build.type === 'index' &&
    isCovered(node, access.build, paths)
  ) {
    return { ...node, access: { ...access, build: { ...access.build, covering: true } } };
  }
  return node;
}

export function isCovered(
  node: ScanNode,
  { ranges }: IndexAccess,
  paths: readonly (readonly string[])[],
): boolean {
  const { index } = ranges[0]!;
  return (
    ranges.every((range) => range.index === index) &&
    paths.every(
      (steps) =>
        coveredBy(index, steps) !== undefined && tokensAt(node.collection, { steps }) === undefined,
    )
  );
}
