import { hasServerKeys } from '@themisdb/storage';
import type { Expression } from '../../plan/expression.ts';
import { isMovable } from '../../expression/movable.ts';
import type { CollectNode, GatherNode, Pipeline, PlanNode, ScanNode } from '../../plan/node.ts';
import { reference } from '../../plan/build.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { Usage } from '../../plan/usage.ts';
import { definitionsOf, expressionsOf, variablesOfPipeline } from '../../plan/variables.ts';
import { usesGlobalIndex } from '../../plan/route.ts';

/**
 * Pushes the first part of a query down to every shard (scatter-gather): a scan with its filters, optionally followed
 * by a partial aggregation or a top-k sort. This reduces network traffic and the coordinator's work.
 */
export const gatherFromShards: Rule = {
  name: 'gather-from-shards',
  apply(pipeline, context) {
    // Skip a subquery that runs repeatedly, because it would contact all shards for every outer row.
    if (context.shards === 1 || context.repeats > 1) return pipeline;
    const at = pipeline.findIndex((node) => !givesOneRow(node));
    const scan = pipeline[at];
    if (scan?.type !== 'scan' || !canRunOnShard(scan)) return pipeline;
    let end = at + 1;
    while (isForEachRow(pipeline[end])) end++;
    const split = splitAt(pipeline, { at, end, scan }, context);
    if (split === undefined) return pipeline;
    return [...pipeline.slice(0, at), gather(split, scan, context), ...split.rest];
  },
};

interface Split {
  readonly body: Pipeline;
  readonly rest: Pipeline;
}

interface Found {
  readonly at: number;
  /** The position after the last FILTER or LET that can run on the shards together with the scan. */
  readonly end: number;
  readonly scan: ScanNode;
}

function splitAt(pipeline: Pipeline, found: Found, context: RuleContext): Split | undefined {
  const { at, end, scan } = found;
  const body = pipeline.slice(at, end);
  const next = pipeline[end];
  const rest = pipeline.slice(end + 1);
  if (next?.type === 'collect' && canBeSplit(next, scan)) {
    const { partial, whole } = inTwoStages(next, context);
    return { body: [...body, partial], rest: [whole, ...rest] };
  }
  if (next?.type === 'sort' && next.top !== undefined && isEachMovable(next)) {
    const decodes = (node: PlanNode): boolean =>
      node.type === 'materialize' && node.variable === scan.variable;
    const sort = { ...next, id: context.id() };
    return {
      body: [...body, sort, ...rest.filter(decodes)],
      rest: [next, ...rest.filter((node) => !decodes(node))],
    };
  }
  // An index scan may have been chosen for its order, which concatenating the shards' rows would lose.
  if (scan.access.type === 'index' || scan.access.type === 'kind') return undefined;
  if (scan.output.document === 'record') return undefined;
  const isFiltered = scan.filters.length > 0 || body.some(({ type }) => type === 'filter');
  return isFiltered ? { body, rest: pipeline.slice(end) } : undefined;
}

function gather({ body, rest }: Split, scan: ScanNode, context: RuleContext): GatherNode {
  const used = variablesOfPipeline(rest);
  const variables = new Set(body.flatMap(definitionsOf).filter((name) => used.has(name)));
  const last = body.at(-1)!;
  const isGrouped = last.type === 'collect';
  const usage = Usage.of(scan.variable, rest);
  const { document, projections } = scan.output;
  if (isGrouped || document === 'none') variables.delete(scan.variable);
  const isUsed = (steps: readonly string[]): boolean =>
    usage.paths.some((path) => steps.every((step, i) => step === path[i]));
  return {
    type: 'gather',
    id: context.id(),
    collection: scan.collection,
    shards: context.shards,
    body,
    variables: [...(isGrouped ? definitionsOf(last) : variables)],
    projections:
      isGrouped || document !== 'none'
        ? []
        : projections
            .filter(({ steps }) => isUsed(steps))
            .map(({ steps }) => ({ variable: scan.variable, steps })),
  };
}

/** Whether a node turns a single input row into a single output row. */
function givesOneRow(node: PlanNode): boolean {
  return ['let', 'count', 'lookup', 'subquery'].includes(node.type);
}

function canRunOnShard(scan: ScanNode): boolean {
  // Do not send the query to all shards if the scan needs only some of them. That is the case if it
  // filters on a shard key, or if its namespace is co-located on one shard.
  if (scan.routes !== undefined || scan.collection.colocatedIn !== undefined) return false;
  if (usesGlobalIndex(scan.access)) return false;
  // Attributes are decrypted on the node that authenticated the caller. The shards would compare ciphertext.
  if (hasServerKeys(scan.collection)) return false;
  return ['full', 'index', 'kind', 'points'].includes(scan.access.type) && isEachMovable(scan);
}

function isForEachRow(node: PlanNode | undefined): boolean {
  return (node?.type === 'filter' || node?.type === 'let') && isEachMovable(node);
}

function isEachMovable(node: PlanNode): boolean {
  return expressionsOf(node).every(isMovable);
}

function canBeSplit(node: CollectNode, { access }: ScanNode): boolean {
  // A reverse index scan may have replaced a descending SORT. Merging partial groups would lose that order.
  const isReverse = node.method === 'sorted' && access.type === 'index' && access.reverse;
  return node.into === undefined && !isReverse && isEachMovable(node);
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
      method: 'hash',
      ordered: node.ordered || node.method === 'sorted',
      groups: node.groups.map(({ variable, value }) => {
        return { variable, value: own(variable, value) };
      }),
      aggregates: node.aggregates.map((aggregate) => {
        return { ...aggregate, argument: own(aggregate.variable, aggregate.argument) };
      }),
    },
  };
}
