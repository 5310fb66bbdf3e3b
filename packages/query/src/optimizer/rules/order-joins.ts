import type { Value } from '@themisdb/base';
import { isMovable } from '../../expression/movable.ts';
import { asAccess } from '../../plan/attribute-access.ts';
import type { Expression } from '../../plan/expression.ts';
import type { FilterNode, Pipeline, PlanNode, ScanNode } from '../../plan/node.ts';
import { eachNode } from '../../plan/strategy.ts';
import {
  definitionsOf,
  expressionsOf,
  isUncorrelated,
  variablesOfNode,
} from '../../plan/variables.ts';
import { accessChoices } from '../choose-access.ts';
import { buildCost, costs, mayReduce, repeatedCost, type Estimate } from '../cost-factors.ts';
import { estimateNode } from '../cost.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { Selectivity } from '../selectivity.ts';
import { keyOf } from './hash-join.ts';

/** Up to this many steps, all orders are compared, by dynamic programming. More are ordered greedily. */
const exhaustiveStepsMax = 8;
const stepsMax = 100;
/** A join that costs less keeps its order, and a costlier one is worth a sample of its collections. */
const reorderedCostMin = 500;
const sampledCostMin = 5000;
/** Estimates are rough, so the written order is kept unless another is this much cheaper. */
const gainMin = 1.5;
const sampledGainMin = 1.1;
/** A correlated subquery has no access paths yet. It will probably use an index or a hash table, at about this cost. */
const nestedCostMax = 200;

/**
 * Join ordering: arranges consecutive loops over collections and derived tables by estimated cost, and places each
 * filter after the last step that it depends on. The order of a collection's entities is not defined, so neither is
 * that of their joins.
 */
export const orderJoins: Rule = {
  name: 'order-joins',
  apply(pipeline, context) {
    let out: Pipeline = pipeline;
    for (let start = 0, end = 0; start < out.length; start = ++end) {
      while (end < out.length && isReorderable(out[end]!)) end++;
      const nodes = out.slice(start, end);
      if (!nodes.some(isLoop) || nodes.filter((node) => isLoop(node) || isNested(node)).length < 2)
        continue;
      const before = out
        .slice(0, start)
        .reduce((input, node) => estimateNode(node, input, context.statistics), {
          rows: 1,
          cost: 0,
        });
      const ordered = bestOrder(nodes, Math.max(1, before.rows * context.repeats), context);
      if (ordered !== undefined) out = [...out.slice(0, start), ...ordered, ...out.slice(end)];
    }
    return out;
  },
};

function isLoop({ type }: PlanNode): boolean {
  return type === 'scan' || type === 'derived';
}

/** Whether a node runs a query for each of its input rows. */
function isNested(node: PlanNode): boolean {
  return node.type === 'join' || (node.type === 'subquery' && !isUncorrelated(node));
}

function isReorderable(node: PlanNode): boolean {
  if (node.type === 'scan' && (node.access.type !== 'full' || node.hint !== undefined))
    return false;
  if (
    !['scan', 'derived', 'function-scan', 'join', 'filter', 'let', 'subquery'].includes(node.type)
  )
    return false;
  return eachNode([node]).every(
    (each) =>
      each.type !== 'modify' && each.type !== 'upsert' && expressionsOf(each).every(isMovable),
  );
}

function bestOrder(nodes: Pipeline, inputRows: number, context: RuleContext): Pipeline | undefined {
  if (nodes.filter(({ type }) => type !== 'filter').length > stepsMax) return undefined;
  const mayReorder = nodes.filter(isLoop).length > 1;
  const bestOf = (search: OrderSearch): Prefix => (mayReorder ? search.best() : search.written());
  let search = new OrderSearch(nodes, inputRows, context, false);
  let best = bestOf(search);
  const isSampled = best.cost >= sampledCostMin && (mayReorder || best.rows >= reorderedCostMin);
  if (isSampled) best = bestOf((search = new OrderSearch(nodes, inputRows, context, true)));
  const written = search.written();
  const isKept =
    written.cost < reorderedCostMin ||
    written.cost < (isSampled ? sampledGainMin : gainMin) * best.cost;
  // The later rules choose the algorithms of the joins by the sampled estimates.
  if (isSampled) return (isKept ? written : best).estimated;
  return isKept ? undefined : best.nodes;
}

/** The beginning of an order. `placed` has a bit for each of its steps. */
interface Prefix extends Estimate {
  readonly placed: bigint;
  readonly nodes: Pipeline;
  /** The same nodes with their estimates. */
  readonly estimated: Pipeline;
}

/** A node, and the steps whose variables it needs. */
interface Dependent<Node> {
  readonly node: Node;
  readonly needs: bigint;
}

class OrderSearch {
  readonly #context: RuleContext;
  readonly #steps: readonly Dependent<PlanNode>[];
  /** The estimate of each step for one input row, without filters. */
  readonly #alone: readonly Estimate[];
  /** For each step, the filters that need it. */
  readonly #filters: readonly (Dependent<FilterNode> & { readonly share: number })[][];
  readonly #start: Prefix;
  /** The cost of the best access path, by the ids of the scan and its filters. */
  readonly #accessCosts = new Map<string, number>();

  constructor(nodes: Pipeline, inputRows: number, context: RuleContext, samples: boolean) {
    const { statistics } = context;
    const steps = nodes.filter(({ type }) => type !== 'filter');
    const bits = new Map(
      steps.flatMap((node, i) =>
        definitionsOf(node).map((name) => [name, 1n << BigInt(i)] as const),
      ),
    );
    const dependent = <Node extends PlanNode>(node: Node): Dependent<Node> => ({
      node,
      needs: [...variablesOfNode(node)].reduce((all, name) => all | (bits.get(name) ?? 0n), 0n),
    });
    this.#context = context;
    this.#steps = steps.map(dependent);
    this.#alone = steps.map((node) => estimateNode(node, { rows: 1, cost: 0 }, statistics));
    const conditions = nodes.filter((node) => node.type === 'filter');
    const scans = steps.filter((node) => node.type === 'scan');
    const sampleOf = (scan: ScanNode): readonly Value[] | undefined =>
      samples && !mayBeRouted(scan, conditions) ? statistics.sample?.(scan.collection) : undefined;
    const selectivity = new Selectivity(
      context,
      new Map(scans.map((scan) => [scan.variable, scan])),
      new Map(
        steps.flatMap((node, i) =>
          isLoop(node) ? [[definitionsOf(node)[0]!, this.#alone[i]!.rows]] : [],
        ),
      ),
      new Map(scans.map((scan) => [scan.variable, sampleOf(scan)])),
    );
    const all = conditions.map(dependent);
    const filters = all.map((filter) => {
      const { needs } = filter;
      // The first filter on a set of steps carries the selectivity of all filters on that set.
      const alike = all.filter((other) => other.needs === needs).map(({ node }) => node.condition);
      if (all.find((other) => other.needs === needs) !== filter) return { ...filter, share: 1 };
      const sizes = this.#alone.flatMap(({ rows }, i) => ((needs >> BigInt(i)) & 1n ? [rows] : []));
      if (sizes.length === 1) return { ...filter, share: selectivity.ofAll(alike) };
      const shareOf = (each: readonly Expression[]): number =>
        each.reduce((share, condition) => share * selectivity.of(condition), 1);
      // Several equalities usually follow one foreign key, so each row of the larger table has a match.
      const keys = alike.filter((each) => each.type === 'Binary' && each.operator === '==');
      const floor = keys.length > 1 ? 1 / Math.max(1, Math.min(...sizes)) : 0;
      return {
        ...filter,
        share:
          Math.max(floor, shareOf(keys)) *
          shareOf(alike.filter((each) => !keys.includes(each as (typeof keys)[number]))),
      };
    });
    this.#filters = steps.map((_, i) => filters.filter(({ needs }) => (needs >> BigInt(i)) & 1n));
    const first = filters.filter(({ needs }) => needs === 0n).map(({ node }) => node);
    this.#start = { placed: 0n, nodes: first, estimated: first, rows: inputRows, cost: 0 };
  }

  written(): Prefix {
    return this.#steps.reduce((prefix, _, i) => this.#extend(prefix, i)!, this.#start);
  }

  best(): Prefix {
    const isExhaustive = this.#steps.length <= exhaustiveStepsMax;
    let level = [this.#start];
    for (let length = 0; length < this.#steps.length; length++) {
      const next = new Map<bigint, Prefix>();
      for (const prefix of level)
        for (let i = 0; i < this.#steps.length; i++) {
          const longer = this.#extend(prefix, i);
          if (longer !== undefined && longer.cost < (next.get(longer.placed)?.cost ?? Infinity))
            next.set(longer.placed, longer);
        }
      level = [...next.values()];
      // The greedy choice is the step that leaves the fewest rows, because every later step pays for them.
      if (!isExhaustive) level = [level.reduce((a, b) => (isBetter(b, a) ? b : a))];
    }
    return level[0]!;
  }

  /** Appends a step, or returns undefined if it is placed already or needs one that is not. */
  #extend(prefix: Prefix, i: number): Prefix | undefined {
    const { node, needs } = this.#steps[i]!;
    const placed = prefix.placed | (1n << BigInt(i));
    if (placed === prefix.placed || (needs & ~prefix.placed) !== 0n) return undefined;
    const ready = this.#filters[i]!.filter((filter) => (filter.needs & ~placed) === 0n);
    const filters = ready.map((filter) => filter.node);
    const share = ready.reduce((product, filter) => product * filter.share, 1);
    const rows = Math.min(1e200, Math.max(1, prefix.rows * this.#alone[i]!.rows * share));
    const cost = prefix.cost + this.#costOf(i, filters, prefix.rows, rows) + rows * costs.row;
    const estimated =
      node.type === 'scan'
        ? [
            { ...node, fanOut: rows / prefix.rows },
            ...filters.map((filter) => ({ ...filter, share: 1 })),
          ]
        : [node, ...ready.map((filter) => ({ ...filter.node, share: filter.share }))];
    return {
      placed,
      nodes: [...prefix.nodes, node, ...filters],
      estimated: [...prefix.estimated, ...estimated],
      rows,
      cost,
    };
  }

  #costOf(i: number, filters: readonly FilterNode[], outerRows: number, outRows: number): number {
    const { node } = this.#steps[i]!;
    const alone = this.#alone[i]!;
    if (isNested(node)) return outerRows * Math.min(alone.cost, nestedCostMax);
    // A subquery that runs once costs the same in every order.
    if (node.type === 'subquery') return outerRows * costs.row;
    if (node.type !== 'scan' && (node.type !== 'derived' || !isUncorrelated(node)))
      return estimateNode(node, { rows: outerRows, cost: 0 }, this.#context.statistics).cost;
    const hasKey = filters.some(({ condition }) => keyOf(condition, node.variable) !== undefined);
    const own = this.#filters[i]!.find(({ needs }) => needs === 1n << BigInt(i));
    const kept = alone.rows * (own?.share ?? 1);
    const isReduced =
      hasKey && node.type === 'scan' && mayReduce(outerRows, kept, this.#context.repeats);
    const hashed =
      alone.cost +
      buildCost(isReduced ? Math.min(kept, outRows) : kept) +
      outerRows * (hasKey ? 1 : alone.rows) * costs.hash;
    if (node.type === 'derived') return outerRows <= 1 ? alone.cost : hashed;
    const name = [node, ...filters].map(({ id }) => id).join();
    let each = this.#accessCosts.get(name);
    if (each === undefined) {
      const choices = accessChoices(
        node,
        filters.map(({ condition }) => condition),
        this.#context,
      );
      each = Math.min(
        alone.cost + costs.seek,
        ...choices.map(({ cost, access }) =>
          repeatedCost(cost, access.type === 'index', hasKey ? alone.rows : 0),
        ),
      );
      this.#accessCosts.set(name, each);
    }
    return Math.min(each * outerRows, hasKey ? hashed : Infinity);
  }
}

function isBetter(a: Prefix, b: Prefix): boolean {
  return a.rows === b.rows ? a.cost < b.cost : a.rows < b.rows;
}

/** A scan of one shard key value must not depend on the other shards, as a sample would. */
function mayBeRouted({ collection, variable }: ScanNode, filters: readonly FilterNode[]): boolean {
  return filters.some(
    ({ condition }) =>
      condition.type === 'Binary' &&
      [condition.left, condition.right]
        .map(asAccess)
        .some((side) => side?.variable === variable && side.steps[0] === collection.shardKey),
  );
}
