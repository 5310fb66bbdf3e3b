import { isMovable } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import { asAccess, eachAccess } from '../../plan/attribute-access.ts';
import type { PointsAccess, TimeBound } from '../../plan/node.ts';
import { conditionsOf } from '../condition.ts';
import { costs } from '../cost-factors.ts';
import { estimateAccess } from '../cost.ts';
import { cheapest, type AccessPath, type PathRequest } from './access-path.ts';
import { persistentPaths } from './persistent.ts';

/**
 * Scans of a time series with time bounds and tag conditions. Tag conditions are evaluated once per series, and can use
 * indexes like conditions on any other entity. For `SORT p.time DESC LIMIT n`, only the latest n points of each series
 * are read. The SORT remains, because it must merge the series.
 */
export function pointsPaths(request: PathRequest): AccessPath[] {
  const { scan, filters, order, later, context } = request;
  const seriesFilters = filters.filter((filter) => usesOnlyTags(filter, scan.variable));
  const timed = filters.flatMap((filter) => timeBoundsOf(filter, scan.variable) ?? []);
  const covered = [...seriesFilters, ...timed.map(({ source }) => source)];
  const index = cheapest(persistentPaths({ ...request, filters: seriesFilters, order: undefined }));
  const isIndexed =
    index !== undefined && index.totalCost < Math.max(context.estimator.count(scan), costs.scanMin);
  const pathOf = (ends: PointsAccess['ends']): AccessPath => {
    const times = timed.map(({ bound }) => bound);
    const access: PointsAccess = {
      type: 'points',
      series: isIndexed ? index.access : { type: 'full' },
      seriesFilters,
      times,
      ends,
    };
    const { rows, cost } = estimateAccess(access, scan, context.statistics);
    const uses = [
      ...(covered.length > 0 ? ['use-time-series'] : []),
      ...(ends ? ['limit-points-per-series'] : []),
    ];
    return { access, covered, sorted: 0, rows, startupCost: 0, totalCost: cost, uses };
  };
  const [key, ...others] = order?.isLimitExact === true ? order.keys : [];
  const path = key && asAccess(key.expression);
  const isByTime =
    others.length === 0 && path?.variable === scan.variable && path.steps.join() === 'time';
  const keepsAll = covered.length === filters.length && later.every(({ type }) => type === 'let');
  return [
    ...(isByTime && keepsAll
      ? [pathOf({ count: order!.limit!, sides: [key!.descending ? 'latest' : 'earliest'] })]
      : []),
    pathOf(undefined),
  ];
}

/** Whether a filter uses only the variable's tags, and not its time, its value or the whole point. */
function usesOnlyTags(filter: Expression, variable: string): boolean {
  let isUsed = false;
  let isOnlyTags = true;
  eachAccess(filter, ({ variable: name, steps }) => {
    if (name !== variable) return;
    isUsed = true;
    if (steps.length === 0 || steps[0] === 'time' || steps[0] === 'value') isOnlyTags = false;
  });
  return isUsed && isOnlyTags && isMovable(filter);
}

function timeBoundsOf(
  filter: Expression,
  variable: string,
): { readonly bound: TimeBound; readonly source: Expression } | undefined {
  const [condition, ...others] = conditionsOf(filter, variable);
  if (condition === undefined || others.length > 0 || !condition.exact) return undefined;
  const { kind, steps, value, inclusive, source } = condition;
  if (steps.length !== 1 || steps[0] !== 'time') return undefined;
  if (kind !== 'lower' && kind !== 'upper' && kind !== 'equal') return undefined;
  return { bound: { kind, value, inclusive }, source };
}
