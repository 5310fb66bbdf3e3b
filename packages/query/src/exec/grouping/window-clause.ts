// Expresses AQL's WINDOW as window functions over one partition.

import { isNumber, type Numeric, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { Constant, sequence, vectorOf } from '@themisdb/columnar';
import {
  finite,
  functionTable,
  type EvaluationContext,
  toInteger,
  add,
  subtract,
} from '@themisdb/expression';
import type { WindowNode, Frame } from '@themisdb/planner';
import type { AnalyticDeps } from './analytic.ts';
import { mapRows } from '../map-rows.ts';
import type { Calculation } from '../vectors/calculation.ts';

/** The inputs are the arguments of the aggregates and the range value, if any. Those of the frame are derived. */
export function windowClause(
  { aggregates, range, ...node }: WindowNode,
  calculate: (expression: WindowNode['preceding']) => Calculation,
): Omit<AnalyticDeps, 'nodeId' | 'registers'> {
  const bounds = [node.preceding, node.following].map(calculate);
  const inputs = [...aggregates.map(({ argument }) => argument), ...(range ? [range] : [])].map(
    calculate,
  );
  const derived = inputs.length;
  const frame: Frame = range
    ? {
        mode: 'range',
        key: { input: derived, descending: false, skipsNulls: true },
        start: { kind: 'preceding', limit: derived + 1 },
        end: { kind: 'following', limit: derived + 2 },
        exclude: 'no others',
      }
    : {
        mode: 'rows',
        start: { kind: 'preceding', offset: derived },
        end: { kind: 'following', offset: derived + 1 },
        exclude: 'no others',
      };
  return {
    inputs,
    partition: [],
    order: [],
    functions: aggregates.map(({ variable, function: name }, argument) => ({
      variable,
      name,
      argument,
      frame,
    })),
    openDerived(origin, outer) {
      const given = bounds.map(({ value }) => value(origin, outer));
      if (range === undefined) {
        const offsets = given.map(rowCount);
        return async ([first]) => offsets.map((offset) => new Constant(offset, first?.length ?? 0));
      }
      const reach = reachOf(given[0]!, given[1]!);
      return async (vectors, run) => {
        const values = vectors.at(-1)!;
        const places = await mapRows([...sequence(values.length)], run, (row, context) =>
          rangeInputs(reach(values.at(row), context)),
        );
        return [0, 1, 2].map((k) => vectorOf(places.map((place) => place[k]!)));
      };
    },
  };
}

/**
 * For a range-based window: the value by which a row is ordered, and the lowest and highest value in the
 * row's frame.
 */
interface WindowPosition {
  readonly at: Numeric;
  readonly from: Numeric;
  readonly to: Numeric;
}

function rangeInputs(place: WindowPosition | undefined): Value[] {
  if (place === undefined) return [null, null, null];
  return [place.at, finite(place.from) ?? -Number.MAX_VALUE, finite(place.to) ?? Number.MAX_VALUE];
}

type Reach = (value: Value, context: EvaluationContext) => WindowPosition | undefined;

/**
 * Interprets the bounds of a range-based frame. They are numbers, or durations if a bound is an ISO 8601
 * duration.
 */
function reachOf(preceding: Value, following: Value): Reach {
  if (isDuration(preceding) || isDuration(following)) {
    return (value, context) => placeInTime(value, preceding, following, context);
  }
  const before = distance(preceding);
  const after = distance(following);
  return (value, context) => {
    if (isNumber(value)) return { at: value, from: subtract(value, before), to: add(value, after) };
    context.warn('AQL_INVALID_ARGUMENT_TYPE', 'WINDOW over a range requires numbers.');
    return undefined;
  };
}

function isDuration(value: Value): value is string {
  return typeof value === 'string' && value.startsWith('P');
}

function placeInTime(
  value: Value,
  preceding: Value,
  following: Value,
  context: EvaluationContext,
): WindowPosition | undefined {
  const at = timestamp(value, context);
  if (at === undefined) return undefined;
  const from = moved('DATE_SUBTRACT', value, preceding, -Infinity, context);
  const to = moved('DATE_ADD', value, following, Infinity, context);
  return from === undefined || to === undefined ? undefined : { at, from, to };
}

function moved(
  name: 'DATE_ADD' | 'DATE_SUBTRACT',
  date: Value,
  by: Value,
  unbounded: number,
  context: EvaluationContext,
): number | undefined {
  if (by === 'unbounded') return unbounded;
  if (by === 0) return timestamp(date, context);
  if (!isDuration(by)) throw boundsExpected();
  return timestamp(functionTable.get(name)!.call([date, by], context), context);
}

function timestamp(date: Value, context: EvaluationContext): number | undefined {
  const value = functionTable.get('DATE_TIMESTAMP')!.call([date], context);
  return typeof value === 'number' ? value : undefined;
}

function rowCount(value: Value): number {
  if (value === 'unbounded') return Number.MAX_SAFE_INTEGER;
  if (isNumber(value) && value >= 0) return toInteger(value);
  throw boundsExpected();
}

function distance(value: Value): Numeric {
  if (value === 'unbounded') return Infinity;
  if (isNumber(value) && value >= 0) return value;
  throw boundsExpected();
}

function boundsExpected(): Error {
  return themisError('AQL_INVALID_ARGUMENT', {
    message:
      'WINDOW requires non-negative numbers, ISO durations (over a range of dates), or "unbounded", as bounds.',
  });
}
