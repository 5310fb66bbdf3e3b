import { suggest } from '@themisdb/base';
import type { Estimate } from './cost-factors.ts';
import { estimatePipeline } from './cost.ts';
import type { Pipeline, Plan, PlanNode } from '../plan/node.ts';
import { isUncorrelated } from '../plan/variables.ts';
import { mapNested, type Rule, type RuleContext } from './rule.ts';

export interface OptimizedPlan {
  readonly plan: Plan;
  /** The names of the rules that changed the plan, in execution order. */
  readonly applied: readonly string[];
}

/**
 * Applies the rules that `selection` enables (see `OptimizerOptions.rules`), in order. Yields between rules so that the
 * caller can release the event loop.
 */
export function* optimize(
  plan: Plan,
  rules: readonly Rule[],
  selection: readonly string[],
  context: RuleContext,
): Generator<void, OptimizedPlan, void> {
  const isOn = ruleSwitch(rules, selection, context);
  const applied: string[] = [];
  let { root } = plan;
  for (const rule of rules) {
    if (!isOn(rule.name)) continue;
    const rewritten = applyDeep(rule, root, context);
    if (rewritten !== root) applied.push(rule.name);
    root = rewritten;
    yield;
  }
  return { plan: { ...plan, root }, applied };
}

function applyDeep(rule: Rule, pipeline: Pipeline, context: RuleContext): Pipeline {
  let estimates: readonly Estimate[] | undefined;
  const inner = mapNested(pipeline, (nested, i) => {
    const node = pipeline[i]!;
    estimates ??= estimatePipeline(pipeline, context.statistics);
    const before = estimates[i - 1]?.rows ?? 1;
    return applyDeep(rule, nested, {
      ...context,
      repeats: repeatsIn(node, nested, before * context.repeats),
    });
  });
  return rule.apply(inner, context);
}

/** Estimates for how many rows a nested pipeline runs, if its node receives `rows` rows. */
function repeatsIn(node: PlanNode, nested: Pipeline, rows: number): number {
  // An UPSERT's search must see the effects of earlier rows, so its results cannot be reused.
  if (node.type === 'upsert' || (node.type === 'subquery' && node.once)) return 1;
  // The body of a join receives batches of rows, so no rule may assume that it has a single input row.
  if (node.type === 'join') return Math.max(rows, 1.5);
  if (node.type !== 'derived') return rows;
  if (node.recursion !== undefined && nested === node.bodies[1])
    return Math.max(rows, assumedRounds);
  return isUncorrelated(node) ? 1 : rows;
}

const assumedRounds = 10;

function ruleSwitch(
  rules: readonly Rule[],
  selection: readonly string[],
  context: RuleContext,
): (name: string) => boolean {
  const names = rules.map((rule) => rule.name);
  for (const entry of selection) {
    const name = entry.replace(/^[-+]/, '');
    if (name === 'all' || names.includes(name)) continue;
    const near = suggest(name, names);
    const help = near === undefined ? '' : ` Did you mean ${near}?`;
    context.warn('AQL_INVALID_OPTION', `There is no optimizer rule ${name}.${help}`);
  }
  return (name) => {
    const last = selection.findLast((entry) => matches(entry, name));
    return last === undefined || !last.startsWith('-');
  };
}

function matches(entry: string, name: string): boolean {
  const wanted = entry.replace(/^[-+]/, '');
  return wanted === 'all' || wanted === name;
}
