// Chooses the order of a join's steps, their algorithms and their access paths together.
//
// A plan is left-deep: each step joins the rows of the steps before it, and keeps their order. The first step with more
// than one row therefore decides the order of the result, and with it the fraction of the rows that a LIMIT reads.
// Dynamic programming extends all prefixes by one step at a time, and keeps the cheapest prefix for each set of steps
// and each useful order. A large join keeps only the most promising sets of each size (a beam search).

import { thresholds, type Steps } from '@themisdb/base';
import type { Pipeline } from '../../plan/node.ts';
import { costs } from '../cost-factors.ts';
import type { Goal } from './goal.ts';
import { isLoop, type JoinGraph, type Step, type StepSet } from './join-graph.ts';
import {
  totalCost,
  type Demand,
  type Load,
  type Method,
  type Planned,
  type SearchContext,
} from './method.ts';
import { DerivedMethods, methodOf } from './nested-methods.ts';
import { ScanMethods } from './scan-methods.ts';

/** A search tries about this many extensions for each order, which is exhaustive for up to eight steps. */
const extensionsMax = 4500;
/** A longer join keeps its written order. */
const stepsMax = 100;
/** Estimates are rough, so the written order is kept unless another is this much cheaper. */
const gainMin = 1.1;
const rowsMax = 1e100;

/** The rows that enter a join. */
export type JoinInput = Pick<Planned, 'rows' | 'isSingle'> &
  Pick<Demand, 'runs' | 'isOnce' | 'mayGrow'>;

/** The first steps of a plan. */
interface Prefix extends Omit<Planned, 'nodes' | 'uses'> {
  readonly placed: StepSet;
  /** See `AccessPath`. */
  readonly sorted: number;
  readonly last: { readonly before: Prefix; readonly method: Method } | undefined;
}

export interface PlannedJoin extends Planned {
  readonly sorted: number;
}

export class JoinSearch {
  readonly #graph: JoinGraph;
  readonly #input: JoinInput;
  readonly #context: SearchContext;
  /** By the ids of a loop and its filters. */
  readonly #scans = new Map<string, ScanMethods>();
  readonly #derived = new Map<string, DerivedMethods>();

  constructor(graph: JoinGraph, input: JoinInput, context: SearchContext) {
    this.#graph = graph;
    this.#input = input;
    this.#context = { ...context, repeats: input.isOnce ? 1 : Math.max(2, input.runs) };
  }

  /** The best plan in the written order. `rows` is the estimated size of the complete result. */
  *written(goal: Goal, rows: number): Steps<PlannedJoin> {
    return yield* this.#search(goal, rows, false);
  }

  *best(goal: Goal, rows: number): Steps<PlannedJoin> {
    const { steps } = this.#graph;
    const { runs } = this.#input;
    const written = yield* this.written(goal, rows);
    const mayReorder =
      steps.length > 1 &&
      steps.length <= stepsMax &&
      steps.some(({ node }) => isLoop(node)) &&
      totalCost(written, runs) >= thresholds.reorderedCostMin &&
      this.#context.isOn('order-joins');
    const best = mayReorder ? yield* this.#search(goal, rows, true) : written;
    if (totalCost(written, runs) <= gainMin * totalCost(best, runs)) return written;
    return { ...best, uses: [...best.uses, 'order-joins'] };
  }

  *#search(goal: Goal, rows: number, reorders: boolean): Steps<PlannedJoin> {
    const { steps, first } = this.#graph;
    const { runs, isSingle } = this.#input;
    const share = this.#context.estimator.selectivity(first.map(({ condition }) => condition));
    const width = Math.ceil(extensionsMax / steps.length ** 2);
    let level: Prefix[] = [
      {
        placed: 0n,
        sorted: 0,
        last: undefined,
        rows: this.#input.rows * share,
        cost: 0,
        setupCost: 0,
        isSingle,
      },
    ];
    for (const written of steps) {
      const byOrder = new Map<number, Map<StepSet, Prefix>>();
      for (const prefix of level)
        for (const step of reorders ? nextSteps(steps, prefix.placed) : [written])
          for (const longer of yield* this.#extend(prefix, step, goal, rows)) {
            // A single row can still get any order.
            const order = longer.isSingle ? -1 : longer.sorted;
            const kept = byOrder.get(order) ?? new Map<StepSet, Prefix>();
            const rival = kept.get(longer.placed);
            if (rival === undefined || totalCost(longer, runs) < totalCost(rival, runs))
              byOrder.set(order, kept.set(longer.placed, longer));
          }
      // Every later step pays for the rows of a prefix.
      const outlook = (prefix: Prefix): number =>
        totalCost(prefix, runs) +
        runs * prefix.rows * fractionOf(goal, prefix.sorted, rows) * steps.length * costs.fetch;
      level = [...byOrder.values()].flatMap((kept) =>
        [...kept.values()].sort((a, b) => outlook(a) - outlook(b)).slice(0, width),
      );
    }
    const complete = level.map((prefix) => ({
      ...prefix,
      cost: prefix.cost + (prefix.isSingle ? 0 : goal.costAfter(prefix.sorted)),
    }));
    return planOf(
      complete.reduce((a, b) => (totalCost(b, runs) < totalCost(a, runs) ? b : a)),
      first,
    );
  }

  *#extend(before: Prefix, step: Step, goal: Goal, resultRows: number): Steps<Prefix[]> {
    yield;
    const input = this.#input;
    const loadOf = (own: number): Load | undefined => {
      const sorted = before.isSingle ? own : before.sorted;
      const wanted = goal.rowsRead(sorted);
      if (wanted === undefined) return undefined;
      const read = before.rows * fractionOf(goal, sorted, resultRows);
      const outer = Math.max(Math.min(1, before.rows), read);
      const isOnce = input.isOnce && before.isSingle;
      return {
        runs: input.runs * outer,
        isOnce,
        share: outer > 0 ? read / outer : 1,
        mayGrow: input.mayGrow,
        mayEndEarly: wanted < Infinity,
      };
    };
    return (yield* this.#methods(before, step, goal, loadOf)).map((method) => {
      const { runs, share } = loadOf(method.sorted)!;
      const isSingle = before.isSingle && method.isSingle;
      return {
        placed: before.placed | step.bit,
        sorted: isSingle ? 0 : before.isSingle ? method.sorted : before.sorted,
        last: { before, method },
        rows: Math.min(
          rowsMax,
          Math.max(input.isOnce ? 1 : 1 / rowsMax, before.rows * method.rows),
        ),
        cost: before.cost + (runs / input.runs) * (method.cost + share * method.rows * costs.row),
        setupCost: before.setupCost + method.setupCost,
        isSingle,
      };
    });
  }

  *#methods(
    before: Prefix,
    step: Step,
    goal: Goal,
    loadOf: (sorted: number) => Load | undefined,
  ): Steps<Method[]> {
    const { node } = step;
    const context = this.#context;
    const ready = this.#graph.filtersOf(step, before.placed);
    const ids = [node, ...ready.nodes].map(({ id }) => id).join();
    if (node.type === 'derived') {
      if (!this.#derived.has(ids)) this.#derived.set(ids, new DerivedMethods(node, ready, context));
      return yield* this.#derived.get(ids)!.list(loadOf(0)!);
    }
    if (node.type !== 'scan') return [yield* methodOf(node, ready, loadOf(0)!, context)];
    const order = before.isSingle ? goal.order : undefined;
    const key = order === undefined ? ids : `${ids} after ${before.placed}`;
    if (!this.#scans.has(key)) {
      const filters = ready.nodes.map(({ condition }) => condition);
      const later = order === undefined ? [] : this.#graph.nodesAfter(before.placed | step.bit);
      this.#scans.set(key, new ScanMethods({ scan: node, filters, order, later, context }, ready));
    }
    return this.#scans.get(key)!.list(loadOf);
  }
}

function fractionOf(goal: Goal, sorted: number, rows: number): number {
  return Math.min(1, goal.rowsRead(sorted)! / rows);
}

/** The steps that can follow. A subquery that runs once costs the same anywhere, and so goes first. */
function nextSteps(steps: readonly Step[], placed: StepSet): readonly Step[] {
  const ready = steps.filter(({ bit, needs }) => (bit & placed) === 0n && (needs & ~placed) === 0n);
  const constant = ready.find(({ node }) => node.type === 'subquery' && node.once);
  return constant === undefined ? ready : [constant];
}

function planOf(prefix: Prefix, first: Pipeline): PlannedJoin {
  const methods: Method[] = [];
  for (let { last } = prefix; last !== undefined; { last } = last.before) methods.push(last.method);
  const nodes: Pipeline = [...first, ...methods.reverse().flatMap((method) => method.nodes)];
  return {
    ...prefix,
    nodes: methods.reduce((all, { adapt }) => adapt?.(all) ?? all, nodes),
    uses: [...new Set(methods.flatMap(({ uses }) => uses))],
  };
}
