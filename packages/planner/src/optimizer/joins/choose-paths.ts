import { thresholds, type Steps } from '@themisdb/base';
import type { PlannedIndexKind } from '@themisdb/models';
import type { Pipeline, PlanNode } from '../../plan/node.ts';
import { eachNode } from '../../plan/strategy.ts';
import type { RuleContext } from '../rule.ts';
import { Estimator } from '../statistics/estimator.ts';
import { alternatives } from './alternatives.ts';
import { goalOf, limitOf, withoutOrder } from './goal.ts';
import { hasNoEffects, isRowByRow, JoinGraph } from './join-graph.ts';
import { JoinSearch } from './join-search.ts';
import { totalCost, type Demand, type Planned, type SearchContext } from './method.ts';
import { once } from './nested-methods.ts';
import { mendRoughOrder } from './rough-order.ts';

/** Another form of a pipeline must be this much cheaper. */
const gainMin = 1.5;
/** The number of other forms that are tried for a whole query. */
const alternativesMax = 40;
/** After this many pipelines, a nested one gets a single plan for all numbers of outer rows. */
const plansMax = 500;

/** The names by which `optimizer.rules` switches the choices of the search on and off, and EXPLAIN reports them. */
export function switchesFor(indexKinds: readonly PlannedIndexKind[]): readonly string[] {
  const kinds = (method: 'forFilter' | 'forSort', suffix: string): string[] =>
    indexKinds
      .filter(({ planner }) => planner?.[method] !== undefined)
      .map(({ type }) => `use-${type}-index${suffix}`);
  return [
    ...Object.keys(alternatives),
    'order-joins',
    ...kinds('forFilter', ''),
    'use-text-index',
    'use-text-index-for-sort',
    'use-time-series',
    'use-indexes',
    'use-exclusion-index',
    'hash-join',
    'hash-derived-tables',
    ...kinds('forSort', '-for-sort'),
    'use-vector-index',
    'use-index-for-sort',
    'limit-points-per-series',
  ];
}

/** The cost-based phase of the optimizer. It plans from the outside in, because the best plan depends on its use. */
export function* choosePaths(
  root: Pipeline,
  rules: RuleContext,
  onRequest?: SearchContext['onRequest'],
): Steps<Planned> {
  if (!eachNode(root).some(({ type }) => type === 'scan' || type === 'derived'))
    return { nodes: root, rows: 1, cost: 0, setupCost: 0, isSingle: false, uses: [] };
  const known = new Map<Pipeline, Map<string, Planned>>();
  const budget = { alternatives: alternativesMax, plans: plansMax };
  const context: SearchContext = {
    ...rules,
    onRequest,
    estimator: new Estimator(rules),
    *plan(pipeline, { runs, isOnce, wanted, mayGrow }) {
      // Similar demands share a plan.
      const size =
        budget.plans > 0
          ? [runs, wanted].map((rows) => Math.round(Math.log2(Math.max(1, rows))))
          : [];
      const key = `${isOnce} ${size.join()}`;
      const plans = known.get(pipeline) ?? new Map<string, Planned>();
      if (!plans.has(key)) {
        budget.plans--;
        known.set(
          pipeline,
          plans.set(
            key,
            yield* planBestForm(
              pipeline,
              { runs: Math.max(1, runs), isOnce, wanted, mayGrow },
              context,
              budget,
            ),
          ),
        );
      }
      return plans.get(key)!;
    },
  };
  return yield* context.plan(root, once);
}

function* planBestForm(
  written: Pipeline,
  demand: Demand,
  context: SearchContext,
  budget: { alternatives: number },
): Steps<Planned> {
  let [form, best] = [written, yield* planPipeline(written, demand, context)];
  const uses: string[] = [];
  for (const [name, rewrite] of Object.entries(alternatives))
    for (const node of context.isOn(name) ? written : []) {
      const cost = totalCost(best, demand.runs);
      // Reading one end of an index is never worse, and much better for a value that has more rows than most.
      const isSafe = node.type === 'collect';
      const at =
        (cost < thresholds.rewrittenCostMin && !isSafe) || budget.alternatives <= 0
          ? -1
          : form.indexOf(node);
      const other = at < 0 ? undefined : rewrite(form, at, context);
      if (at >= 0) yield;
      if (other === undefined) continue;
      budget.alternatives--;
      const planned = yield* planPipeline(other, demand, context);
      const isOrdered = isSafe && planned.uses.includes('use-index-for-sort');
      const costMax = isOrdered
        ? Math.max(cost * gainMin, thresholds.rewrittenCostMin)
        : cost / gainMin;
      const isBetter =
        totalCost(planned, demand.runs) < costMax ||
        (yield* costOfList(node, other, context)) < cost / gainMin;
      if (!isBetter) continue;
      [form, best] = [other, planned];
      uses.push(name);
    }
  return { ...best, uses: [...best.uses, ...uses] };
}

/**
 * The cost of the list that has replaced a correlated subquery in `form`, or Infinity. The share of the rows that pass
 * EXISTS is a rough estimate, which can make a LIMIT seem near. The cost of a list does not depend on it, so a cheap list is the safer form.
 */
function* costOfList(node: PlanNode, form: Pipeline, context: SearchContext): Steps<number> {
  const list = form.find(({ id }) => id === node.id);
  const isListed = node.type === 'subquery' && !node.once && list?.type === 'subquery' && list.once;
  return isListed ? totalCost(yield* context.plan(list.body, once), 1) : Infinity;
}

/** A pipeline alternates between joins and the nodes that concern all rows, such as SORT. */
function* planPipeline(pipeline: Pipeline, demand: Demand, context: SearchContext): Steps<Planned> {
  context.estimator.declare(pipeline);
  const parts: Planned[] = [];
  for (let rest = pipeline; rest.length > 0;) {
    const { rows = 1, isSingle = true } = parts.at(-1) ?? {};
    const end = rest.findIndex((node) => !isRowByRow(node));
    if (end === 0) {
      parts.push(yield* planWhole(rest[0]!, { rows, isSingle }, context));
      rest = rest.slice(1);
      continue;
    }
    const graph = new JoinGraph(end < 0 ? rest : rest.slice(0, end), context);
    const search = new JoinSearch(graph, { ...demand, rows, isSingle }, context);
    rest = rest.slice(graph.nodes.length);
    let join = yield* search.written(withoutOrder(rest, Infinity), 1);
    if (!join.isSingle) {
      const goal = goalOf({ graph, rest, rows: join.rows, wanted: demand.wanted, context });
      join = yield* search.best(goal, join.rows);
      const mended = mendRoughOrder(join, rest, goal.order, context);
      if (mended !== undefined) join = { ...join, nodes: mended.join };
      rest = mended?.rest ?? goal.rest(join.sorted);
    } else if (
      rest[0]?.type === 'sort' &&
      join.uses.includes('use-indexes') &&
      hasNoEffects(rest[0])
    )
      rest = rest.slice(1);
    parts.push(join);
  }
  return {
    ...parts.at(-1)!,
    nodes: parts.flatMap(({ nodes }) => nodes),
    cost: parts.reduce((sum, { cost }) => sum + cost, 0),
    setupCost: parts.reduce((sum, { setupCost }) => sum + setupCost, 0),
    uses: [...new Set(parts.flatMap(({ uses }) => uses))],
  };
}

/** Plans a node that is not part of a join. The cost of a sort or a grouping is included in that of the join before it. */
function* planWhole(
  node: PlanNode,
  { rows, isSingle }: Pick<Planned, 'rows' | 'isSingle'>,
  context: SearchContext,
): Steps<Planned> {
  const { estimator } = context;
  const plain = { nodes: [node], rows, cost: 0, setupCost: 0, isSingle, uses: [] };
  const reduced = (out: number): Planned => ({
    ...plain,
    nodes: [{ ...node, fanOut: rows > 0 ? out / rows : 1 } as PlanNode],
    rows: out,
  });
  if (node.type === 'upsert') {
    // The search must see the effects of earlier rows, so nothing of it can be reused.
    const [search, modify] = [
      yield* context.plan(node.search, once),
      yield* context.plan(node.modify, once),
    ];
    const nodes = [{ ...node, search: search.nodes, modify: modify.nodes }];
    return {
      ...plain,
      nodes,
      cost: rows * totalCost(search, 1),
      isSingle: false,
      uses: [...search.uses, ...modify.uses],
    };
  }
  if (node.type === 'collect') {
    if (node.groups.length === 0)
      return { ...plain, rows: 1, isSingle: node.fixedGroups === undefined };
    const values = isSingle ? [] : node.groups.map(({ value }) => value);
    return { ...reduced(estimator.groups(values, rows)), isSingle: false };
  }
  if (isSingle) return plain;
  if (node.type === 'limit') {
    const { count } = node;
    return {
      ...plain,
      rows: Math.min(rows, limitOf(count, context)),
      isSingle: count.type === 'Number' && count.value === 1,
    };
  }
  if (node.type !== 'return' || !node.distinct) return plain;
  return reduced(
    estimator.groups(node.value.type === 'Array' ? node.value.elements : [node.value], rows),
  );
}
