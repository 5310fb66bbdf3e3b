// The conversions between the time of a point, in milliseconds, and its column in SQL.

import type { Value } from '@themisdb/base';
import { type Routine, routineOf, defineFunction, types } from '@themisdb/sql';
import { tryFormatIso } from '@themisdb/protocol';
import { pointTime } from '@themisdb/storage';

export const storePointTime: Routine = routineOf(
  defineFunction<[string]>('point_time:store(timestamptz) → float8', ([time]) => storedTime(time)),
  { parameters: [types.timestamptz], result: types.float8 },
);

export const loadPointTime: Routine = routineOf(
  defineFunction<[number]>(
    'point_time:load(float8) → timestamptz',
    ([ms]) => tryFormatIso(ms)?.replace('Z', '000Z') ?? null,
  ),
  { parameters: [types.float8], result: types.timestamptz },
);

function storedTime(time: string): Value {
  if (time.endsWith('infinity')) return time === 'infinity' ? 1e18 : -1e18;
  // Points lie in the years of four digits.
  if (!/^\d/.test(time)) return time < '0' ? -1e18 : 1e18;
  return pointTime(`${time.slice(0, 23)}Z`)! + Number(time.slice(23, 26)) / 1000;
}
