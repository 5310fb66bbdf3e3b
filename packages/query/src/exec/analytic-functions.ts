// Computes window functions over one partition, which may be on disk. The rows are visited in order, and the bounds of
// a frame only move forward, so each bound reads the partition once.

import { compareValues, type Awaitable, type Value } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import type { AggregateFunction } from '../functions/index.ts';
import type { AnalyticFunction, Frame } from '../plan/relational.ts';
import { valueBytes } from '../runtime/value-bytes.ts';
import { mustAggregate } from './aggregate-code.ts';
import type { HeldMemory } from './memory.ts';
import type { Row, Run } from './operator.ts';
import type { Spool } from './spill/spool.ts';

type Inputs = readonly Value[];
type Compute = (position: number, row: Row) => Awaitable<Value>;
/** A range of rows, without its end. */
type Range = readonly [start: number, end: number];

// A spooled row ends with the position of its first peer, the number of its peer group, and the inputs of the node.
const firstPeerOf = (row: Row): number => row.at(-3) as number;
const groupOf = (row: Row): number => row.at(-2) as number;
const inputsOf = (row: Row): Inputs => row.at(-1) as Inputs;

/** Returns a function that finds the first row that fails a test. The results of its calls must not decrease. */
function seeker(partition: Spool): (isBefore: (row: Row) => boolean) => Promise<number> {
  const reader = partition.reader();
  let at = 0;
  return async (isBefore) => {
    while (at < partition.length && isBefore(reader.at(at) ?? (await reader.load(at)))) at++;
    return at;
  };
}

/** @param side 0 for the start of the frame, and 1 for its end. */
function boundOf(
  { mode, start, end, key }: Frame,
  side: 0 | 1,
  partition: Spool,
): (position: number, row: Row) => Awaitable<number> {
  const bound = side === 0 ? start : end;
  if (bound.kind === 'unbounded') return () => side * partition.length;
  const seek = seeker(partition);
  const byGroup = (row: Row, step: number): Promise<number> =>
    seek((other) => groupOf(other) < groupOf(row) + step);
  const byKey = (row: Row, input: number): Promise<number> => {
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
  partition: Spool,
): (position: number, row: Row) => Promise<Range[]> {
  const [startOf, endOf] = [boundOf(frame, 0, partition), boundOf(frame, 1, partition)];
  const seek = seeker(partition);
  return async (position, row) => {
    const [start, end] = [await startOf(position, row), await endOf(position, row)];
    if (frame.exclude === 'no others') return [[start, Math.max(start, end)]];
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
}

type Factory = (own: AnalyticFunction, partition: Spool) => Compute;

function argumentsOf(row: Row, { argument }: AnalyticFunction): Inputs {
  return inputsOf(row)[argument] as Inputs;
}

/** Returns a function that reads the first argument of a window function in another row. */
function valuesOf(own: AnalyticFunction, partition: Spool): (position: number) => Awaitable<Value> {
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
    return async (position, row) => {
      let at = positionOf(argumentsOf(row, own));
      if (at === null) return null;
      const ranges = await frameOf(position, row);
      if (at < 0) at += ranges.reduce((sum, [start, end]) => sum + end - start, 0);
      for (const [start, end] of ranges) {
        if (at >= 0 && at < end - start) return valueAt(start + at);
        at -= end - start;
      }
      return null;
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
): (partition: Spool) => Compute {
  if (Object.hasOwn(windowFunctions, own.name))
    return (partition) => windowFunctions[own.name]!(own, partition);
  const aggregate = mustAggregate(own.name);
  return (partition) => aggregated(aggregate, own, partition, { run, held });
}

/** A frame that only grows at its end continues with the accumulator of the row before. */
function aggregated(
  aggregate: AggregateFunction,
  { argument, frame }: AnalyticFunction,
  partition: Spool,
  { run, held }: { readonly run: Run; readonly held: HeldMemory },
): Compute {
  const { pausable } = run;
  const [frameOf, reader] = [framesOf(frame, partition), partition.reader()];
  let accumulator = aggregate.create();
  let covered: Range | undefined;
  let result: Value = null;
  const { key } = frame;
  const isSkipped = (row: Row): boolean =>
    key?.skipsNulls === true && inputsOf(row)[key.input] === null;
  return async (position, row) => {
    if (isSkipped(row)) return null;
    let ranges = await frameOf(position, row);
    const only = ranges.length === 1 ? ranges[0] : undefined;
    if (only !== undefined && only[0] === covered?.[0] && only[1] >= covered[1]) {
      if (only[1] === covered[1]) return result;
      ranges = [[covered[1], only[1]]];
    } else accumulator = aggregate.create();
    covered = only;
    for (const [start, end] of ranges)
      for (let i = start; i < end; i++) {
        const other = reader.at(i) ?? (await reader.load(i));
        if (!isSkipped(other)) accumulator.add(inputsOf(other)[argument]!, pausable);
        if (accumulator.bytes > held.bytes) held.charge(accumulator.bytes - held.bytes);
        if (pausable.work(4)) await run.pause();
      }
    result = await run.evaluate((context) => accumulator.result(context));
    if (accumulator.bytes > 1024) pausable.charge(valueBytes(result));
    pausable.work(accumulator.bytes >> 4);
    return result;
  };
}
