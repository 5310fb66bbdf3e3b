import { determinesPrefix } from '@themisdb/catalog';
import { isMovable } from '@themisdb/expression';
import { asAccess } from '../../plan/attribute-access.ts';
import type { Expression } from '../../plan/expression.ts';
import type { EqualBound, Pipeline, PlanNode, Route, ScanNode } from '../../plan/node.ts';
import { isFixed } from '../../plan/route.ts';
import { definitionsOf, variablesOf } from '../../plan/variables.ts';
import { mapNested, type Rule } from '../rule.ts';

/**
 * Restricts a scan that filters on its shard key with `==` or `IN` to the shards that store those
 * values. The rule follows chains of equalities, also into subqueries. For example, `o.tenant == @t AND
 * c.tenant == o.tenant` restricts both scans to the shard of `@t`.
 *
 * The shards are determined at run time, so a cached plan works for any value of `@t`, even after data
 * has moved between shards.
 */
export const routeByShardKey: Rule = {
  name: 'route-by-shard-key',
  apply: (pipeline) => withRoutes(pipeline, []),
};

/** `subject == value` or `subject IN value`, where the subject is a variable or one of its attributes. */
interface Fact extends EqualBound {
  readonly subject: string;
}

/** Adds routes to the scans of a pipeline. `outer` lists the facts that hold for every input row. */
function withRoutes(pipeline: Pipeline, outer: readonly Fact[]): Pipeline {
  const factsBefore = (at: number): Fact[] => {
    // COLLECT ends the scope of earlier variables.
    const start = pipeline.slice(0, at).findLastIndex(({ type }) => type === 'collect') + 1;
    return [...(start === 0 ? outer : []), ...pipeline.slice(start, at).flatMap(factsOf)];
  };
  let out = mapNested(pipeline, (inner, at) => {
    const node = pipeline[at]!;
    // The result of such a node serves all rows, so it must not depend on one.
    const isShared =
      node.type === 'subquery' ? node.once : node.type === 'derived' && node.keys !== undefined;
    return isShared ? inner : withRoutes(inner, factsBefore(at));
  });
  for (const [at, node] of pipeline.entries()) {
    if (node.type !== 'scan' || node.collection.shardKey === undefined) continue;
    const rest = pipeline.slice(at);
    const end = rest.findIndex((each) => !allowsFilterPushdown(each));
    const facts = [
      ...factsBefore(at),
      ...rest.slice(0, end < 0 ? undefined : end).flatMap(factsOf),
    ];
    const routes = routesOf(node, facts, new Set(rest.flatMap(definitionsOf)));
    if (routes.length > 0) out = out.with(at, { ...node, routes });
  }
  return out;
}

/**
 * Whether a later filter may be applied before this node without changing the query's result or side
 * effects.
 */
function allowsFilterPushdown(node: PlanNode): boolean {
  if (node.type === 'subquery') return !node.modifies;
  if (node.type === 'let') return isMovable(node.value);
  if (node.type === 'filter') return isMovable(node.condition);
  return [
    'scan',
    'enumerate',
    'lookup',
    'traversal',
    'path-search',
    'count',
    'derived',
    'join',
  ].includes(node.type);
}

function factsOf(node: PlanNode): Fact[] {
  if (node.type === 'scan') return node.covered.flatMap(factsOfCondition);
  return node.type === 'filter' ? factsOfCondition(node.condition) : [];
}

function factsOfCondition(condition: Expression): Fact[] {
  if (condition.type !== 'Binary' || !isMovable(condition)) return [];
  const { operator, left, right } = condition;
  const fact = (side: Expression, value: Expression): Fact[] => {
    const subject = subjectOf(side);
    return subject === undefined ? [] : [{ subject, value, many: operator === 'IN' }];
  };
  if (operator === 'IN') return fact(left, right);
  return operator === '==' ? [...fact(left, right), ...fact(right, left)] : [];
}

function subjectOf(expression: Expression): string | undefined {
  const access = asAccess(expression);
  return access && JSON.stringify([access.variable, ...access.steps]);
}

/**
 * Returns the conditions (routes) from which a scan can compute its shard key values. The first is the
 * most selective one. If its value differs from row to row, the best condition whose value is constant
 * for the whole query is returned too. No route uses the variables in `undefinedYet`, which have no
 * value when the scan starts.
 */
function routesOf(
  { collection, variable }: ScanNode,
  facts: readonly Fact[],
  undefinedYet: ReadonlySet<string>,
): Route[] {
  const routes: Route[] = [];
  for (const attribute of [collection.shardKey!, '_key', '_from', '_to']) {
    if (!determinesPrefix(collection, attribute)) continue;
    // A time series scan returns points, which do not carry the `_key` of their series.
    if (attribute === '_key' && collection.model === 'timeseries') continue;
    // Compute the transitive closure of the expressions that equal the attribute. The set grows during
    // the loop.
    const equals = new Set([JSON.stringify([variable, attribute])]);
    for (const known of equals)
      for (const { subject, value, many } of facts) {
        if (subject !== known) continue;
        if (!many) equals.add(subjectOf(value) ?? known);
        if (![...variablesOf(value)].some((name) => undefinedYet.has(name)))
          routes.push({ attribute, value, many });
      }
  }
  const rank = (route: Route): number => (route.many ? 2 : 0) + (isFixed(route) ? 0 : 1);
  routes.sort((a, b) => rank(a) - rank(b));
  const fixed = routes.find(isFixed);
  return routes.filter((route, i) => i === 0 || route === fixed);
}
