import { thresholds } from '@themisdb/base';
import type { Pipeline, PlanNode, ScanNode, SortNode } from '../../plan/node.ts';
import { hasNoEffects } from '../joins/join-graph.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { canBeColumns } from '../search/index-columns.ts';
import { PathSet, shortestPaths, Usage } from '../../plan/usage.ts';
import { earlyUsage, projections } from './reduce-extraction-to-projection.ts';
import { limitAfter } from './sort-limit.ts';

/**
 * Defers decoding documents until after a SORT with LIMIT or a large SORT, if only later clauses need whole documents.
 * The records of a search are not even fetched until then, if the index can supply the sort keys.
 */
export const lateDocumentMaterialization: Rule = {
  name: 'late-document-materialization',
  apply(pipeline, context) {
    const top = pipeline.findIndex((node) => node.type === 'sort' && node.top !== undefined);
    const sort = top < 0 ? largeSortIn(pipeline, context) : top;
    const limit = top < 0 ? sort : pipeline.indexOf(limitAfter(pipeline.slice(sort + 1))!);
    if (sort < 0 || limit < 0) return pipeline;
    const before = pipeline.slice(0, limit + 1);
    const after = pipeline.slice(limit + 1);
    const decoded: PlanNode[] = [];
    const rewritten = before.map((node, i): PlanNode => {
      if (node.type !== 'scan' || i > sort) return node;
      if (!canWait(node) && !hasManyHits(node, pipeline[sort] as SortNode, context)) return node;
      const { variable } = node;
      const between = Usage.of(variable, before.slice(i + 1));
      const later = Usage.of(variable, after);
      if (between.whole) return node;
      const needed = projections(shortestPaths(earlyUsage(node).paths), between.paths);
      const paths = needed.map(({ steps }) => steps);
      const known = new PathSet(paths);
      const isFetched =
        node.access.type === 'search' &&
        hasManyHits(node, pipeline[sort] as SortNode, context) &&
        canBeColumns(paths, node, node.access.index) &&
        (later.whole || !later.paths.every((path) => known.hasPrefixOf(path))) &&
        // A later fetch must find the same records.
        pipeline.every(hasNoEffects);
      if (!isFetched && !(canWait(node) && later.whole)) return node;
      const collection = isFetched ? node.collection : undefined;
      decoded.push({ type: 'materialize', id: context.id(), variable, collection });
      return { ...node, output: { document: isFetched ? 'uuid' : 'record', projections: needed } };
    });
    return decoded.length === 0 ? pipeline : [...rewritten, ...decoded, ...after];
  },
};

/** The position of a sort of one large collection, or −1. Records cannot be gathered from other shards. */
function largeSortIn(pipeline: Pipeline, { shards, statistics }: RuleContext): number {
  const [scan, sort] = pipeline.filter(({ type }) => type !== 'let' && type !== 'filter');
  const isLarge =
    scan?.type === 'scan' &&
    scan.access.type === 'full' &&
    statistics.approximateCount(scan.collection) >= thresholds.encodedSortRowsMin;
  return isLarge && shards === 1 && sort?.type === 'sort' ? pipeline.indexOf(sort) : -1;
}

function canWait({ output, access }: ScanNode): boolean {
  return output.document === 'late' && access.type !== 'hash';
}

function hasManyHits(
  { access, output }: ScanNode,
  { top }: SortNode,
  context: RuleContext,
): boolean {
  if (access.type !== 'search' || access.wanted !== undefined || output.document === 'early')
    return false;
  const kept = context.parameters.peek(top!);
  return typeof kept === 'number' && (access.rows ?? 0) > 2 * kept;
}
