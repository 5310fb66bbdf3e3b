import { isNumber, type Numeric, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { toInteger } from '../runtime/convert.ts';
import { add, subtract } from '../runtime/exact.ts';
import type { AggregateCode } from './collect.ts';
import { functionTable, type Accumulator } from '../functions/index.ts';
import { gather, rebatch } from './chain.ts';
import { HeldMemory } from './memory.ts';
import { mapRows } from './map-rows.ts';
import type { Batches, Operator, Origin, Row, Run } from './operator.ts';

export interface WindowDeps {
  /** The value that the input is sorted by, for range-based frames. Without it, frames are row-based. */
  readonly range: Evaluate | undefined;
  readonly preceding: Evaluate;
  readonly following: Evaluate;
  readonly aggregates: readonly AggregateCode[];
}

/** WINDOW: adds to each row the aggregates over its frame of neighbouring rows. */
export function makeWindow(nodeId: number, deps: WindowDeps): Operator {
  return { nodeId, open: (input, run, origin) => windowRows(input, deps, run, origin) };
}

/** The window frame of one row: the rows from `from` up to, but not including, `to`. */
interface Frame {
  readonly from: number;
  readonly to: number;
}

async function* windowRows(input: Batches, deps: WindowDeps, run: Run, origin: Origin): Batches {
  const held = new HeldMemory(run.memory);
  try {
    const rows = await gather(input, held);
    const preceding = await run.evaluate((context) => deps.preceding(origin.row, context));
    const following = await run.evaluate((context) => deps.following(origin.row, context));
    const frameOf =
      deps.range === undefined
        ? rowFrames(rows.length, rowCount(preceding), rowCount(following))
        : await rangeFrames(rows, deps.range, reachOf(preceding, following), run);
    const values: Value[][] = [];
    for (const { value } of deps.aggregates) values.push(await mapRows(rows, run, value));
    const running = new Running(deps.aggregates, values);
    for (const [i, row] of rows.entries()) {
      const frame = frameOf(i);
      if (frame !== undefined && run.pausable.work(running.reach(frame))) await run.pause();
      const results =
        frame === undefined
          ? deps.aggregates.map(() => null)
          : await run.evaluate((context) => running.results(context));
      deps.aggregates.forEach(({ register }, a) => (row[register] = results[a]!));
    }
    yield* rebatch(rows, run);
  } finally {
    held.release();
  }
}

/** Aggregates over window frames, incrementally if a frame only grows at its end. */
class Running {
  readonly #aggregates: readonly AggregateCode[];
  readonly #values: readonly (readonly Value[])[];
  #accumulators: Accumulator[] = [];
  #frame: Frame = { from: -1, to: -1 };

  constructor(aggregates: readonly AggregateCode[], values: readonly (readonly Value[])[]) {
    this.#aggregates = aggregates;
    this.#values = values;
  }

  /** Moves to a frame and returns the number of rows that were processed. */
  reach(frame: Frame): number {
    if (frame.from !== this.#frame.from || frame.to < this.#frame.to) {
      this.#accumulators = this.#aggregates.map(({ aggregate }) => aggregate.create());
      this.#frame = { from: frame.from, to: frame.from };
    }
    const { to } = this.#frame;
    this.#accumulators.forEach((accumulator, a) => {
      const values = this.#values[a]!;
      for (let i = to; i < frame.to; i++) accumulator.add(values[i]!);
    });
    this.#frame = frame;
    return frame.to - to;
  }

  results(context: EvaluationContext): readonly Value[] {
    return this.#accumulators.map((accumulator) => accumulator.result(context));
  }
}

function rowFrames(length: number, before: number, after: number): (i: number) => Frame {
  return (i) => ({ from: Math.max(0, i - before), to: Math.min(length, i + after + 1) });
}

/** A row's position and its frame bounds, on the same scale. */
interface WindowPosition {
  readonly at: Numeric;
  readonly from: Numeric;
  readonly to: Numeric;
}

/** Computes range-based frames. A row with an invalid range value has no frame and is in no other row's frame. */
async function rangeFrames(
  rows: readonly Row[],
  range: Evaluate,
  reach: Reach,
  run: Run,
): Promise<(i: number) => Frame | undefined> {
  const places = await mapRows(rows, run, (row, context) => reach(range(row, context), context));
  const first = places.findIndex((place) => place !== undefined);
  const end = places.findLastIndex((place) => place !== undefined) + 1;
  let from = first;
  let to = first;
  return (i) => {
    const place = places[i];
    if (place === undefined) return undefined;
    while (isBefore(places[from], place.from)) from++;
    while (to < end && !isAfter(places[to], place.to)) to++;
    return { from, to };
  };
}

function isBefore(place: WindowPosition | undefined, limit: Numeric): boolean {
  return place === undefined || place.at < limit;
}

function isAfter(place: WindowPosition | undefined, limit: Numeric): boolean {
  return place !== undefined && place.at > limit;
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
  if (value === 'unbounded') return Infinity;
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
