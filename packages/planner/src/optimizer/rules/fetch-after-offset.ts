import { thresholds } from '@themisdb/base';
import type { PlanNode } from '../../plan/node.ts';
import { shortestPaths, Usage } from '../../plan/usage.ts';
import { hasNoEffects } from '../joins/join-graph.ts';
import type { Rule } from '../rule.ts';
import type { Known } from '../statistics/parameters.ts';
import { earlyUsage, projections } from './reduce-extraction-to-projection.ts';
import { limitAfter } from './sort-limit.ts';
import { isCovered } from './use-covering-index.ts';

/** Skips the rows before an OFFSET in the index, if that has all that the filters need, and fetches only the others. */
export const fetchAfterOffset: Rule = {
  name: 'fetch-after-offset',
  apply(pipeline, context) {
    const at = pipeline.findLastIndex(({ type }) => type === 'scan');
    const scan = pipeline[at];
    const limit = limitAfter(pipeline.slice(at + 1));
    if (scan?.type !== 'scan' || scan.access.type !== 'index' || limit?.offset === undefined)
      return pipeline;
    const { variable, collection, access } = scan;
    const end = pipeline.indexOf(limit) + 1;
    const filtered = earlyUsage(scan);
    const between = Usage.of(variable, pipeline.slice(at + 1, end));
    const later = Usage.of(variable, pipeline.slice(end));
    const needed = projections(shortestPaths(filtered.paths), between.paths);
    const paths = needed.map(({ steps }) => steps);
    const isWorthwhile =
      ['none', 'late'].includes(scan.output.document) &&
      !between.whole &&
      isCovered(scan, access, paths) &&
      (later.whole || !isCovered(scan, access, later.paths)) &&
      collection.encryption === undefined &&
      // The later fetch must find the same records, and tests the policies again.
      context.statistics.volatilePolicies?.has(collection.id) !== true &&
      pipeline.every(hasNoEffects) &&
      context.parameters.assume('skips many', [limit.offset], skipsMany);
    if (!isWorthwhile) return pipeline;
    const fetch: PlanNode = { type: 'materialize', id: context.id(), variable, collection };
    const keepsEntry = pipeline[at + 1] === limit;
    return pipeline
      .with(at, { ...scan, output: { document: 'uuid', keepsEntry, projections: needed } })
      .toSpliced(end, 0, fetch);
  },
};

function skipsMany([offset]: readonly Known[]): boolean {
  return typeof offset === 'number' && offset >= thresholds.skippedRowsMin;
}
