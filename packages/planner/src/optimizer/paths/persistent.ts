import type { Value } from '@themisdb/base';
import { valueToExpression } from '@themisdb/expression';
import { binary } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { IndexAccess, IndexRangePlan, RangeBound } from '../../plan/node.ts';
import { conjuncts, disjuncts } from '../../plan/rewrite.ts';
import { usesGlobalIndex } from '../../plan/route.ts';
import { sameExpression } from '../../plan/show.ts';
import { conditionsOf, excludesNull, filterOf, type Condition } from '../condition.ts';
import { costs } from '../cost-factors.ts';
import { estimateAccess } from '../cost.ts';
import { enumKeyOf } from '../implied-conditions.ts';
import { cheapest, type AccessPath, type PathRequest } from './access-path.ts';
import {
  indexesOf,
  matchIndex,
  matchOrder,
  type BoundIndex,
  type IndexMatch,
  type OrderMatch,
} from './index-match.ts';

export interface IndexPath extends AccessPath {
  readonly access: IndexAccess;
}

/** A local index must be searched on every shard, so a global index of similar selectivity is preferred. */
const globalCostShare = 0.5;
/** A skip scan finds each value by a read of its own, and waits for it. */
const skipCost = 20;
const alternativesMax = 1000;
const sampledAlternativesMax = 16;

/** Lookups by all fields of a unique index. They need no statistics. */
export function uniquePaths(request: PathRequest): IndexPath[] {
  const conditions = request.filters
    .flatMap((filter) => conditionsOf(filter, request.scan.variable))
    .filter(({ kind, value }) => kind === 'equal' || value.type === 'Null');
  return usableIndexes(request).flatMap((bound) => {
    const match = bound.index.unique ? matchIndex(bound, conditions, request) : undefined;
    return match !== undefined && match.isUnique ? [pathOf(match, request)] : [];
  });
}

/** Scans of persistent indexes: of one range, in a wanted order or not, skip scans, and unions for an OR. */
export function persistentPaths(request: PathRequest): IndexPath[] {
  const indexes = usableIndexes(request);
  if (indexes.length === 0) return [];
  const conditions = [...conditionsIn(request.filters, request), ...everyLabel(request)];
  const paths: IndexPath[] = [];
  for (const bound of indexes) {
    const match = matchIndex(bound, conditions, request);
    if (match === undefined) continue;
    const order = matchOrder(match, conditions, request);
    if (match.used.length > 0 || match.predicate !== undefined) paths.push(pathOf(match, request));
    if (order !== undefined) paths.push(inOrder(pathOf(match, request), order));
    const maySkip =
      bound.index.global !== true && bound.fields.every(({ search }) => search === undefined);
    const skipping = maySkip ? matchIndex(bound, conditions, request, true) : undefined;
    const isNew = (each: Condition): boolean =>
      !match.used.includes(each) && request.context.estimator.isSampled(each.subject);
    if (skipping?.used.some(isNew) === true) paths.push(pathOf(skipping, request));
  }
  for (const filter of request.filters) {
    const sides = alternativesOf(filter);
    if (sides.length < 2 || sides.length > alternativesMax) continue;
    const rest = request.filters.filter((each) => each !== filter);
    const matches = sides.map((side) => matchSide(side, rest, indexes, request));
    if (matches.some(({ length }) => length === 0)) continue;
    paths.push(
      unionOf(
        matches.map((some) =>
          cheapest(
            some.map((match) => pathOf(match, request, sides.length > sampledAlternativesMax)),
          )!,
        ),
        true,
      ),
    );
    for (const { index } of indexes) {
      const steps = matches.flatMap((some) => some.filter((match) => match.index === index));
      if (steps.length === sides.length) paths.push(...keysetPaths(steps, conditions, request));
    }
  }
  return paths;
}

/** Conditions that always hold, with which an index delivers the order of an enum type one label at a time. */
function everyLabel({ scan, order }: PathRequest): Condition[] {
  return (order?.keys ?? []).flatMap(({ expression }) => {
    const key = enumKeyOf(expression);
    if (key === undefined) return [];
    const list = valueToExpression([null, ...key.labels], expression.span);
    return conditionsOf(binary('IN', key.column, list), scan.variable);
  });
}

function usableIndexes({ scan, context }: PathRequest): readonly BoundIndex[] {
  return context.indexesReadable && scan.hint?.disable !== true ? indexesOf(scan) : [];
}

function conditionsIn(filters: readonly Expression[], { scan, context }: PathRequest): Condition[] {
  return filters.flatMap((filter) => context.estimator.conditions(filter, scan));
}

/** @param isRough Whether to estimate without the sample, which would take too long for each of many ranges. */
function pathOf(match: IndexMatch, request: PathRequest, isRough = false): IndexPath {
  const { range, used, fields, predicate } = match;
  const { estimator, shards } = request.context;
  // Such an index stores the same search token for different values, so it returns false positives and duplicates.
  const isLossy = fields.some(({ search }) => search === 'prefix' || search === 'range');
  const type = used.at(-1)?.onlyFor;
  const ranges = type === undefined ? [range] : withOtherTypes(range, type);
  const access: IndexAccess = {
    type: 'index',
    ranges,
    order: undefined,
    covering: false,
    deduplicate: isLossy || type !== undefined,
  };
  const rows = match.isUnique
    ? 1
    : isRough
      ? estimateAccess(access, request.scan, request.context.statistics).rows
      : rowsOf(match, { ...access, ranges: [range] }, request);
  const skips =
    range.skipped === undefined
      ? 1
      : skipCost *
        (estimator.distinct(fields[range.skipped]!.subject) ?? estimator.count(request.scan));
  const seeks = range.equal.reduce(
    (n, { value, many }) => n * (many ? estimator.listLength(value) : 1),
    skips,
  );
  const share = shards > 1 && usesGlobalIndex(access) ? globalCostShare : 1;
  // Among equal estimates, the index that serves more conditions is the safer choice.
  const risk = 1 + 0.01 / (1 + used.length + Number(predicate !== undefined));
  return {
    access,
    covered: isLossy ? [] : coveredBy(match, request),
    sorted: 0,
    rows,
    startupCost: share * costs.seek,
    totalCost:
      share * (Math.max(1, seeks) * costs.seek + risk * rows * (costs.entry + costs.fetch)),
    uses: used.length > 0 || predicate !== undefined ? ['use-indexes'] : [],
    isUnique: match.isUnique,
  };
}

function coveredBy({ used, predicate }: IndexMatch, { filters }: PathRequest): Expression[] {
  const guaranteed = predicate === undefined ? [] : conjuncts(predicate);
  return filters.filter(
    (filter) =>
      used.some(({ exact, source }) => exact && source === filter) ||
      guaranteed.some((each) => sameExpression(each, filter)),
  );
}

function rowsOf(
  { used, predicate }: IndexMatch,
  access: IndexAccess,
  { scan, context }: PathRequest,
): number {
  const { estimator, statistics } = context;
  if (used.length === 0 && predicate === undefined) return estimator.count(scan);
  const subjects = [...used.map(({ subject }) => subject), ...(predicate ? [predicate] : [])];
  if (!subjects.every((each) => estimator.isSampled(each)))
    // An index without entries is new, or only proposed.
    return (
      estimateAccess(access, scan, statistics).rows ||
      estimator.count(scan) * estimator.selectivity(used.map(filterOf), scan.variable)
    );
  const filters = [...used.map(filterOf), ...(predicate ? conjuncts(predicate) : [])];
  return Math.max(1, estimator.count(scan) * estimator.selectivity(filters, scan.variable));
}

function inOrder(path: IndexPath, { sorted, order }: OrderMatch): IndexPath {
  return {
    ...path,
    sorted,
    access: { ...path.access, order },
    uses: [...path.uses, 'use-index-for-sort'],
  };
}

/** Adds the ranges of the values of other types, which are usually empty. See `Condition.onlyFor`. */
function withOtherTypes(range: IndexRangePlan, type: 'number' | 'string'): IndexRangePlan[] {
  const { span } = (range.lower ?? range.upper)!.value;
  const bound = (value: Value, inclusive: boolean): RangeBound => ({
    value: valueToExpression(value, span),
    inclusive,
  });
  const [start, end] = type === 'number' ? [true, ''] : ['', []];
  return [
    { ...range, lower: range.lower ?? bound(null, false) },
    ...(range.lower
      ? [{ ...range, lower: bound(null, false), upper: bound(start, type === 'number') }]
      : []),
    ...(range.upper ? [{ ...range, lower: bound(end, true), upper: undefined }] : []),
  ];
}

/** The alternatives of an OR, each as its conjuncts. `a || (b && (c || d))` has three. */
function alternativesOf(filter: Expression): Expression[][] {
  return disjuncts(filter).flatMap((side) => {
    const parts = conjuncts(side);
    const nested = parts.find((part) => disjuncts(part).length > 1);
    const rest = parts.filter((part) => part !== nested);
    return nested === undefined
      ? [parts]
      : alternativesOf(nested).map((inner) => [...rest, ...inner]);
  });
}

/** The ranges that use a condition of one alternative of an OR. */
function matchSide(
  side: readonly Expression[],
  rest: readonly Expression[],
  indexes: readonly BoundIndex[],
  request: PathRequest,
): IndexMatch[] {
  const own = conditionsIn(side, request);
  const isReplaced = ({ kind, subject }: Condition): boolean =>
    own.some(
      (each) =>
        each.kind === kind && each.value.type !== 'Null' && sameExpression(each.subject, subject),
    );
  const conditions = [...own, ...conditionsIn(rest, request).filter((each) => !isReplaced(each))];
  return indexes
    .flatMap(
      (bound) => matchIndex(bound, conditions, { ...request, filters: [...side, ...rest] }) ?? [],
    )
    .filter(
      ({ used, predicate }) => predicate !== undefined || used.some((each) => own.includes(each)),
    );
}

function unionOf(parts: readonly IndexPath[], deduplicate: boolean): IndexPath {
  const [first] = parts as [IndexPath];
  return {
    ...first,
    access: { ...first.access, ranges: parts.flatMap(({ access }) => access.ranges), deduplicate },
    covered: [],
    rows: parts.reduce((sum, { rows }) => sum + rows, 0),
    totalCost: parts.reduce((sum, { totalCost }) => sum + totalCost, 0),
    isUnique: false,
  };
}

/** Keyset pagination: the ranges of `(a == x && b > y) || a > x` follow each other in the order of `a, b`. */
function keysetPaths(
  matches: readonly IndexMatch[],
  conditions: readonly Condition[],
  request: PathRequest,
): IndexPath[] {
  const steps = matches.toSorted((a, b) => b.range.equal.length - a.range.equal.length);
  const order = matchOrder(steps.at(-1)!, conditions, request);
  if (
    order === undefined ||
    order.order.some(({ labels }) => labels) ||
    steps.some(({ used }) => used.some(({ exact }) => !exact))
  )
    return [];
  const follows = steps.slice(1).every(({ range: { equal, lower, upper } }, i) => {
    const before = steps[i]!.range.equal;
    const field = order.order[equal.length];
    const start = field?.descending === true ? upper : lower;
    if (field === undefined || start?.inclusive !== false || before.length <= equal.length)
      return false;
    // A null would be out of place, unless both ranges exclude it.
    const subject = steps[i]!.used[equal.length]!;
    if (
      field.isNullLargest &&
      (lower?.inclusive !== false || !excludesNull(subject, request.context.parameters))
    )
      return false;
    return [...equal, { ...start, many: false }].every(
      ({ value, many }, at) =>
        !many && !before[at]!.many && sameExpression(value, before[at]!.value),
    );
  });
  const parts = follows ? steps.map((match) => pathOf(match, request)) : [];
  return follows ? [inOrder(unionOf(parts, parts[0]!.access.deduplicate), order)] : [];
}
