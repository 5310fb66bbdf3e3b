import { literalValue, mapOperands } from '@themisdb/expression';
import { reference } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { StepTest, TraversalNode } from '../../plan/graph/graph-node.ts';
import type { CollectNode, Pipeline, PlanAggregate, PlanNode } from '../../plan/node.ts';
import { mapPipeline } from '../../plan/rewrite.ts';
import { sameExpression } from '../../plan/show.ts';
import { call } from '../../plan/static-types.ts';
import { eachNode } from '../../plan/strategy.ts';
import { variablesOfPipeline } from '../../plan/variables.ts';
import { stepTestOf } from '../graph/condition.ts';
import { hasNoEffects, isRowByRow } from '../joins/join-graph.ts';
import type { Rule } from '../rule.ts';

/**
 * Lets a traversal visit each vertex once instead of enumerating paths, if neither duplicates nor their order affect
 * the result. Also drops the unused columns of SQL's `traverse()`, so that their records are not read.
 */
export const reduceTraversals: Rule = {
  name: 'reduce-traversals',
  apply: (pipeline) =>
    pipeline.at(-1)?.type === 'return' ? reduced(pipeline, [], false) : pipeline,
};

/**
 * @param after The nodes of an outer query that consume the rows.
 * @param isSet Whether the values that are finally returned are only tested for membership.
 */
function reduced(pipeline: Pipeline, after: Pipeline, isSet: boolean): Pipeline {
  let out = pipeline;
  for (let i = pipeline.length - 1; i >= 0; i--) {
    const node = out[i]!;
    if (!eachNode([node]).some(({ type }) => type === 'traversal')) continue;
    const rest = [...out.slice(i + 1), ...after];
    if (node.type === 'traversal') {
      const tests = testsOfEveryStep(node, out.slice(i + 1));
      const isKept = (each: PlanNode): boolean => !tests.has(each);
      if (!canVisitOnce(node) || !needsNoPaths(node, rest.filter(isKept), isSet)) continue;
      const all = [...node.tests, ...tests.values()];
      out = out.with(i, { ...node, tests: all, order: 'bfs', visitsOnce: true }).filter(isKept);
    } else {
      const changed =
        node.type === 'derived' ? reducedTable(node, rest, isSet) : reducedTest(node, rest);
      if (changed !== node) out = out.with(i, changed);
    }
  }
  return out;
}

/** Reduces the subquery of `IN`, or the body of a semi-join or anti-join. */
function reducedTest(node: PlanNode, rest: Pipeline): PlanNode {
  if (node.type !== 'subquery' && (node.type !== 'join' || node.kind === 'left')) return node;
  const others = substituted(rest, (part) =>
    part.type === 'Binary' &&
    /^(NOT )?IN$/.test(part.operator) &&
    isVariable(part.right, node.variable)
      ? part.left
      : undefined,
  );
  const body = variablesOfPipeline(others).has(node.variable)
    ? node.body
    : reduced(node.body, [], true);
  return body === node.body ? node : { ...node, body };
}

function reducedTable(
  node: Extract<PlanNode, { type: 'derived' }>,
  rest: Pipeline,
  isSet: boolean,
): PlanNode {
  if ((node.keys ?? node.recursion) !== undefined || !hasNoEffects(node)) return node;
  const bodies = node.bodies.map((body): Pipeline => {
    const last = body.at(-1);
    if (last?.type !== 'return' || last.distinct) return body;
    const { value } = last;
    const used = new Set<number | 'all'>();
    const consumers = substituted(rest, (part) => {
      if (isVariable(part, node.variable)) {
        used.add('all');
        return value;
      }
      if (value.type !== 'Array' || part.type !== 'Index') return undefined;
      if (!isVariable(part.object, node.variable) || part.index.type !== 'Number') return undefined;
      used.add(Number(part.index.value));
      return value.elements[Number(part.index.value)];
    });
    const nodes = reduced(body.slice(0, -1), consumers, isSet);
    if (value.type !== 'Array' || used.has('all')) return [...nodes, last];
    const elements = value.elements.map((each, i): Expression =>
      used.has(i) ? each : { type: 'Null', span: value.span },
    );
    return [...nodes, { ...last, value: { ...value, elements } }];
  });
  return { ...node, bodies };
}

/** The filters right after a traversal that test all edges or vertices of a path. They only remove parts of the graph. */
function testsOfEveryStep(node: TraversalNode, rest: Pipeline): Map<PlanNode, StepTest> {
  const tests = new Map<PlanNode, StepTest>();
  for (const each of rest) {
    if (each.type !== 'filter') break;
    const test = stepTestOf(each.condition, node, `#every${each.id}`);
    if (test?.at === 'every') tests.set(each, test);
  }
  return tests;
}

/** Whether the result depends only on the set of the vertices, and on the least depth of each. */
function needsNoPaths(node: TraversalNode, rest: Pipeline, isSet: boolean): boolean {
  const end = rest.findIndex((each) => !isRowByRow(each) && each.type !== 'sort');
  const last = rest[end];
  if (last === undefined) return false;
  const consumer = last.type === 'collect' ? withoutLeastDepth(last, node) : last;
  const isUnique = node.uniqueVertices === 'global';
  const ignoresDuplicates =
    consumer.type === 'collect'
      ? consumer.into === undefined &&
        (isUnique || consumer.count === undefined) &&
        consumer.aggregates.every(isIdempotent)
      : consumer.type === 'return'
        ? isSet || (consumer.distinct && node.order === 'dfs')
        : isExistenceTest(consumer, rest[end + 1]);
  const consumers = [...rest.slice(0, end), consumer];
  const used = variablesOfPipeline(consumers);
  const usesPath = [node.edge, node.path].some((name) => name !== undefined && used.has(name));
  return ignoresDuplicates && !usesPath && consumers.every(hasNoEffects);
}

/** Matches `LIMIT 1 RETURN true`. */
function isExistenceTest(limit: PlanNode, next: PlanNode | undefined): boolean {
  return (
    limit.type === 'limit' &&
    !limit.fullCount &&
    literalValue(limit.count) === 1 &&
    (limit.offset === undefined || literalValue(limit.offset) === 0) &&
    next?.type === 'return' &&
    literalValue(next.value) !== undefined
  );
}

/** Whether the traversal ends in exactly the vertices that are near enough to its start. */
function canVisitOnce(node: TraversalNode): boolean {
  const { edges, vertexCollections } = node.graph;
  const min = literalValue(node.min);
  const undirected = edges.filter(({ direction }) => direction === 'ANY').length;
  const findsCycles =
    undirected === 0 || (undirected === edges.length && vertexCollections === undefined);
  return (
    node.visitsOnce === undefined &&
    (min === undefined || min === 0 || min === 1) &&
    (findsCycles || min === 0 || node.uniqueVertices !== 'none') &&
    literalValue(node.max) !== 1 &&
    node.order !== 'weighted' &&
    node.tests.every(({ at }) => at === 'every') &&
    node.prune === undefined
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
