// "Is this room free?" The ranges of one group of an exclusion constraint do not overlap, and its index sorts them by their
// starts. Those that overlap a given range are therefore the one before that range's start, and those up to its end.

import { immutableCall, isMovable, valueToExpression } from '@themisdb/expression';
import { sortKeyRoutine } from '@themisdb/sql';
import { isNotNull } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { IndexAccess, IndexRangePlan, ScanNode } from '../../plan/node.ts';
import { sameExpression } from '../../plan/show.ts';
import { variablesOf } from '../../plan/variables.ts';
import { conditionsOf, filterOf } from '../condition.ts';
import { costs } from '../cost-factors.ts';
import type { AccessPath, PathRequest } from './access-path.ts';
import { indexesOf, matchIndex, type BoundIndex } from './index-match.ts';

/** Follows the position of every bound. See `positionOf` for the range types. */
const lastPosition = [2];

/** Serves `during && range` together with equalities on all other keys of an exclusion constraint. */
export function exclusionPaths(request: PathRequest): AccessPath[] {
  const { scan, filters, context } = request;
  if (!context.indexesReadable || scan.hint?.disable === true) return [];
  return constrainedIndexes(scan).flatMap((bound) =>
    filters.flatMap((filter) => {
      const key = overlappedKey(filter, bound.fields.at(-1)!.subject, scan.variable);
      return (key && pathFor(bound, { filter, key }, request)) ?? [];
    }),
  );
}

function constrainedIndexes(scan: ScanNode): BoundIndex[] {
  const constraints = (scan.collection.sql?.indexes ?? []).filter(
    ({ constraint, keys }) =>
      constraint === 'exclusion' && keys.some(({ operator }) => operator === '&&'),
  );
  if (constraints.length === 0) return [];
  return indexesOf(scan).filter(({ index }) =>
    constraints.some(({ fields }) => fields.join() === index.fields.join()),
  );
}

/** If a filter tests whether the range with the sort key `subject` overlaps a known one, returns the sort key of that. */
function overlappedKey(
  filter: Expression,
  subject: Expression,
  variable: string,
): Expression | undefined {
  if (filter.type !== 'Call' || filter.routine.signature.name !== '&&' || !isMovable(filter))
    return undefined;
  const type = filter.routine.parameterTypes[0]!;
  if (type.subtype === undefined) return undefined;
  const keys = filter.arguments.map((range) => immutableCall(sortKeyRoutine(type)!, [range]));
  return keys.some((key) => sameExpression(key, subject))
    ? keys.find((key) => !variablesOf(key).has(variable))
    : undefined;
}

function pathFor(
  bound: BoundIndex,
  { filter, key }: { readonly filter: Expression; readonly key: Expression },
  request: PathRequest,
): AccessPath | undefined {
  const { scan, filters, context } = request;
  const { estimator } = context;
  const groupFields = bound.fields.length - 1;
  const conditions = [
    ...conditionsOf(isNotNull(bound.fields[groupFields]!.subject), scan.variable),
    ...filters.flatMap((each) => estimator.conditions(each, scan)),
  ];
  const match = matchIndex(bound, conditions, request);
  if (match?.range.equal.length !== groupFields) return undefined;
  const { span } = filter;
  const positionAt = (side: number): Expression => ({
    type: 'Index',
    span,
    object: key,
    index: valueToExpression(side, span),
  });
  const entry = (...elements: Expression[]): Expression => ({ type: 'Array', span, elements });
  const range: IndexRangePlan = {
    ...match.range,
    lower: { value: entry(positionAt(0)), inclusive: true },
    upper: { value: entry(positionAt(1), valueToExpression(lastPosition, span)), inclusive: true },
    isOverlap: true,
  };
  const group = match.used.slice(0, groupFields).map(filterOf);
  const share = estimator.selectivity([...group, filter], scan.variable);
  const rows = Math.max(1, estimator.count(scan) * share);
  const access: IndexAccess = {
    type: 'index',
    ranges: [range],
    order: undefined,
    covering: false,
    deduplicate: false,
  };
  return {
    access,
    covered: [],
    sorted: 0,
    rows,
    startupCost: 2 * costs.seek,
    totalCost: 2 * costs.seek + rows * (costs.entry + costs.fetch),
    uses: ['use-indexes', 'use-exclusion-index'],
  };
}

/** Returns the sort key of the range that the rows of such a path may overlap. */
export function overlappedRange({ lower }: IndexRangePlan): Expression | undefined {
  const [position] = lower?.value.type === 'Array' ? lower.value.elements : [];
  return position?.type === 'Index' ? position.object : undefined;
}
