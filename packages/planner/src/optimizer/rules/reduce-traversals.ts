import { literalValue, mapOperands } from '@themisdb/expression';
import { reference } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { TraversalNode } from '../../plan/graph/graph-node.ts';
import type { CollectNode, Pipeline, PlanAggregate, PlanNode } from '../../plan/node.ts';
import { mapPipeline } from '../../plan/rewrite.ts';
import { sameExpression } from '../../plan/show.ts';
import { call } from '../../plan/static-types.ts';
import { eachNode } from '../../plan/strategy.ts';
import { variablesOfPipeline } from '../../plan/variables.ts';
import { hasNoEffects, isRowByRow } from '../joins/join-graph.ts';
import type { Rule } from '../rule.ts';

/**
 * Lets a traversal visit each vertex once instead of enumerating paths, if neither duplicates nor their order affect
 * the result. Also drops the unused columns of SQL's `traverse()`, so that their records are not read.
 */
export const reduceTraversals: Rule = {
  name: 'reduce-traversals',
  apply: (pipeline) => reduced(pipeline, false),
};

/** @param isSet Whether the returned values are only tested for membership. */
function reduced(pipeline: Pipeline, isSet: boolean): Pipeline {
  if (pipeline.at(-1)?.type !== 'return') return pipeline;
  const out = pipeline.map((node, i): PlanNode => {
    if (!eachNode([node]).some(({ type }) => type === 'traversal')) return node;
    const rest = pipeline.slice(i + 1);
    if (node.type === 'traversal') return visitingOnce(node, rest, isSet);
    if (node.type === 'derived') return reducedTable(node, rest, isSet);
    if (node.type !== 'subquery') return node;
    const others = substituted(rest, (part) =>
      part.type === 'Binary' &&
      /^(NOT )?IN$/.test(part.operator) &&
      isVariable(part.right, node.variable)
        ? part.left
        : undefined,
    );
    const body = variablesOfPipeline(others).has(node.variable)
      ? node.body
      : reduced(node.body, true);
    return body === node.body ? node : { ...node, body };
  });
  return out.every((node, i) => node === pipeline[i]) ? pipeline : out;
}

function reducedTable(
  node: Extract<PlanNode, { type: 'derived' }>,
  rest: Pipeline,
  isSet: boolean,
): PlanNode {
  const [body, another] = node.bodies;
  const last = body!.at(-1);
  if (another !== undefined || node.keys !== undefined || !hasNoEffects(node)) return node;
  if (last?.type !== 'return' || last.distinct || last.value.type !== 'Array') return node;
  const { elements, span } = last.value;
  const used = new Set<number>();
  const consumers = substituted(rest, (part) => {
    if (
      part.type !== 'Index' ||
      !isVariable(part.object, node.variable) ||
      part.index.type !== 'Number'
    )
      return undefined;
    used.add(Number(part.index.value));
    return elements[Number(part.index.value)];
  });
  if (variablesOfPipeline(consumers).has(node.variable)) return node;
  const nodes = body!
    .slice(0, -1)
    .map((each, i, all) =>
      each.type === 'traversal'
        ? visitingOnce(each, [...all.slice(i + 1), ...consumers], isSet)
        : each,
    );
  const kept = elements.map((each, i): Expression => (used.has(i) ? each : { type: 'Null', span }));
  return { ...node, bodies: [[...nodes, { ...last, value: { ...last.value, elements: kept } }]] };
}

function visitingOnce(node: TraversalNode, rest: Pipeline, isSet: boolean): TraversalNode {
  const end = rest.findIndex((each) => !isRowByRow(each));
  const last = rest[end];
  const consumer = last?.type === 'collect' ? withoutLeastDepth(last, node) : last;
  const ignoresDuplicates =
    consumer?.type === 'collect'
      ? (consumer.into ?? consumer.count) === undefined && consumer.aggregates.every(isIdempotent)
      : consumer?.type === 'return' && isSet;
  if (!ignoresDuplicates || !isPlain(node)) return node;
  const consumers = [...rest.slice(0, end), consumer!];
  const used = variablesOfPipeline(consumers);
  const usesPath = [node.edge, node.path].some((name) => name !== undefined && used.has(name));
  return usesPath || !consumers.every(hasNoEffects)
    ? node
    : { ...node, order: 'bfs', visitsOnce: true };
}

/** Whether the traversal ends in exactly the vertices that are near enough to its start. */
function isPlain(node: TraversalNode): boolean {
  const { edges, vertexCollections } = node.graph;
  const min = literalValue(node.min);
  return (
    (min === 0 || min === 1) &&
    literalValue(node.max) !== 1 &&
    node.order !== 'weighted' &&
    node.uniqueVertices === 'none' &&
    node.uniqueEdges === 'path' &&
    node.tests.length === 0 &&
    node.prune === undefined &&
    vertexCollections === undefined &&
    edges.every(({ direction }) => direction === edges[0]!.direction)
  );
}

/** Whether an aggregate ignores duplicates and their order. */
export function isIdempotent({ function: name, extreme }: PlanAggregate): boolean {
  return extreme !== undefined || /^(MIN|MAX|COUNT_(DISTINCT|UNIQUE)|SORTED_UNIQUE)$/.test(name);
}

/** Removes `min(depth)`, which a breadth-first search preserves. */
function withoutLeastDepth(
  node: CollectNode,
  { path, start: { span } }: TraversalNode,
): CollectNode {
  if (path === undefined) return node;
  const depth = call('LENGTH', {
    type: 'Member',
    span,
    object: reference(path, span),
    name: 'edges',
  });
  const isLeastDepth = ({ function: name, argument, extreme }: PlanAggregate): boolean =>
    extreme === undefined
      ? name === 'MIN' && sameExpression(argument, depth)
      : !extreme.descending && sameExpression(argument, { type: 'Array', span, elements: [depth] });
  return { ...node, aggregates: node.aggregates.filter((each) => !isLeastDepth(each)) };
}

function isVariable(node: Expression, name: string): boolean {
  return node.type === 'Reference' && node.name === name;
}

function substituted(
  nodes: Pipeline,
  replace: (part: Expression) => Expression | undefined,
): Pipeline {
  const visit = (part: Expression): Expression => replace(part) ?? mapOperands(part, visit);
  return mapPipeline(nodes, visit);
}
