import type { Expression } from '../../plan/expression.ts';
import { asAccess, eachAccess } from '../../plan/attribute-access.ts';
import { accessChoices } from '../choose-access.ts';
import { conditionsOf } from '../condition.ts';
import type { Pipeline, PointsAccess, ScanNode, SortNode, TimeBound } from '../../plan/node.ts';
import { isMovable } from '../../expression/movable.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { limitAfter, rowsWanted } from './sort-limit.ts';
import { betterThanFull, filtersAfter } from './use-indexes.ts';

/**
 * Pushes time bounds and tag conditions into a time series scan. Tag conditions are evaluated once per series, and can
 * use indexes like conditions on any other entity.
 */
export const useTimeSeries: Rule = {
  name: 'use-time-series',
  apply(pipeline, context) {
    let out: Pipeline = pipeline;
    for (let i = 0; i < out.length; i++) {
      const node = out[i]!;
      if (node.type !== 'scan' || node.access.type !== 'points') continue;
      const filters = filtersAfter(out, i);
      const access = accessOf(
        node,
        node.access,
        filters.map(({ condition }) => condition),
        context,
      );
      if (access === undefined) continue;
      const { covered } = access;
      const kept = filters.filter(({ condition }) => !covered.includes(condition));
      const scan: ScanNode = { ...node, access: access.access, covered };
      out = [...out.slice(0, i), scan, ...kept, ...out.slice(i + 1 + filters.length)];
    }
    return out;
  },
};

function accessOf(
  scan: ScanNode,
  access: PointsAccess,
  filters: readonly Expression[],
  context: RuleContext,
): { readonly access: PointsAccess; readonly covered: readonly Expression[] } | undefined {
  const seriesFilters = filters.filter((filter) => usesOnlyTags(filter, scan.variable));
  const timed = filters.flatMap((filter) => timeBoundsOf(filter, scan.variable) ?? []);
  const covered = [...seriesFilters, ...timed.map(({ source }) => source)];
  if (covered.length === 0) return undefined;
  const choices = accessChoices(scan, seriesFilters, context).filter(
    (choice) => choice.access.type === 'index',
  );
  const best = betterThanFull(scan, choices, context)?.access;
  const series = best?.type === 'index' ? best : access.series;
  const times = timed.map(({ bound }) => bound);
  return { access: { ...access, series, seriesFilters, times }, covered };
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

/**
 * For `SORT p.time DESC LIMIT n`, reads only the latest n points of each series. The SORT remains, because it must
 * merge the series.
 */
export const usePointEnds: Rule = {
  name: 'limit-points-per-series',
  apply(pipeline) {
    const at = pipeline.findIndex((node) => node.type === 'sort');
    const scan = pipeline[at - 1];
    const sort = pipeline[at] as SortNode | undefined;
    if (scan?.type !== 'scan' || scan.access.type !== 'points') return pipeline;
    const limit = limitAfter(pipeline.slice(at + 1));
    const [key, ...others] = sort!.keys;
    const path = key && asAccess(key.expression);
    const isTime =
      path?.variable === scan.variable && path.steps.length === 1 && path.steps[0] === 'time';
    if (limit === undefined || others.length > 0 || !isTime) return pipeline;
    const ends = { count: rowsWanted(limit), latest: key!.descending };
    const access: PointsAccess = { ...scan.access, ends };
    return [...pipeline.slice(0, at - 1), { ...scan, access }, ...pipeline.slice(at)];
  },
};
