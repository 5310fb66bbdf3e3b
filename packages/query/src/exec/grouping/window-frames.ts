// The frames of window functions. Positions count the rows of a spool, which holds whole partitions and may be on disk.
// Its batches are visited in order, and the bounds of a frame only move forward, so each bound reads the spool once.
import { compareValues, type Value } from '@themisdb/base';
import type { Columns, Numbers } from '@themisdb/columnar';
import { sqlError } from '@themisdb/sql';
import type { Frame } from '@themisdb/planner';
import type { Execution } from '../operator.ts';
import type { Spool } from '../spill/spool.ts';

/** The registers for the positions of a row's partition and of its first peer, and for the number of its peer group. */
export const marks = { partition: -1, peers: -2, group: -3 } as const;
export const inputRegister = (input: number): number => -4 - input;

/** Consecutive rows of a spool, with their marks and inputs. */
export interface WindowRows {
  readonly batch: Columns;
  /** The position of the first row. */
  readonly first: number;
}

/** Computes something for each batch of a spool, in their order. */
export type ForRows<T> = (rows: WindowRows) => Promise<T>;

export function marksOf({ batch }: WindowRows, mark: keyof typeof marks): Float64Array {
  return (batch.column(marks[mark]) as Numbers).data;
}

/** For each row, the end of its partition or of its peers. */
export function endsOf(
  mark: 'partition' | 'peers',
  spool: Spool,
  run: Execution,
): ForRows<Float64Array> {
  const cursor = spool.cursor(marks[mark]);
  let end = 0;
  return async (rows) => {
    const starts = marksOf(rows, mark);
    const last = starts.length - 1;
    for (end = Math.max(end, rows.first + starts.length); end < spool.length; end++) {
      if (!cursor.has(end)) await cursor.load(end);
      if (cursor.at(end) !== starts[last]) break;
      if (run.pausable.work(1)) await run.pause();
    }
    const ends = new Float64Array(starts.length).fill(end);
    for (let i = last; i > 0; i--)
      ends[i - 1] = starts[i - 1] === starts[i] ? ends[i]! : starts[i]!;
    return ends;
  };
}

/** Whether another row precedes a bound of the row `i`, given the other row's position and value. */
type Precedes = (i: number, position: number, value: Value) => boolean;

/** For each row, finds the first one in its partition that does not precede its bound. */
function seeker(
  register: number,
  spool: Spool,
  run: Execution,
): (rows: WindowRows, ends: Float64Array, precedes: Precedes) => Promise<Float64Array> {
  const cursor = spool.cursor(register);
  let at = 0;
  return async (rows, ends, precedes) => {
    const found = marksOf(rows, 'partition').slice();
    for (let i = 0; i < found.length; i++) {
      for (at = Math.max(at, found[i]!); at < ends[i]!; at++) {
        if (!cursor.has(at)) await cursor.load(at);
        if (run.pausable.work(4)) await run.pause();
        if (!precedes(i, at, cursor.at(at))) break;
      }
      found[i] = at;
    }
    return found;
  };
}

/** An offset is the same for all rows. */
function checkedOffset(offset: Value, mode: Frame['mode'], side: 0 | 1): number {
  const which = side === 0 ? 'starting' : 'ending';
  if (offset === null) throw sqlError('22004', `frame ${which} offset must not be null`);
  if (offset === -1 && mode === 'range')
    throw sqlError('22013', 'invalid preceding or following size in window function');
  if (Number(offset) < 0) throw sqlError('22013', `frame ${which} offset must not be negative`);
  return Number(offset);
}

/** @param side 0 for the start of the frame, and 1 for its end. */
function boundsOf(
  { mode, start, end, key }: Frame,
  side: 0 | 1,
  spool: Spool,
  run: Execution,
): ForRows<Float64Array> {
  const bound = side === 0 ? start : end;
  const edgesOf = (mark: 'partition' | 'peers'): ForRows<Float64Array> =>
    side === 0 ? async (rows) => marksOf(rows, mark) : endsOf(mark, spool, run);
  if (bound.kind === 'unbounded') return edgesOf('partition');
  const peerEdges = edgesOf('peers');
  if (bound.kind === 'current' && mode !== 'rows') return peerEdges;
  const partitionEnds = endsOf('partition', spool, run);
  const seek = seeker(mode === 'range' ? inputRegister(key!.input) : marks.group, spool, run);
  return async (rows) => {
    const { batch, first } = rows;
    const offset =
      'offset' in bound
        ? checkedOffset(batch.column(inputRegister(bound.offset)).at(0), mode, side)
        : 0;
    const step = side + (bound.kind === 'preceding' ? -offset : offset);
    const ends = await partitionEnds(rows);
    if (mode === 'rows') return clamped(first + step, marksOf(rows, 'partition'), ends);
    const groups = marksOf(rows, 'group');
    if (mode === 'groups' || !('limit' in bound))
      return seek(rows, ends, (i, _, group) => (group as number) < groups[i]! + step);
    const [limits, edges] = [batch.column(inputRegister(bound.limit!)), await peerEdges(rows)];
    return seek(rows, ends, (i, position, value) => {
      const limit = limits.at(i);
      if (limit === null) return key!.skipsNulls !== true && position < edges[i]!;
      if (value === null) return key!.skipsNulls ?? position < first + i;
      return compareValues(value, limit) * (key!.descending ? -1 : 1) < side;
    });
  };
}

/** Returns `first`, `first + 1` and so on, each within its limits. */
function clamped(first: number, lows: Float64Array, highs: Float64Array): Float64Array {
  const out = new Float64Array(lows.length);
  for (let i = 0; i < out.length; i++) out[i] = Math.min(highs[i]!, Math.max(lows[i]!, first + i));
  return out;
}

/** A range of positions for each row. It is empty unless its start is below its end. */
export interface Ranges {
  readonly starts: Float64Array;
  readonly ends: Float64Array;
}

/** The parts of each row's frame, in their order. There are several if the frame has an exclusion. */
export function framesOf(frame: Frame, spool: Spool, run: Execution): ForRows<Ranges[]> {
  const { exclude } = frame;
  const [lower, upper] = [boundsOf(frame, 0, spool, run), boundsOf(frame, 1, spool, run)];
  const peerEnds = endsOf('peers', spool, run);
  return async (rows) => {
    const [starts, ends] = [await lower(rows), await upper(rows)];
    if (exclude === 'no others') return [{ starts, ends }];
    const own = {
      starts: clamped(rows.first, starts, ends),
      ends: clamped(rows.first + 1, starts, ends),
    };
    const gap =
      exclude === 'current row'
        ? own
        : { starts: marksOf(rows, 'peers'), ends: await peerEnds(rows) };
    return [
      { starts, ends: ends.map((end, i) => Math.min(end, gap.starts[i]!)) },
      ...(exclude === 'ties' ? [own] : []),
      { starts: starts.map((start, i) => Math.max(start, gap.ends[i]!)), ends },
    ];
  };
}
