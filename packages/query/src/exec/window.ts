import { isNumber, type Numeric, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Evaluate, EvaluationContext } from '../runtime/contract.ts';
import { toInteger } from '../runtime/convert.ts';
import { add, subtract } from '../runtime/exact.ts';
import type { AggregateCode } from './aggregate-code.ts';
import { finite } from '../functions/define.ts';
import { functionTable, type Accumulator } from '../functions/index.ts';
import { HeldMemory } from './memory.ts';
import { mapRows } from './map-rows.ts';
import type { Batches, Operator, Origin, Row, Run } from './operator.ts';
import { sliceUnits } from './run-context.ts';
import { Spool } from './spill/spool.ts';

export interface WindowDeps {
  readonly nodeId: number;
  /** The value that the input is sorted by, for range-based frames. Without it, frames are row-based. */
  readonly range: Evaluate | undefined;
  readonly preceding: Evaluate;
  readonly following: Evaluate;
  readonly aggregates: readonly AggregateCode[];
}

/** WINDOW: adds to each row the aggregates over its frame of neighbouring rows. */
export function makeWindow(deps: WindowDeps): Operator {
  return {
    nodeId: deps.nodeId,
    open: (input, run, origin) => windowRows(input, deps, run, origin),
  };
}

/** The window frame of one row: the rows from `from` up to, but not including, `to`. */
interface Frame {
  readonly from: number;
  readonly to: number;
}

async function* windowRows(input: Batches, deps: WindowDeps, run: Run, origin: Origin): Batches {
  const { nodeId, range, aggregates } = deps;
  const rows = new Spool(run, nodeId);
  // The inputs of the aggregates, and the positions in a range, are read several times and therefore kept apart.
  const values = new Spool(run, nodeId);
  const places = new Spool(run, nodeId);
  const running = new Running(aggregates, values, run);
  try {
    const preceding = await run.evaluate((context) => deps.preceding(origin.row, context));
    const following = await run.evaluate((context) => deps.following(origin.row, context));
    const reach = range && reachOf(preceding, following);
    const frameOf =
      reach === undefined
        ? rowFrames(rows, rowCount(preceding), rowCount(following))
        : rangeFrames(places);
    for await (const batch of input) {
      if (reach !== undefined) {
        const place = (row: Row, context: EvaluationContext): Row =>
          placeRow(reach(range!(row, context), context));
        await places.add(await mapRows(batch, run, place));
      }
      const inputs = (row: Row, context: EvaluationContext): Row =>
        aggregates.map(({ input }) => input.value(row, context));
      await values.add(await mapRows(batch, run, inputs));
      await rows.add(batch);
    }
    for (const spool of [rows, values, places]) await spool.finish();
    let position = 0;
    for await (const batch of rows.batches()) {
      for (const row of batch) {
        let frame = frameOf(position++);
        if (frame instanceof Promise) frame = await frame;
        if (frame !== undefined) while (!running.reach(frame)) await running.wait();
        const evaluated =
          frame === undefined
            ? aggregates.map(() => null)
            : run.evaluate((context) => running.results(context));
        const results = evaluated instanceof Promise ? await evaluated : evaluated;
        aggregates.forEach(({ register }, a) => (row[register] = results[a]!));
      }
      yield batch;
    }
  } finally {
    for (const part of [rows, values, places, running]) part.close();
  }
}

/** Aggregates over window frames, incrementally if a frame only grows at its end. */
class Running {
  readonly #aggregates: readonly AggregateCode[];
  readonly #values: Spool;
  readonly #run: Run;
  readonly #held: HeldMemory;
  #accumulators: Accumulator[] = [];
  #from = -1;
  #to = -1;

  constructor(aggregates: readonly AggregateCode[], values: Spool, run: Run) {
    this.#aggregates = aggregates;
    this.#values = values;
    this.#run = run;
    this.#held = new HeldMemory(run.memory);
  }

  /** Moves towards a frame. Returns false if the caller must `wait` and then call again. */
  reach(frame: Frame): boolean {
    if (frame.from !== this.#from || frame.to < this.#to) {
      this.#accumulators = this.#aggregates.map(({ aggregate }) => aggregate.create());
      this.#from = this.#to = frame.from;
    }
    const accumulators = this.#accumulators;
    const start = this.#to;
    const end = Math.min(frame.to, start + sliceUnits);
    let to = start;
    for (; to < end; to++) {
      const values = this.#values.at(to);
      if (values === undefined) break;
      for (let a = 0; a < accumulators.length; a++) accumulators[a]!.add(values[a]!);
    }
    this.#to = to;
    let bytes = -this.#held.bytes;
    for (const accumulator of accumulators) bytes += accumulator.bytes;
    if (bytes !== 0) this.#held.charge(bytes);
    return !this.#run.pausable.work(to - start) && to >= frame.to;
  }

  /** Ends the time slice if it is used up, or else reads the next values from disk. */
  async wait(): Promise<void> {
    if (this.#run.pausable.mustPause) await this.#run.pause();
    else await this.#values.load(this.#to);
  }

  results(context: EvaluationContext): readonly Value[] {
    return this.#accumulators.map((accumulator) => accumulator.result(context));
  }

  close(): void {
    this.#held.release();
  }
}

/** Returns the frame of the row at a position. Positions must be asked for in ascending order. */
type Frames = (position: number) => Frame | Promise<Frame | undefined> | undefined;

function rowFrames(rows: Spool, before: number, after: number): Frames {
  return (i) => ({ from: Math.max(0, i - before), to: Math.min(rows.length, i + after + 1) });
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

/** A `WindowPosition` as a row. Null stands for an invalid position and for an unbounded end. */
type PlaceRow = [at: Numeric | null, from: Numeric | null, to: Numeric | null];

function placeRow(place: WindowPosition | undefined): PlaceRow {
  return place === undefined
    ? [null, null, null]
    : [place.at, finite(place.from), finite(place.to)];
}

/** Computes range-based frames. A row with an invalid range value has no frame, and no frame begins with it. */
function rangeFrames(places: Spool): Frames {
  let from = 0;
  let to = 0;
  // The first row beyond the latest upper bound. `to` lags behind it only over invalid rows.
  let next = 0;
  return async (position) => {
    const [at, lower, upper] = (places.at(position) ?? (await places.load(position))) as PlaceRow;
    if (at === null) return undefined;
    for (; from < places.length; from++) {
      const [other] = (places.at(from) ?? (await places.load(from))) as PlaceRow;
      if (other !== null && (lower === null || other >= lower)) break;
    }
    for (; next < places.length; next++) {
      const [other] = (places.at(next) ?? (await places.load(next))) as PlaceRow;
      if (other === null) continue;
      if (upper !== null && other > upper) return { from, to: next };
      to = next + 1;
    }
    return { from, to };
  };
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
