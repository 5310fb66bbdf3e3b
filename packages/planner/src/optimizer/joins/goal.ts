// What the nodes after a join want from it: an order, and a number of rows.

import { valueToExpression, isMovable } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { CollectNode, Pipeline, PlanSortKey, SortNode } from '../../plan/node.ts';
import { isStreaming } from '../../plan/relational.ts';
import { resolveVariable } from '../../plan/rewrite.ts';
import { sameExpression } from '../../plan/show.ts';
import { costs, sortCost } from '../cost-factors.ts';
import type { OrderKey, PlanningContext, WantedOrder } from '../paths/access-path.ts';
import { limitAfter, rowsWanted } from '../rules/sort-limit.ts';
import type { Known } from '../statistics/parameters.ts';
import { isRowByRow, type JoinGraph } from './join-graph.ts';
import { cutIn } from './rough-order.ts';

/** In the methods, `sorted` is the number of the order's keys that the join delivers. */
export interface Goal {
  readonly order: WantedOrder | undefined;
  /** The number of the join's rows that will be read, or undefined if this much of the order is useless. */
  rowsRead(sorted: number): number | undefined;
  /** The cost of bringing them into the complete order. */
  costAfter(sorted: number): number;
  /** The nodes after the join. */
  rest(sorted: number): Pipeline;
}

export interface GoalRequest {
  readonly graph: JoinGraph;
  readonly rest: Pipeline;
  /** The rows of the join, and those that are needed from the end of `rest`. */
  readonly rows: number;
  readonly wanted: number;
  readonly context: PlanningContext;
}

export function withoutOrder(rest: Pipeline, wanted: number): Goal {
  return { order: undefined, rowsRead: () => wanted, costAfter: () => 0, rest: () => rest };
}

export function goalOf(request: GoalRequest): Goal {
  const { rest } = request;
  const [next] = rest;
  const ordered =
    next?.type === 'sort'
      ? sortGoal(next, request)
      : next?.type === 'collect'
        ? groupGoal(next, request)
        : undefined;
  return ordered ?? withoutOrder(rest, rowsNeeded(rest, request));
}

/** The assumed value of a LIMIT that depends on an outer row. */
const unknownLimit = 100;
/** An incremental sort cannot run on the shards, so it has to save a good part of the rows. */
const incrementalShareMax = 0.6;
/** SQL writes a missing LIMIT as a larger number. */
const limitMax = 2 ** 40;

export function limitOf(count: Expression, { parameters }: PlanningContext): number {
  return parameters.estimate('limit', [count], rowsOfLimit);
}

function rowsOfLimit([count]: readonly Known[]): number {
  return typeof count !== 'number'
    ? unknownLimit
    : count > limitMax
      ? Infinity
      : Math.max(1, count);
}

/** The number of input rows after which the nodes have produced all that is needed of them. */
function rowsNeeded(nodes: Pipeline, { wanted, context }: GoalRequest): number {
  let factor = 1;
  for (const node of nodes) {
    if (node.type === 'limit') {
      const rows = node.fullCount ? Infinity : limitOf(rowsWanted(node), context);
      return factor * rows;
    }
    if (node.type === 'analytic' && node.limit !== undefined)
      return factor * (1 + limitOf(node.inputs[node.limit.input]!, context));
    if (node.type === 'filter')
      factor /= Math.max(0.01, context.estimator.selectivity([node.condition]));
    else if (
      node.type === 'analytic'
        ? !isStreaming(node)
        : node.type === 'subquery'
          ? node.modifies
          : !isRowByRow(node) && node.type !== 'return'
    )
      return Infinity;
  }
  return factor * wanted;
}

/** Reads `x == null, x`, which is how SQL's order is written, as one key. */
export function orderKeysOf(
  keys: readonly PlanSortKey[],
  before: Pipeline,
): Omit<OrderKey, 'equivalents'>[] {
  const found: Omit<OrderKey, 'equivalents'>[] = [];
  for (let i = 0; i < keys.length; i++) {
    const [{ expression: test, descending }, next] = [keys[i]!, keys[i + 1]];
    const isNullLargest =
      test.type === 'Binary' &&
      test.operator === '==' &&
      test.right.type === 'Null' &&
      next?.descending === descending &&
      sameExpression(test.left, next.expression);
    const expression = resolveVariable(keys[isNullLargest ? ++i : i]!.expression, before);
    found.push({
      expression,
      descending,
      isNullLargest,
    });
  }
  return found;
}

function sortGoal(sort: SortNode, request: GoalRequest): Goal | undefined {
  const { graph, rest, rows, context } = request;
  const keys = orderKeysOf(sort.keys, graph.nodes).map((key) => ({
    ...key,
    equivalents: graph.equivalents(key.expression),
  }));
  if (!keys.every(({ expression }) => isMovable(expression))) return undefined;
  const after = rest.slice(1);
  const wanted = rowsNeeded(after, request);
  const limit = limitAfter(after);
  const estimate =
    wanted < Infinity ? valueToExpression(Math.ceil(wanted), keys[0]!.expression.span) : undefined;
  const rowsRead = (sorted: number): number | undefined => {
    if (sorted === 0 || sorted === keys.length) return sorted === 0 ? Infinity : wanted;
    // An incremental sort also reads the rows that tie with the last wanted one.
    const prefix = keys.slice(0, sorted).map(({ expression }) => expression);
    const read = wanted + rows / context.estimator.groups(prefix, rows);
    return limit !== undefined && read < rows * incrementalShareMax ? read : undefined;
  };
  // A radix sort takes linear time, but an index is worth more than that to a client that streams the rows.
  const isStreamed = !after.some(
    ({ type }) => type === 'collect' || type === 'sort' || type === 'analytic',
  );
  return {
    order: {
      keys,
      limit: limit === undefined ? estimate : rowsWanted(limit),
      isLimitExact: limit !== undefined,
      mayBeRough: cutIn(after) !== undefined,
    },
    rowsRead,
    costAfter: (sorted) =>
      sorted === keys.length
        ? 0
        : costs.seek +
          Math.min(
            sortCost(Math.min(rows, rowsRead(sorted)!), wanted),
            isStreamed ? Infinity : rows,
          ),
    rest(sorted) {
      if (sorted === 0 || sorted === keys.length) return sorted === 0 ? rest : after;
      const presorted =
        sorted + keys.slice(0, sorted).filter(({ isNullLargest }) => isNullLargest).length;
      return [{ ...sort, presorted }, ...after];
    },
  };
}

/** If only the first groups are needed, rows in the order of the groups let the query end early. */
function groupGoal(collect: CollectNode, request: GoalRequest): Goal | undefined {
  const { graph, rest, rows, context } = request;
  const { groups, method, fixedGroups } = collect;
  if (method !== 'hash' || fixedGroups !== undefined || groups.length === 0) return undefined;
  const next = rest.slice(1).find(({ type }) => type !== 'let' && type !== 'filter');
  const sort = next?.type === 'sort' ? next : undefined;
  const after = rest.slice(1).filter((node) => node !== sort);
  const leading = orderKeysOf(sort?.keys ?? [], []).map((key) => ({
    ...key,
    group: groups.find(
      ({ variable }) => key.expression.type === 'Reference' && key.expression.name === variable,
    ),
  }));
  if (leading.some(({ group }) => group === undefined)) return undefined;
  const others = groups.filter((group) => !leading.some((key) => key.group === group));
  const keys = [
    ...leading,
    ...others.map((group) => ({ group, descending: false, isNullLargest: false })),
  ].map(({ group, ...direction }): OrderKey => {
    const expression = resolveVariable(group!.value, graph.nodes);
    return { ...direction, expression, equivalents: graph.equivalents(expression) };
  });
  const values = keys.map(({ expression }) => expression);
  const wantedGroups = rowsNeeded(after, request);
  if (wantedGroups === Infinity || !values.every(isMovable)) return undefined;
  const wanted = ((wantedGroups + 1) * rows) / context.estimator.groups(values, rows);
  if (wanted >= rows) return undefined;
  return {
    order: { keys, limit: undefined, isLimitExact: false },
    rowsRead: (sorted) => (sorted === 0 ? Infinity : sorted === keys.length ? wanted : undefined),
    costAfter: (sorted) => (sorted === 0 ? rows * costs.row : 0),
    rest: (sorted) => (sorted === 0 ? rest : [{ ...collect, method: 'sorted' }, ...after]),
  };
}
