import { suggest, type Steps } from '@themisdb/base';
import type { Catalog } from '@themisdb/catalog';
import type { Estimate } from './cost-factors.ts';
import { estimatePipeline } from './cost.ts';
import type { Pipeline, Plan, PlanNode } from '../plan/node.ts';
import { isUncorrelated } from '../plan/variables.ts';
import { mapNested, type Rule, type RuleContext } from './rule.ts';
import { choosePaths, switchesFor } from './joins/choose-paths.ts';
import { hasNoEffects } from './joins/join-graph.ts';
import { normalizations, refinements } from './rules/index.ts';
import { withStoredIds } from './stored-ids.ts';

export interface OptimizedPlan {
  readonly plan: Plan;
  /** The names of the rules that changed the plan, in execution order. */
  readonly applied: readonly string[];
  /** The plan before the cost-based phase. */
  readonly normalized: Pipeline;
}

/** The names that `OptimizerOptions.rules` accepts. */
export function ruleNames(indexKinds: RuleContext['indexKinds']): readonly string[] {
  const namesOf = (rules: readonly Rule[]): string[] => rules.map(({ name }) => name);
  return [...namesOf(normalizations), ...switchesFor(indexKinds), ...namesOf(refinements)];
}

/**
 * Normalizes a plan, chooses its joins and access paths by cost, and refines the result. `selection` is
 * `OptimizerOptions.rules`. Yields often, so that the caller can release the event loop.
 */
export function* optimize(
  plan: Plan,
  selection: readonly string[],
  given: Omit<RuleContext, 'isOn'>,
  { catalog, namespace }: { readonly catalog: Catalog; readonly namespace: string },
): Steps<OptimizedPlan> {
  const names = ruleNames(given.indexKinds);
  // An effect cannot be repeated.
  const mayReplan = given.mayReplan === true && plan.root.every(hasNoEffects);
  const context = { ...given, mayReplan, isOn: ruleSwitch(names, selection, given) };
  const used = new Set<string>();
  function* applyAll(rules: readonly Rule[], start: Pipeline): Steps<Pipeline> {
    let root = start;
    for (const rule of rules) {
      if (!context.isOn(rule.name)) continue;
      const rewritten = applyDeep(rule, root, context);
      if (rewritten !== root) used.add(rule.name);
      root = rewritten;
      yield;
    }
    return root;
  }
  const normalized = withStoredIds(yield* applyAll(normalizations, plan.root), catalog, namespace);
  const { nodes, uses } = yield* choosePaths(normalized, context);
  const root = yield* applyAll(refinements, nodes);
  const applied = names.filter((name) => used.has(name) || uses.includes(name));
  return { plan: { ...plan, root }, applied, normalized };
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
  names: readonly string[],
  selection: readonly string[],
  context: Pick<RuleContext, 'warn'>,
): (name: string) => boolean {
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
