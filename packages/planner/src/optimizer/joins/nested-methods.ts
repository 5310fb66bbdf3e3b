// The ways to run the steps of a join that are not scans. The pipelines inside them are planned for their use.

import type { Steps } from '@themisdb/base';
import { operandsOf } from '@themisdb/expression';
import { builtIn } from '@themisdb/sql';
import type { DerivedNode, JoinNode, PlanNode, SubqueryNode, FilterNode } from '../../plan/node.ts';
import { isUncorrelated } from '../../plan/variables.ts';
import { buildCost, costs } from '../cost-factors.ts';
import { estimateNode } from '../cost.ts';
import { acceptsFilters, withFilters } from '../rules/push-into-derived.ts';
import { shareMatching } from '../statistics/estimator.ts';
import { hasNoEffects, isLoop, type ReadyFilters } from './join-graph.ts';
import {
  withEstimate,
  type Demand,
  type Load,
  type Method,
  type Planned,
  type SearchContext,
} from './method.ts';
import { keyOf } from '../../plan/join-keys.ts';

const unnest = builtIn('unnest(anyarray)');

/** The nodes of a table in which no condition can use an index, such as a system table or a list of values. */
const unindexed = new Set<PlanNode['type']>(['function-scan', 'enumerate', 'filter', 'return']);

const assumedRounds = 10;
export const once: Demand = { runs: 1, isOnce: true, wanted: Infinity };

/** The ways to join a derived table: run it for each outer row, also with the join's conditions inside, or hash it. */
export class DerivedMethods {
  readonly #node: DerivedNode;
  readonly #filters: ReadyFilters;
  readonly #context: SearchContext;
  readonly #keys: readonly ReturnType<typeof keyOf>[];
  /** The filters that are no keys of a hash join. */
  readonly #residual: readonly FilterNode[];
  /** The table with the other filters inside, if they can reach an index there. */
  readonly #lateral: DerivedNode | undefined;
  /** A hashed table runs once, so its plan is the same after any steps. */
  #hashed: { readonly whole: Planned; readonly method: Method } | undefined;

  constructor(node: DerivedNode, filters: ReadyFilters, context: SearchContext) {
    this.#node = node;
    this.#filters = filters;
    this.#context = context;
    this.#keys = filters.nodes.map(({ condition }) => keyOf(condition, node.variable));
    this.#residual = filters.nodes.filter((_, i) => this.#keys[i] === undefined);
    const keyed = filters.nodes.filter((_, i) => this.#keys[i] !== undefined);
    const mayPush =
      keyed.length > 0 &&
      context.isOn('push-filters-into-subqueries') &&
      acceptsFilters(node) &&
      hasNoEffects(node) &&
      !node.bodies.flat().every(({ type }) => unindexed.has(type));
    this.#lateral = mayPush ? withFilters(node, keyed, context) : undefined;
  }

  *list(load: Load): Steps<Method[]> {
    const node = this.#node;
    const context = this.#context;
    const isHashed =
      node.keys !== undefined ||
      (!load.isOnce && isUncorrelated(node) && context.isOn('hash-derived-tables'));
    const { whole, method } = isHashed
      ? (this.#hashed ??= yield* this.#planHashed())
      : yield* this.#planRepeated(load);
    context.estimator.sizes.set(node.variable, whole.rows);
    if (this.#lateral === undefined) return [method];
    const lateral = yield* planDerived(this.#lateral, { ...load, wanted: Infinity }, context);
    // It is worth the risk of many more outer rows only if the conditions have reached an index.
    return lateral.cost + lateral.setupCost < (whole.cost + whole.setupCost) / 4
      ? [method, filtered(lateral, this.#residual, method.rows)]
      : [method];
  }

  *#planHashed(): Steps<{ whole: Planned; method: Method }> {
    const node = this.#node;
    const whole = yield* planDerived(node, once, this.#context);
    const keys = [...(node.keys ?? []), ...this.#keys.filter((key) => key !== undefined)];
    const nodes = [{ ...(whole.nodes[0] as DerivedNode), keys }];
    const method = {
      ...filtered({ ...whole, nodes }, this.#residual, this.#matchesIn(whole)),
      cost: costs.hash * (keys.length > 0 ? 1 : whole.rows),
      setupCost: whole.setupCost + whole.cost + buildCost(whole.rows),
      uses: node.keys ? whole.uses : [...whole.uses, 'hash-derived-tables'],
    };
    return { whole, method };
  }

  *#planRepeated(load: Load): Steps<{ whole: Planned; method: Method }> {
    const whole = yield* planDerived(this.#node, { ...load, wanted: Infinity }, this.#context);
    const rows = this.#matchesIn(whole);
    const first = { ...load, wanted: Math.max(1, whole.rows * load.share) };
    const read = load.share < 1 ? yield* planDerived(this.#node, first, this.#context) : whole;
    return { whole, method: filtered(read, this.#filters.nodes, rows) };
  }

  /** The estimated number of rows that join one outer row. */
  #matchesIn({ rows }: Planned): number {
    const { variable, keys } = this.#node;
    const { estimator } = this.#context;
    estimator.sizes.set(variable, rows);
    return keys ? 1 : rows * estimator.selectivity(this.#filters.independent, variable);
  }
}

function filtered(planned: Planned, filters: readonly FilterNode[], rows: number): Method {
  return { ...planned, nodes: withEstimate(planned.nodes[0]!, filters, rows), rows, sorted: 0 };
}

function* planDerived(node: DerivedNode, demand: Demand, context: SearchContext): Steps<Planned> {
  const parts: Planned[] = [];
  for (const body of node.bodies) {
    const rounds = node.recursion !== undefined && parts.length === 1 ? assumedRounds : 1;
    const part = yield* context.plan(
      body,
      rounds === 1
        ? demand
        : { runs: demand.runs * rounds, isOnce: false, wanted: Infinity, mayGrow: true },
    );
    if (node.recursion !== undefined && rounds === 1)
      context.estimator.sizes.set(node.recursion.working, part.rows);
    parts.push({ ...part, rows: part.rows * rounds, cost: part.cost * rounds });
  }
  const sum = (name: 'rows' | 'cost' | 'setupCost'): number =>
    parts.reduce((all, part) => all + part[name], 0);
  return {
    nodes: [{ ...node, bodies: parts.map(({ nodes }) => nodes) }],
    rows: sum('rows'),
    cost: sum('cost') + costs.subquery,
    setupCost: sum('setupCost'),
    isSingle: parts.length === 1 && parts[0]!.isSingle,
    uses: parts.flatMap(({ uses }) => uses),
  };
}

/** The only way to run any other step. */
export function* methodOf(
  node: PlanNode,
  filters: ReadyFilters,
  load: Load,
  context: SearchContext,
): Steps<Method> {
  const planned =
    node.type === 'join'
      ? yield* planJoin(node, load, context)
      : node.type === 'subquery'
        ? yield* planSubquery(node, load, context)
        : planPlain(node, context);
  const tests = filters.nodes.map((filter) => ({
    ...filter,
    fanOut: context.estimator.selectivity([filter.condition]),
  }));
  const rows = tests.reduce((all, { fanOut }) => all * fanOut, planned.rows);
  return { ...planned, nodes: [...planned.nodes, ...tests], rows, sorted: 0 };
}

function* planJoin(node: JoinNode, load: Load, context: SearchContext): Steps<Planned> {
  const { kind } = node;
  const endsAtMatch = kind !== 'left' && node.body.filter(isLoop).length === 1;
  let body = yield* context.plan(node.body, { ...load, wanted: endsAtMatch ? 1 : Infinity });
  if (kind === 'left' && load.share < 1 && !body.isSingle)
    body = yield* context.plan(node.body, { ...load, wanted: Math.max(1, body.rows * load.share) });
  const rows = kind === 'left' ? Math.max(1, body.rows) : shareMatching(kind, body.rows);
  return {
    ...body,
    nodes: [{ ...node, body: body.nodes, fanOut: rows }],
    rows,
    isSingle: kind !== 'left' || body.isSingle,
  };
}

function* planSubquery(node: SubqueryNode, load: Load, context: SearchContext): Steps<Planned> {
  const body = yield* context.plan(node.body, node.once ? once : { ...load, wanted: Infinity });
  context.estimator.sizes.set(node.variable, body.rows);
  return {
    nodes: [{ ...node, body: body.nodes }],
    rows: 1,
    cost: node.once ? 0 : body.cost + costs.subquery,
    setupCost: body.setupCost + (node.once ? body.cost : 0),
    isSingle: true,
    uses: body.uses,
  };
}

function planPlain(node: PlanNode, { statistics, estimator }: SearchContext): Planned {
  const sized =
    node.type === 'enumerate' ? { ...node, fanOut: estimator.listLength(node.list) } : node;
  const { rows, cost } = estimateNode(sized, { rows: 1, cost: 0 }, statistics);
  const [list] = node.type === 'function-scan' ? operandsOf(node.calls[0]!, unnest) : [];
  const isSingle = ['let', 'lookup', 'count'].includes(node.type);
  return {
    nodes: [sized],
    rows: list ? estimator.listLength(list) : rows,
    cost,
    setupCost: 0,
    isSingle,
    uses: [],
  };
}
