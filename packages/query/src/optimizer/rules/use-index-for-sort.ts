import { isPersistent, type IndexInfo } from '@themisdb/storage';
import { asAccess, sameSteps } from '../../plan/attribute-access.ts';
import { isNotNull } from '../choose-access.ts';
import { costs } from '../cost-factors.ts';
import { estimateAccess, selectivityOf } from '../cost.ts';
import { indexedAttributes, plannedPaths } from '../indexed-expressions.ts';
import type {
  IndexAccess,
  IndexRangePlan,
  Pipeline,
  PlanNode,
  ScanNode,
  SortNode,
} from '../../plan/node.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { limitAfter } from './sort-limit.ts';

/** Removes a SORT if the scan can read its rows in that order from an index at a lower cost. */
export const useIndexForSort: Rule = {
  name: 'use-index-for-sort',
  apply(pipeline, context) {
    const at = pipeline.findIndex((node) => node.type === 'sort');
    if (at < 0) return pipeline;
    const sort = pipeline[at] as SortNode;
    const first = pipeline.findIndex((node) => loops.includes(node.type));
    const scan = pipeline[first];
    if (first > at || scan?.type !== 'scan' || !context.indexesReadable) return pipeline;
    if (!pipeline.slice(0, at).every(keepsOrder)) return pipeline;
    const access = orderedAccess(scan, sort, pipeline, context);
    if (access === undefined) return pipeline;
    const sorted: ScanNode = { ...scan, access };
    return [
      ...pipeline.slice(0, first),
      sorted,
      ...pipeline.slice(first + 1, at),
      ...pipeline.slice(at + 1),
    ];
  },
};

const loops: readonly PlanNode['type'][] = [
  'derived',
  'function-scan',
  'scan',
  'enumerate',
  'analysis',
  'traversal',
  'path-search',
];

/** Whether a node preserves the order of its input. Nested loops do, because they process outer rows in order. */
function keepsOrder(node: PlanNode): boolean {
  return orderKeepers.includes(node.type);
}

const orderKeepers: readonly PlanNode['type'][] = [
  'derived',
  'function-scan',
  'join',
  'scan',
  'enumerate',
  'analysis',
  'traversal',
  'path-search',
  'filter',
  'let',
  'lookup',
  'count',
  'subquery',
];

function orderedAccess(
  scan: ScanNode,
  sort: SortNode,
  pipeline: Pipeline,
  context: RuleContext,
): IndexAccess | undefined {
  const asIndexed = indexedAttributes(scan);
  const keys = sort.keys.map((key) => asAccess(asIndexed(key.expression)));
  const reverse = sort.keys[0]!.descending;
  if (keys.some((key) => key?.variable !== scan.variable || key.steps.length === 0))
    return undefined;
  if (sort.keys.some((key) => key.descending !== reverse)) return undefined;
  const steps = keys.map((key) => key!.steps);
  if (scan.access.type === 'index') {
    const [range, ...others] = scan.access.ranges;
    if (others.length > 0 || !isOrdered(range!, steps)) return undefined;
    return { ...scan.access, reverse };
  }
  if (scan.access.type !== 'full' || scan.hint?.disable === true) return undefined;
  const index = scan.collection.indexes.find(
    (each) => isWholeIndex(scan, each) && isOrdered(whole(each), steps),
  );
  if (index === undefined) return undefined;
  const access: IndexAccess = {
    type: 'index',
    ranges: [whole(index)],
    reverse,
    covering: false,
    deduplicate: false,
  };
  return isCheaper(scan, access, pipeline, context) ? access : undefined;
}

/** Whether the index has exactly one entry for every entity. */
function isWholeIndex({ collection }: ScanNode, index: IndexInfo): boolean {
  const expands = index.paths.some((path) => path.expandAfter !== undefined);
  const omits = index.sparse && !index.paths.every((path) => isNotNull(collection, path));
  return isPersistent(index) && index.state === 'ready' && !omits && !expands;
}

function whole(index: IndexInfo): IndexRangePlan {
  return { index, equal: [], lower: undefined, upper: undefined };
}

/** Whether the entries of a range come in the order of these attributes. */
function isOrdered(
  { index, equal }: IndexRangePlan,
  steps: readonly (readonly string[])[],
): boolean {
  let matched = 0;
  for (const [i, path] of plannedPaths(index).entries()) {
    if (matched === steps.length) break;
    const isFixed = equal[i] !== undefined && !equal[i].many;
    const isKey = path.expandAfter === undefined && sameSteps(path.steps, steps[matched]!);
    if (isKey) matched++;
    else if (!isFixed) return false;
  }
  return matched === steps.length;
}

/**
 * Whether the ordered index scan is cheaper than scanning and sorting. Reading a whole index costs more
 * than a full scan, but a LIMIT ends it early.
 */
function isCheaper(
  scan: ScanNode,
  access: IndexAccess,
  pipeline: Pipeline,
  context: RuleContext,
): boolean {
  const full = estimateAccess({ type: 'full' }, scan, context.statistics);
  const byIndex = estimateAccess(access, scan, context.statistics);
  const at = pipeline.findIndex((node) => node.type === 'sort');
  const limit = limitAfter(pipeline.slice(at + 1));
  let kept = 1;
  for (const node of pipeline.slice(0, at))
    if (node.type === 'filter') kept *= selectivityOf(node.condition);
  const wanted =
    limit?.count.type === 'Number'
      ? Number(limit.count.value)
      : limit === undefined
        ? Infinity
        : 100;
  const read = Math.min(1, wanted / Math.max(1, full.rows * kept));
  const sorted = full.rows * kept * costs.row * Math.log2(Math.max(2, full.rows * kept));
  return byIndex.cost * read < Math.max(full.cost + sorted, smallCost);
}

const smallCost = 200;
