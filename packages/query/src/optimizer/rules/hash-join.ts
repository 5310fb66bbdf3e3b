import { asAccess } from '../../plan/attribute-access.ts';
import type { Expression } from '../../plan/expression.ts';
import { accessChoices } from '../choose-access.ts';
import { buildCost, costs, mayReduce, repeatedCost } from '../cost-factors.ts';
import { estimateAccess, estimatePipeline, selectivityOf } from '../cost.ts';
import type { HashAccess, Pipeline, PlanNode, ScanNode } from '../../plan/node.ts';
import { isMovable } from '../../expression/movable.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { variablesOf } from '../../plan/variables.ts';
import { betterThanFull, filtersAfter } from './use-indexes.ts';
import { isFixed } from '../../plan/route.ts';

/**
 * Turns a nested-loop equijoin into a hash join, if building the table is cheaper than an index lookup per outer row.
 */
export const hashJoin: Rule = {
  name: 'hash-join',
  apply(pipeline, context) {
    let out: Pipeline = pipeline;
    for (let i = 0; i < out.length; i++) {
      const node = out[i]!;
      if (node.type !== 'scan' || node.access.type === 'hash' || node.access.type === 'points')
        continue;
      const filters = filtersAfter(out, i).map((filter) => filter.condition);
      const joined = joinOf(node, filters, context);
      if (joined === undefined) continue;
      const outerRows = rowsBefore(out, i, context) * context.repeats;
      // Building the hash table would read every shard. For a few outer rows, routed lookups are
      // cheaper, because each reads only one shard.
      if (node.routes?.some(isFixed) === false && outerRows < routedRowsMax) continue;
      if (outerRows < 2) continue;
      const built = tableOf(node, joined, outerRows, context);
      if (!isWorthIt(node, joined, { outerRows, tableRows: built.rows }, context)) continue;
      const access = built.isReduced ? { ...joined.access, isReduced: true } : joined.access;
      const kept = filtersAfter(out, i).filter((f) => joined.rest.includes(f.condition));
      const uncovered = joined.rest
        .filter((condition) => !filters.includes(condition))
        .map((condition): PlanNode => ({ type: 'filter', id: context.id(), condition }));
      out = [
        ...out.slice(0, i),
        { ...joined.scan, access },
        ...uncovered,
        ...kept,
        ...out.slice(i + 1 + filters.length),
      ];
    }
    return out;
  },
};

const routedRowsMax = 1000;

interface Joined {
  readonly scan: ScanNode;
  readonly access: HashAccess;
  /** Residual filters, evaluated on the joined rows. */
  readonly rest: readonly Expression[];
}

function joinOf(
  scan: ScanNode,
  filters: readonly Expression[],
  context: RuleContext,
): Joined | undefined {
  const all = [...scan.covered, ...filters];
  const keys: { inner: Expression; outer: Expression }[] = [];
  const local: Expression[] = [];
  const rest: Expression[] = [];
  for (const filter of all) {
    const key = keyOf(filter, scan.variable);
    if (key !== undefined) keys.push(key);
    else if (isLocal(filter, scan.variable) && isMovable(filter)) local.push(filter);
    else rest.push(filter);
  }
  if (keys.length === 0) return undefined;
  // The build side is read only once, so its access path must not depend on the outer row.
  const start: ScanNode = { ...scan, access: { type: 'full' }, covered: [] };
  const choices = accessChoices(start, local, context).filter(
    ({ access }) => access.type === 'index',
  );
  const choice = betterThanFull(start, choices, context);
  const build = choice?.access.type === 'index' ? choice.access : { type: 'full' as const };
  const covered = choice?.covered ?? [];
  const buildFilters = local.filter((filter) => !covered.includes(filter));
  const access: HashAccess = { type: 'hash', build, buildFilters, keys };
  return { scan: { ...scan, access, covered }, access, rest };
}

/** Matches `inner == outer`, where one side uses only the scanned variable and the other uses outer variables. */
export function keyOf(
  filter: Expression,
  variable: string,
): { inner: Expression; outer: Expression } | undefined {
  if (filter.type !== 'Binary' || filter.operator !== '==' || !isMovable(filter)) return undefined;
  const { left, right } = filter;
  if (isInner(left, variable) && isOuter(right, variable)) return { inner: left, outer: right };
  if (isInner(right, variable) && isOuter(left, variable)) return { inner: right, outer: left };
  return undefined;
}

function isInner(node: Expression, variable: string): boolean {
  const used = variablesOf(node);
  return used.has(variable) && isLocal(node, variable);
}

function isOuter(node: Expression, variable: string): boolean {
  const used = variablesOf(node);
  return !used.has(variable) && [...used].some((name) => !name.startsWith('@'));
}

/** Whether an expression is independent of outer rows. */
function isLocal(node: Expression, variable: string): boolean {
  return [...variablesOf(node)].every((name) => name === variable || name.startsWith('@'));
}

function rowsBefore(pipeline: Pipeline, at: number, context: RuleContext): number {
  return estimatePipeline(pipeline.slice(0, at), context.statistics).at(-1)?.rows ?? 1;
}

/** Estimates the size of the hash table, and decides whether to reduce it to the keys of the outer rows. */
function tableOf(
  { fanOut }: ScanNode,
  joined: Joined,
  outerRows: number,
  context: RuleContext,
): { readonly rows: number; readonly isReduced: boolean } {
  const { buildFilters, keys } = joined.access;
  const kept = buildFilters.reduce(
    (rows, filter) => rows * selectivityOf(filter),
    buildRows(joined, context),
  );
  // The outer keys are evaluated twice, which must not repeat a warning.
  const isReduced =
    fanOut !== undefined &&
    keys.every(({ outer }) => asAccess(outer) !== undefined) &&
    mayReduce(outerRows, kept, context.repeats);
  return { rows: isReduced ? Math.min(kept, outerRows * fanOut) : kept, isReduced };
}

function isWorthIt(
  scan: ScanNode,
  joined: Joined,
  { outerRows, tableRows }: { readonly outerRows: number; readonly tableRows: number },
  context: RuleContext,
): boolean {
  const { statistics } = context;
  const { access, collection } = scan;
  const each = estimateAccess(access, scan, statistics).cost;
  const lookup =
    access.type === 'full'
      ? each
      : repeatedCost(each, access.type === 'index', statistics.approximateCount(collection));
  if (buildRows(joined, context) > spillingRowsMin && each < cheapLookupMax) return false;
  const reading = estimateAccess(joined.access.build, scan, statistics).cost;
  return reading + buildCost(tableRows) + outerRows * costs.hash < lookup * outerRows;
}

function buildRows({ access, scan }: Joined, context: RuleContext): number {
  return estimateAccess(access.build, scan, context.statistics).rows;
}

// A larger table probably spills. The join then reads both sides before its first row, so cheap lookups are preferred.
const spillingRowsMin = 1_500_000;
const cheapLookupMax = 100;
