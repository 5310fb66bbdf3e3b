import { thresholds } from '@themisdb/base';
import { hasServerKeys } from '@themisdb/catalog';
import { isMovable, needsSession } from '@themisdb/expression';
import { asAccess } from '../../plan/attribute-access.ts';
import type { Expression } from '../../plan/expression.ts';
import type { CollectNode, GatherNode, Pipeline, PlanNode, ScanNode } from '../../plan/node.ts';
import { estimateAccess, estimatePipeline } from '../cost.ts';
import { reference } from '../../plan/build.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { Usage } from '../../plan/usage.ts';
import { eachNode } from '../../plan/strategy.ts';
import {
  definitionsOf,
  expressionsOf,
  isUncorrelated,
  variablesOfPipeline,
} from '../../plan/variables.ts';
import { usesGlobalIndex } from '../../plan/route.ts';

/**
 * Pushes the first part of a query down to the shards (scatter-gather): a scan with its filters and joins, optionally
 * followed by a partial aggregation or a top-k sort. This reduces network traffic and the coordinator's work.
 */
export const gatherFromShards: Rule = {
  name: 'gather-from-shards',
  apply(pipeline, context) {
    // Skip a subquery that runs repeatedly, because it would contact all shards for every outer row.
    if (context.shards === 1 || context.repeats > 1) return pipeline;
    const at = pipeline.findIndex((node) => !givesOneRow(node));
    const scan = pipeline[at];
    if (scan?.type !== 'scan' || !canRunOnShard(scan)) return pipeline;
    const nodes = pipeline.slice(at);
    if (isCheaperToReadDirectly(scan, nodes, context)) return pipeline;
    const position = `#${context.id()}`;
    for (const end of possibleEnds(nodes, context)) {
      const split = splitAt(nodes, end, position, context);
      if (split !== undefined)
        return [...pipeline.slice(0, at), gather(split, position, context), ...split.rest];
    }
    return pipeline;
  },
};

/**
 * Whether a few rows come from an index, and a fragment would save no round trip. That is so if this node leads all shards,
 * and under a policy, which keeps a fragment on this node. It is also so if each row then runs a subquery: after a
 * fragment, those would ask the shards one after another, whereas a program makes the reads of all rows together.
 */
function isCheaperToReadDirectly(
  { access, collection, cost = Infinity }: ScanNode,
  nodes: Pipeline,
  { statistics }: RuleContext,
): boolean {
  if (access.type !== 'index' && access.type !== 'search') return false;
  if (access.type === 'index' && access.top !== undefined) return true;
  const hasPolicy = (statistics.policyCost?.(collection) ?? 0) > 0;
  const readsForEachRow = (node: PlanNode): boolean =>
    (node.type === 'subquery' || node.type === 'derived') &&
    !isUncorrelated(node) &&
    eachNode([node]).some(({ type }) => type === 'scan');
  return (
    cost < thresholds.directRowsMax &&
    (!statistics.areShardsSpread || hasPolicy || eachNode(nodes).some(readsForEachRow))
  );
}

interface Split {
  readonly body: Pipeline;
  readonly rest: Pipeline;
}

/**
 * Returns the numbers of leading nodes that could form the fragment, longest first: the first scan with its
 * filters, and then each join that can follow on the same node.
 */
function possibleEnds(nodes: Pipeline, context: RuleContext): readonly number[] {
  const estimates = estimatePipeline(nodes, context.statistics);
  const ends: number[] = [];
  for (let end = 1; ; end++) {
    while (isForEachRow(nodes[end])) end++;
    ends.unshift(end);
    const next = nodes[end];
    const outerRows = estimates[end - 1]!.rows;
    if (next?.type === 'enumerate' && next.isSpooled !== true && isEachMovable(next)) continue;
    if (next?.type !== 'scan' || !canJoinOnShard(nodes[0] as ScanNode, next, outerRows, context))
      return ends;
  }
}

function canJoinOnShard(
  first: ScanNode,
  join: ScanNode,
  outerRows: number,
  context: RuleContext,
): boolean {
  const { access, collection } = join;
  if (outerRows < thresholds.joinedRowsPerShardMin * context.shards || !isEachMovable(join))
    return false;
  if (hasServerKeys(collection) || (collection.colocatedIn ?? collection.home) !== undefined)
    return false;
  if (access.type !== 'hash') return access.type === 'primary' || access.type === 'index';
  if (isColocatedJoin(first, join)) return true;
  const { rows } = estimateAccess(access.build, join, context.statistics);
  return rows <= Math.min(thresholds.broadcastRowsMax, outerRows);
}

/** Whether a hash join equates the shard keys of two collections, so that all matches of a row are on its own shard. */
export function isColocatedJoin(first: ScanNode, join: ScanNode): boolean {
  const isShardKey = (
    key: Expression,
    { variable, collection: { shardKey, colocatedIn } }: ScanNode,
  ): boolean => {
    const path = asAccess(key);
    return (
      colocatedIn === undefined &&
      path?.variable === variable &&
      path.steps.length === 1 &&
      path.steps[0] === shardKey &&
      !shardKey!.startsWith('_')
    );
  };
  return (
    join.access.type === 'hash' &&
    join.access.build.type === 'full' &&
    join.access.keys.some(({ inner, outer }) => isShardKey(inner, join) && isShardKey(outer, first))
  );
}

function splitAt(
  nodes: Pipeline,
  end: number,
  position: string,
  context: RuleContext,
): Split | undefined {
  const body = nodes.slice(0, end);
  const scans = scansOf(body);
  const scan = scans[0]!;
  const next = nodes[end];
  if (next?.type === 'sort' && next.presorted !== undefined) return undefined;
  const rest = nodes.slice(end + 1);
  if (next?.type === 'collect' && canBeSplit(next, scan)) {
    const { partial, whole } = inTwoStages(next, context);
    return { body: [...body, partial], rest: [whole, ...rest] };
  }
  // An index scan may have been chosen for its order, which concatenating the shards' rows would lose.
  const mayBeOrdered = scan.access.type === 'index' || scan.access.type === 'gin';
  if (next?.type === 'sort' && next.top !== undefined && isEachMovable(next)) {
    const decodes = (node: PlanNode): boolean =>
      node.type === 'materialize' && scans.some(({ variable }) => variable === node.variable);
    const sort = { ...next, id: context.id() };
    return {
      body: [...body, sort, ...rest.filter(decodes)],
      rest: [{ ...next, tieBreaker: position }, ...rest.filter((node) => !decodes(node))],
    };
  }
  const isLate = ({ output }: ScanNode): boolean => ['record', 'uuid'].includes(output.document);
  if (mayBeOrdered || scans.some(isLate)) return undefined;
  // A LIMIT probably needs only the first shard's rows, so the other nodes would join in vain.
  if (scans.length > 1)
    return next?.type === 'limit' ? undefined : { body, rest: nodes.slice(end) };
  // Enumerating an array only multiplies the rows to be sent.
  if (body.some(({ type }) => type === 'enumerate')) return undefined;
  const isFiltered = scan.filters.length > 0 || body.some(({ type }) => type === 'filter');
  return isFiltered ? { body, rest: nodes.slice(end) } : undefined;
}

function gather({ body, rest }: Split, position: string, context: RuleContext): GatherNode {
  const used = variablesOfPipeline(rest);
  const last = body.at(-1)!;
  const isGrouped = last.type === 'collect';
  const scans = scansOf(body);
  const projected = isGrouped ? [] : scans.filter(({ output }) => output.document === 'none');
  const isSent = (name: string): boolean =>
    used.has(name) && !projected.some(({ variable }) => variable === name);
  return {
    type: 'gather',
    id: context.id(),
    collection: scans[0]!.collection,
    shards: context.shards,
    body,
    position,
    variables: isGrouped ? definitionsOf(last) : body.flatMap(definitionsOf).filter(isSent),
    projections: projected.flatMap(({ variable, output }) => {
      const { paths } = Usage.of(variable, rest);
      return output.projections
        .filter(({ steps }) => paths.some((path) => steps.every((step, i) => step === path[i])))
        .map(({ steps }) => ({ variable, steps }));
    }),
  };
}

function scansOf(nodes: Pipeline): readonly ScanNode[] {
  return nodes.filter((node) => node.type === 'scan');
}

/** Whether a node turns a single input row into at most one output row. */
function givesOneRow(node: PlanNode): boolean {
  return ['let', 'count', 'lookup', 'subquery', 'filter'].includes(node.type);
}

export function canRunOnShard(scan: ScanNode): boolean {
  // Do not send the query to all shards if the scan needs only some of them. That is the case if it
  // filters on a shard key, or if the collection lies on one shard.
  const { colocatedIn, home } = scan.collection;
  if ((scan.routes ?? colocatedIn ?? home) !== undefined) return false;
  if (usesGlobalIndex(scan.access)) return false;
  // The shards would each read ahead, although the query needs only the first rows of them all.
  if (
    scan.firstRows !== undefined &&
    (scan.firstRows <= thresholds.directRowsMax || isOrdered(scan))
  )
    return false;
  // Attributes are decrypted on the node that authenticated the caller. The shards would compare ciphertext.
  if (hasServerKeys(scan.collection)) return false;
  const { access } = scan;
  const isSuitable =
    access.type === 'search'
      ? access.hasCandidates === true
      : ['full', 'index', 'gin', 'points'].includes(access.type);
  return isSuitable && isEachMovable(scan);
}

function isOrdered({ access }: ScanNode): boolean {
  return access.type === 'index' ? access.order !== undefined : access.type === 'gin';
}

function isForEachRow(node: PlanNode | undefined): boolean {
  return (node?.type === 'filter' || node?.type === 'let') && isEachMovable(node);
}

export function isEachMovable(node: PlanNode): boolean {
  return expressionsOf(node).every((each) => isMovable(each) && !needsSession(each));
}

function canBeSplit(node: CollectNode, { access }: ScanNode): boolean {
  // A reverse index scan may have replaced a descending SORT. Merging partial groups would lose that order.
  const isReverse =
    node.method === 'sorted' &&
    access.type === 'index' &&
    access.order?.some((each) => each.descending || each.isNullLargest) === true;
  // PUSH keeps every value in input order, so partial results would save nothing and lose that order.
  const keepsRows =
    node.into !== undefined || node.aggregates.some((each) => each.function === 'PUSH');
  return !keepsRows && !isReverse && isEachMovable(node);
}

function inTwoStages(
  node: CollectNode,
  context: RuleContext,
): { readonly partial: CollectNode; readonly whole: CollectNode } {
  const own = (variable: string, { span }: Expression): Expression => reference(variable, span);
  return {
    partial: {
      ...node,
      id: context.id(),
      stage: 'partial',
      method: node.method === 'count' ? 'count' : 'hash',
      ordered: false,
    },
    whole: {
      ...node,
      stage: 'whole',
      fanOut: 1,
      method: 'hash',
      ordered: node.ordered || node.method === 'sorted',
      groups: node.groups.map(({ variable, value }) => {
        return { variable, value: own(variable, value) };
      }),
      aggregates: node.aggregates.map((aggregate) => {
        const argument = own(aggregate.variable, aggregate.argument);
        return { ...aggregate, argument, total: undefined };
      }),
    },
  };
}
