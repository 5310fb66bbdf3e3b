// Computes window functions over one partition, which may be on disk. The rows are visited in order, and the bounds of
// a frame only move forward, so each bound reads the partition once.

import { andThen, compareValues, thenReturn, type Awaitable, type Value } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import type { AggregateFunction } from '../functions/index.ts';
import type { AnalyticFunction, Frame } from '../plan/relational.ts';
import type { EvaluationContext } from '../runtime/contract.ts';
import { valueBytes } from '../runtime/value-bytes.ts';
import { isAssociative, mustAggregate } from './aggregate-code.ts';
import type { HeldMemory } from './memory.ts';
import type { Row, Run } from './operator.ts';
import type { Spool } from './spill/spool.ts';

type Inputs = readonly Value[];
export type Partition = Pick<Spool, 'length' | 'reader'>;
export type Compute = (position: number, row: Row) => Awaitable<Value>;
/** A range of rows, without its end. */
type Range = readonly [start: number, end: number];

// A spooled row ends with the position of its first peer, the number of its peer group, and the inputs of the node.
const firstPeerOf = (row: Row): number => row[row.length - 3] as number;
const groupOf = (row: Row): number => row[row.length - 2] as number;
const inputsOf = (row: Row): Inputs => row[row.length - 1] as Inputs;

/** Returns a function that finds the first row that fails a test. The results of its calls must not decrease. */
function seeker(partition: Partition): (isBefore: (row: Row) => boolean) => Awaitable<number> {
  const reader = partition.reader();
  let at = 0;
  return function seek(isBefore): Awaitable<number> {
    for (; at < partition.length; at++) {
      const row = reader.at(at);
      if (row === undefined) return andThen(thenReturn(reader.load(at), isBefore), seek);
      if (!isBefore(row)) break;
    }
    return at;
  };
}

/** @param side 0 for the start of the frame, and 1 for its end. */
function boundOf(
  { mode, start, end, key }: Frame,
  side: 0 | 1,
  partition: Partition,
): (position: number, row: Row) => Awaitable<number> {
  const bound = side === 0 ? start : end;
  if (bound.kind === 'unbounded') return () => side * partition.length;
  const seek = seeker(partition);
  const byGroup = (row: Row, step: number): Awaitable<number> =>
    seek((other) => groupOf(other) < groupOf(row) + step);
  const byKey = (row: Row, input: number): Awaitable<number> => {
    const limit = inputsOf(row)[input]!;
    if (limit === null) return byGroup(row, side);
    return seek((other) => {
      const value = inputsOf(other)[key!.input]!;
      if (value === null) return key!.skipsNulls ?? groupOf(other) < groupOf(row);
      return compareValues(value, limit) * (key!.descending ? -1 : 1) < side;
    });
  };
  if (!('offset' in bound) && 'limit' in bound) return (_, row) => byKey(row, bound.limit);
  if (!('offset' in bound))
    return (position, row) => (mode === 'rows' ? position + side : byGroup(row, side));
  return (position, row) => {
    const offset = inputsOf(row)[bound.offset]!;
    const which = side === 0 ? 'starting' : 'ending';
    if (offset === null) throw sqlError('22004', `frame ${which} offset must not be null`);
    if (offset === -1 && mode === 'range')
      throw sqlError('22013', 'invalid preceding or following size in window function');
    if (Number(offset) < 0) throw sqlError('22013', `frame ${which} offset must not be negative`);
    const step = side + (bound.kind === 'preceding' ? -1 : 1) * Number(offset);
    if (mode === 'rows') return Math.min(partition.length, Math.max(0, position + step));
    if (mode === 'groups') return byGroup(row, step);
    return byKey(row, bound.limit!);
  };
}

/** Returns a function that gives the rows of a frame. An exclusion can divide it. */
function framesOf(
  frame: Frame,
  partition: Partition,
): (position: number, row: Row) => Awaitable<Range[]> {
  const [startOf, endOf] = [boundOf(frame, 0, partition), boundOf(frame, 1, partition)];
  const seek = seeker(partition);
  const divided = async (
    start: number,
    end: number,
    position: number,
    row: Row,
  ): Promise<Range[]> => {
    const own: Range = [position, position + 1];
    const [from, to] =
      frame.exclude === 'current row'
        ? own
        : [firstPeerOf(row), await seek((other) => groupOf(other) <= groupOf(row))];
    const parts: Range[] = [[start, from], frame.exclude === 'ties' ? own : [0, 0], [to, end]];
    return parts
      .map(([a, b]): Range => [Math.max(a, start), Math.min(b, end)])
      .filter(([a, b]) => a < b);
  };
  const between = (end: number, start: number, position: number, row: Row): Awaitable<Range[]> =>
    frame.exclude === 'no others'
      ? [[start, Math.max(start, end)]]
      : divided(start, end, position, row);
  const startingAt = (start: number, position: number, row: Row): Awaitable<Range[]> =>
    andThen(endOf(position, row), between, start, position, row);
  return (position, row) => andThen(startOf(position, row), startingAt, position, row);
}

type Factory = (own: AnalyticFunction, partition: Partition) => Compute;

function argumentsOf(row: Row, { argument }: AnalyticFunction): Inputs {
  return inputsOf(row)[argument] as Inputs;
}

/** Returns a function that reads the first argument of a window function in another row. */
function valuesOf(
  own: AnalyticFunction,
  partition: Partition,
): (position: number) => Awaitable<Value> {
  const reader = partition.reader();
  const valueOf = (row: Row): Value => argumentsOf(row, own)[0]!;
  return (position) => {
    const row = reader.at(position);
    return row === undefined ? reader.load(position).then(valueOf) : valueOf(row);
  };
}

function shifted(sign: 1 | -1): Factory {
  return (own, partition) => {
    const valueAt = valuesOf(own, partition);
    return (position, row) => {
      const [, offset = 1, otherwise = null] = argumentsOf(row, own);
      if (offset === null) return null;
      const other = position + sign * (offset as number);
      return other < 0 || other >= partition.length ? otherwise : valueAt(other);
    };
  };
}

/** The value at a position in the frame, from 0. A negative position counts from its end. */
function inFrame(positionOf: (values: Inputs) => number | null): Factory {
  return (own, partition) => {
    const [frameOf, valueAt] = [framesOf(own.frame, partition), valuesOf(own, partition)];
    const valueIn = (ranges: readonly Range[], wanted: number): Awaitable<Value> => {
      let at = wanted;
      if (at < 0) at += ranges.reduce((sum, [start, end]) => sum + end - start, 0);
      for (const [start, end] of ranges) {
        if (at >= 0 && at < end - start) return valueAt(start + at);
        at -= end - start;
      }
      return null;
    };
    return (position, row) => {
      const at = positionOf(argumentsOf(row, own));
      return at === null ? null : andThen(frameOf(position, row), valueIn, at);
    };
  };
}

const windowFunctions: Readonly<Record<string, Factory>> = {
  row_number: () => (position) => position + 1,
  rank: () => (_, row) => firstPeerOf(row) + 1,
  dense_rank: () => (_, row) => groupOf(row) + 1,
  percent_rank:
    (_, { length }) =>
    (_, row) =>
      firstPeerOf(row) / Math.max(1, length - 1),
  cume_dist(_, partition) {
    const seek = seeker(partition);
    return async (_, row) =>
      (await seek((other) => groupOf(other) <= groupOf(row))) / partition.length;
  },
  ntile(own, { length }) {
    let buckets: number | null = null;
    return (position, row) => {
      if (position === 0) buckets = argumentsOf(row, own)[0] as number | null;
      if (buckets === null) return null;
      if (buckets <= 0) throw sqlError('22014', 'argument of ntile must be greater than zero');
      const [size, larger] = [Math.floor(length / buckets), length % buckets];
      return (
        1 +
        Math.floor(
          position < larger * (size + 1) ? position / (size + 1) : (position - larger) / size,
        )
      );
    };
  },
  lag: shifted(-1),
  lead: shifted(1),
  first_value: inFrame(() => 0),
  last_value: inFrame(() => -1),
  nth_value: inFrame(([, n]) => {
    if (n !== null && (n as number) <= 0)
      throw sqlError('22016', 'argument of nth_value must be greater than zero');
    return n === null ? null : (n as number) - 1;
  }),
};

/** Prepares a window function. For each partition, it gives the function that computes the results of its rows, in order. */
export function windowFunction(
  own: AnalyticFunction,
  run: Run,
  held: HeldMemory,
): (partition: Partition) => Compute {
  if (Object.hasOwn(windowFunctions, own.name))
    return (partition) => windowFunctions[own.name]!(own, partition);
  const aggregate = mustAggregate(own.name);
  const slides = isAssociative(own.name);
  return (partition) => aggregated(aggregate, own, partition, { run, held, slides });
}

/** A frame with fewer rows is aggregated from its start. */
const slidingRowsMin = 8;
const stateBytes = 160;

/**
 * A frame that grows at its end continues with the accumulator of the row before. If its start moves too, the states of
 * all its suffixes are computed once, and serve until the start has passed them (the Two-Stacks algorithm).
 */
function aggregated(
  aggregate: AggregateFunction,
  { argument, frame }: AnalyticFunction,
  partition: Partition,
  { run, held, slides }: { readonly run: Run; readonly held: HeldMemory; readonly slides: boolean },
): Compute {
  const { pausable } = run;
  const [frameOf, reader] = [framesOf(frame, partition), partition.reader()];
  let accumulator = aggregate.create();
  let covered: Range | undefined;
  let result: Value = null;
  const { key } = frame;
  const isSkipped = (row: Row): boolean =>
    key?.skipsNulls === true && inputsOf(row)[key.input] === null;
  /** The states of the last 1, 2, … rows before those of the accumulator. */
  const suffixes: Value[] = [];
  const resultOf = (context: EvaluationContext): Value => {
    if (suffixes.length === 0) return accumulator.result(context);
    const whole = aggregate.create();
    whole.merge(suffixes.at(-1)!);
    whole.merge(accumulator.partial());
    return whole.result(context);
  };
  const fillSuffixes = async ([start, end]: Range): Promise<Value> => {
    held.charge(Math.max(0, (end - start) * stateBytes - held.bytes));
    for (let i = end - 1; i >= start; i--) {
      const other = reader.at(i) ?? (await reader.load(i));
      const suffix = aggregate.create();
      if (!isSkipped(other)) suffix.add(inputsOf(other)[argument]!, pausable);
      if (suffixes.length > 0) suffix.merge(suffixes.at(-1)!);
      suffixes.push(suffix.partial());
      if (pausable.work(10)) await run.pause();
    }
    return await add(0, []);
  };
  const keep = (value: Value): Value => {
    if (accumulator.bytes > 1024) pausable.charge(valueBytes(value));
    pausable.work(accumulator.bytes >> 4);
    return (result = value);
  };
  /** Adds the rows of the ranges from a position on, and returns the result. */
  const add = (from: number, ranges: readonly Range[]): Awaitable<Value> => {
    for (const range of ranges)
      for (let i = Math.max(from, range[0]); i < range[1]; i++) {
        const other = reader.at(i);
        if (other === undefined) return andThen(thenReturn(reader.load(i), i), add, ranges);
        if (!isSkipped(other)) accumulator.add(inputsOf(other)[argument]!, pausable);
        if (accumulator.bytes > held.bytes) held.charge(accumulator.bytes - held.bytes);
        if (pausable.work(4)) return andThen(thenReturn(run.pause(), i + 1), add, ranges);
      }
    return andThen(run.evaluate(resultOf), keep);
  };
  const over = (ranges: readonly Range[]): Awaitable<Value> => {
    const before = covered;
    covered = ranges.length === 1 ? ranges[0] : undefined;
    const dropped = covered && before && covered[1] >= before[1] ? covered[0] - before[0] : -1;
    if (dropped === 0 && covered![1] === before![1]) return result;
    if (dropped >= 0 && dropped <= suffixes.length) {
      for (let i = 0; i < dropped; i++) suffixes.pop();
      return add(before![1], ranges);
    }
    accumulator = aggregate.create();
    suffixes.length = 0;
    const rows = slides && dropped > 0 ? covered![1] - covered![0] : 0;
    return rows >= slidingRowsMin && held.fits(rows * stateBytes - held.bytes)
      ? fillSuffixes(covered!)
      : add(0, ranges);
  };
  return (position, row) => (isSkipped(row) ? null : andThen(frameOf(position, row), over));
}
