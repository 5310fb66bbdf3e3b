// Computes window functions for one batch of a spool after another. See window-frames.ts.
import { thresholds, type Value } from '@themisdb/base';
import {
  compacted,
  concat,
  Constant,
  fieldsOf,
  nullNumber,
  Numbers,
  vectorOf,
  type Vector,
} from '@themisdb/columnar';
import { sqlError } from '@themisdb/sql';
import { type AggregateFunction, type EvaluationContext, valueBytes } from '@themisdb/expression';
import type { AnalyticFunction } from '@themisdb/planner';
import { isAssociative, mustAggregate } from './aggregate-code.ts';
import type { QueryAccount } from '../memory.ts';
import type { Execution } from '../operator.ts';
import type { Spool, SpoolCursor } from '../spill/spool.ts';
import {
  endsOf,
  framesOf,
  inputRegister,
  marksOf,
  type ForRows,
  type Ranges,
  type WindowRows,
} from './window-frames.ts';

type Factory = (own: AnalyticFunction, spool: Spool, run: Execution) => ForRows<Vector>;

/** These stand in place of a position. */
const [toNull, toDefault] = [-1, -2];

/** Reads the first argument in other rows. Adjacent rows that read the same one share its value. */
async function valuesAt(
  positions: Float64Array,
  cursor: SpoolCursor,
  run: Execution,
  defaults: Vector = new Constant(null, 1),
): Promise<Vector> {
  const parts = [
    new Constant(null, 1),
    defaults instanceof Constant ? defaults.slice(0, 1) : defaults,
  ];
  const places = new Int32Array(positions.length);
  const wanted: number[] = [];
  const take = (): void => {
    if (wanted.length === 0) return;
    parts.push(compacted(fieldsOf(cursor.vector.gather(new Int32Array(wanted.splice(0))))[0]!));
  };
  for (let i = 0, last = toNull, place = parts[1]!.length; i < positions.length; i++) {
    const position = positions[i]!;
    if (position === toDefault) places[i] = Math.min(1 + i, parts[1]!.length);
    if (position < 0) continue;
    if (!cursor.has(position)) {
      take();
      run.pausable.charge(parts.at(-1)!.bytes);
      await cursor.load(position);
      if (run.pausable.work(100)) await run.pause();
    }
    if (position !== last) wanted.push(position - cursor.start);
    places[i] = position === last ? place : ++place;
    last = position;
  }
  take();
  return concat(parts).gather(places);
}

function shifted(sign: 1 | -1): Factory {
  return ({ argument }, spool, run) => {
    const [cursor, partitionEnds] = [
      spool.cursor(inputRegister(argument)),
      endsOf('partition', spool, run),
    ];
    return async (rows) => {
      const [, offsets = new Constant(1, 1), defaults] = fieldsOf(
        rows.batch.column(inputRegister(argument)),
      );
      const [starts, ends] = [marksOf(rows, 'partition'), await partitionEnds(rows)];
      const { data } = numbersOf(rows, (i) => {
        const offset = offsets.at(i) as number | null;
        if (offset === null) return toNull;
        const other = rows.first + i + sign * offset;
        return other < starts[i]! || other >= ends[i]! ? toDefault : other;
      });
      return valuesAt(data, cursor, run, defaults);
    };
  };
}

/** The value at a position in the frame, from 0. A negative position counts from its end. */
function inFrame(positionOf: (second: Value) => number | null): Factory {
  return ({ argument, frame }, spool, run) => {
    const [cursor, frames] = [spool.cursor(inputRegister(argument)), framesOf(frame, spool, run)];
    return async (rows) => {
      const [parts, seconds] = [
        await frames(rows),
        fieldsOf(rows.batch.column(inputRegister(argument)))[1],
      ];
      const { data } = numbersOf(rows, (i) => {
        let at = positionOf(seconds?.at(i) ?? null);
        if (at === null) return toNull;
        if (at < 0) for (const part of parts) at += sizeOf(part, i);
        for (const part of parts) {
          if (at >= 0 && at < sizeOf(part, i)) return part.starts[i]! + at;
          at -= sizeOf(part, i);
        }
        return toNull;
      });
      return valuesAt(data, cursor, run);
    };
  };
}

const sizeOf = ({ starts, ends }: Ranges, i: number): number => Math.max(0, ends[i]! - starts[i]!);

function numbersOf({ batch }: WindowRows, compute: (i: number) => number): Numbers {
  const data = new Float64Array(batch.length);
  for (let i = 0; i < data.length; i++) data[i] = compute(i);
  return new Numbers(data);
}

/** Computes one of the functions that need no later row. */
export function ranksOf(name: string, rows: WindowRows): Numbers {
  const [starts, peers, groups] = [
    marksOf(rows, 'partition'),
    marksOf(rows, 'peers'),
    marksOf(rows, 'group'),
  ];
  if (name === 'dense_rank') return new Numbers(groups);
  return numbersOf(
    rows,
    name === 'rank' ? (i) => peers[i]! - starts[i]! + 1 : (i) => rows.first + i - starts[i]! + 1,
  );
}

const ranking: Factory =
  ({ name }) =>
  async (rows) =>
    ranksOf(name, rows);

const relativeRank: Factory = ({ name }, spool, run) => {
  const [partitionEnds, peerEnds] = [endsOf('partition', spool, run), endsOf('peers', spool, run)];
  const skipped = Number(name === 'percent_rank');
  return async (rows) => {
    const [starts, ends] = [marksOf(rows, 'partition'), await partitionEnds(rows)];
    const edges = skipped === 1 ? marksOf(rows, 'peers') : await peerEnds(rows);
    return numbersOf(
      rows,
      (i) => (edges[i]! - starts[i]!) / Math.max(1, ends[i]! - starts[i]! - skipped),
    );
  };
};

const ntile: Factory = ({ argument }, spool, run) => {
  const partitionEnds = endsOf('partition', spool, run);
  let buckets: number | null = null;
  return async (rows) => {
    const [starts, ends] = [marksOf(rows, 'partition'), await partitionEnds(rows)];
    const counts = fieldsOf(rows.batch.column(inputRegister(argument)))[0]!;
    return numbersOf(rows, (i) => {
      const position = rows.first + i - starts[i]!;
      if (position === 0) buckets = counts.at(i) as number | null;
      if (buckets === null) return nullNumber;
      if (buckets <= 0) throw sqlError('22014', 'argument of ntile must be greater than zero');
      const size = Math.floor((ends[i]! - starts[i]!) / buckets);
      const larger = ends[i]! - starts[i]! - size * buckets;
      return (
        1 +
        Math.floor(
          position < larger * (size + 1) ? position / (size + 1) : (position - larger) / size,
        )
      );
    });
  };
};

const windowFunctions: Readonly<Record<string, Factory>> = {
  row_number: ranking,
  rank: ranking,
  dense_rank: ranking,
  percent_rank: relativeRank,
  cume_dist: relativeRank,
  ntile,
  lag: shifted(-1),
  lead: shifted(1),
  first_value: inFrame(() => 0),
  last_value: inFrame(() => -1),
  nth_value: inFrame((n) => {
    if (n !== null && (n as number) <= 0)
      throw sqlError('22016', 'argument of nth_value must be greater than zero');
    return n === null ? null : (n as number) - 1;
  }),
};

/** Prepares a window function for use on several spools. */
export function windowFunction(
  own: AnalyticFunction,
  run: Execution,
  held: QueryAccount,
): (spool: Spool) => ForRows<Vector> {
  if (Object.hasOwn(windowFunctions, own.name))
    return (spool) => windowFunctions[own.name]!(own, spool, run);
  const aggregate = mustAggregate(own.name, own.sql);
  const slides = isAssociative(own.name, own.sql);
  return (spool) => aggregated(aggregate, own, spool, { run, held, slides });
}

const stateBytes = 160;

/**
 * A frame that grows at its end continues with the accumulator of the row before. If its start moves too, the states of
 * all its suffixes are computed once, and serve until the start has passed them (the Two-Stacks algorithm).
 */
function aggregated(
  aggregate: AggregateFunction,
  { argument, frame }: AnalyticFunction,
  spool: Spool,
  {
    run,
    held,
    slides,
  }: { readonly run: Execution; readonly held: QueryAccount; readonly slides: boolean },
): ForRows<Vector> {
  const { pausable } = run;
  const [frames, values] = [framesOf(frame, spool, run), spool.cursor(inputRegister(argument))];
  const skippingKey = frame.key?.skipsNulls && inputRegister(frame.key.input);
  const keys = skippingKey === undefined ? undefined : spool.cursor(skippingKey);
  const load = async (position: number): Promise<void> => {
    await values.load(position);
    await keys?.load(position);
  };
  let accumulator = aggregate.create();
  /** The range of the last result. NaN if it had several parts. */
  const covered = { start: Number.NaN, end: Number.NaN };
  let result: Value = null;
  /** The states of the last 1, 2, … rows before those of the accumulator. */
  const suffixes: Value[] = [];
  const resultOf = (context: EvaluationContext): Value => {
    if (suffixes.length === 0) return accumulator.result(context);
    const whole = aggregate.create();
    whole.merge(suffixes.at(-1)!);
    whole.merge(accumulator.partial());
    return whole.result(context);
  };
  const fillSuffixes = async (start: number, end: number): Promise<number> => {
    held.charge(Math.max(0, (end - start) * stateBytes - held.used));
    for (let at = end - 1; at >= start; at--) {
      if (!values.has(at)) await load(at);
      const suffix = aggregate.create();
      if (keys?.at(at) !== null) suffix.add(values.at(at), pausable);
      if (suffixes.length > 0) suffix.merge(suffixes.at(-1)!);
      suffixes.push(suffix.partial());
      if (pausable.work(10)) await run.pause();
    }
    return end;
  };
  /** Keeps what serves another range, and returns the position from which its rows are missing. */
  const moveTo = (start: number, end: number): number | Promise<number> => {
    const known = covered.end;
    const dropped = end >= known && start < known ? start - covered.start : -1;
    covered.start = start;
    covered.end = end;
    if (dropped >= 0 && dropped <= suffixes.length) {
      for (let i = 0; i < dropped; i++) suffixes.pop();
      return known;
    }
    accumulator = aggregate.create();
    suffixes.length = 0;
    const rows = slides && dropped > 0 ? end - start : 0;
    return rows >= thresholds.slidingRowsMin && held.fits(rows * stateBytes - held.used)
      ? fillSuffixes(start, end)
      : 0;
  };
  return async (rows) => {
    const parts = await frames(rows);
    const { starts, ends } = undivided(parts);
    const ownKeys = skippingKey === undefined ? undefined : rows.batch.column(skippingKey);
    const results = new Array<Value>(starts.length).fill(null);
    for (let i = 0; i < results.length; i++) {
      if (ownKeys?.at(i) === null) continue;
      results[i] = result;
      if (starts[i] === covered.start && ends[i] === covered.end) continue;
      const moving = moveTo(starts[i]!, ends[i]!);
      const from = typeof moving === 'number' ? moving : await moving;
      for (let p = 0; p < parts.length; p++)
        for (let at = Math.max(from, parts[p]!.starts[i]!); at < parts[p]!.ends[i]!; at++) {
          if (!values.has(at)) await load(at);
          if (keys?.at(at) !== null) accumulator.add(values.at(at), pausable);
          if (accumulator.bytes > held.used) held.resize(accumulator.bytes);
          if (pausable.work(4)) await run.pause();
        }
      const computing = run.evaluate(resultOf);
      const previous = result;
      results[i] = result = computing instanceof Promise ? await computing : computing;
      // The rows that have the same extreme share its memory.
      if (accumulator.bytes > 1024 && result !== previous) pausable.charge(valueBytes(result));
      if (pausable.work(accumulator.bytes >> 4)) await run.pause();
    }
    return vectorOf(results);
  };
}

/** For each row, the only part of its frame that has rows. Its start is NaN if there are several. */
function undivided(parts: readonly Ranges[]): Ranges {
  return parts.reduce((a, b) => ({
    starts: a.starts.map((start, i) =>
      sizeOf(b, i) === 0 ? start : sizeOf(a, i) === 0 ? b.starts[i]! : Number.NaN,
    ),
    ends: a.ends.map((end, i) => (sizeOf(b, i) === 0 ? end : b.ends[i]!)),
  }));
}
