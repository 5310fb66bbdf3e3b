import type { Value } from '@themisdb/base';
import {
  dateOfTimestamp,
  dayMicros,
  nullNumber,
  Numbers,
  timestampOf,
  type Vector,
} from '@themisdb/columnar';
import { sharedValueOf, type Kernel } from './kernel.ts';

type Part = (date: number, microsecond: number) => number;

const [minute, hour] = [60e6, 3600e6];
const quarterOf = (date: number): number => ((((date >> 5) & 15) + 2) / 3) | 0;

/** The method of Sakamoto. Sunday is 0. */
function weekdayOf(date: number): number {
  const month = (date >> 5) & 15;
  const year = (date >> 9) - (month < 3 ? 1 : 0);
  return (
    (year +
      (year >> 2) -
      ((year / 100) | 0) +
      ((year / 400) | 0) +
      monthOffsets[month - 1]! +
      (date & 31)) %
    7
  );
}

const monthOffsets = [0, 3, 2, 5, 0, 3, 5, 1, 4, 6, 2, 4];

const fields = new Map<Value | undefined, Part>([
  ['year', (date) => date >> 9],
  ['quarter', quarterOf],
  ['month', (date) => (date >> 5) & 15],
  ['day', (date) => date & 31],
  ['dow', weekdayOf],
  ['isodow', (date) => weekdayOf(date) || 7],
  ['hour', (_, time) => Math.floor(time / hour)],
  ['minute', (_, time) => (Math.floor(time / minute) | 0) % 60],
]);

const truncations = new Map<Value | undefined, Part>([
  ['year', (date) => timestampOf((date & ~511) | 33, 0)],
  ['quarter', (date) => timestampOf((date & ~511) | ((3 * quarterOf(date) - 2) << 5) | 1, 0)],
  ['month', (date) => timestampOf((date & ~31) | 1, 0)],
  ...Object.entries({ day: dayMicros, hour, minute, second: 1e6 }).map(
    ([name, unit]): [string, Part] => [
      name,
      (date, time) => timestampOf(date, Math.floor(time / unit) * unit),
    ],
  ),
]);

function mapTimes(
  times: Vector | undefined,
  part: Part | undefined,
  kind: Numbers['kind'],
): Vector | undefined {
  if (
    !(times instanceof Numbers) ||
    part === undefined ||
    !['date', 'timestamp'].includes(times.kind)
  )
    return undefined;
  const { data } = times;
  const isDate = times.kind === 'date';
  const out = new Float64Array(data.length).fill(nullNumber);
  for (let i = 0; i < out.length; i++) {
    if (data[i] === -Infinity) continue;
    const date = isDate ? data[i]! | 0 : dateOfTimestamp(data[i]!) | 0;
    // The year 0 is 1 BC.
    if (
      date < 512 ||
      Number.isNaN((out[i] = part(date, isDate ? 0 : data[i]! - timestampOf(date, 0))))
    )
      return undefined;
  }
  return new Numbers(out, kind);
}

export const extractKernel: Kernel = ([field, times]) => {
  const name = sharedValueOf(field);
  const isRefused = (name === 'hour' || name === 'minute') && (times as Numbers).kind === 'date';
  return isRefused ? undefined : mapTimes(times, fields.get(name), 'number');
};

export const truncateKernel: Kernel = ([field, times]) =>
  mapTimes(times, truncations.get(sharedValueOf(field)), 'timestamp');
export const toDateKernel: Kernel = ([times]) => mapTimes(times, (date) => date, 'date');
export const toTimestampKernel: Kernel = ([times]) => mapTimes(times, timestampOf, 'timestamp');
