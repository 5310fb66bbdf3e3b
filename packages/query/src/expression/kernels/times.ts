import { isArray, type Value } from '@themisdb/base';
import {
  Constant,
  dateOfTimestamp,
  dayMicros,
  nullNumber,
  Numbers,
  timestampOf,
  type Vector,
} from '@themisdb/columnar';
import { civilFromDays, dayOfYear, daysFromCivil, isoWeek, millisPerDay } from '@themisdb/protocol';
import { calendar, tryTimeZone } from '@themisdb/sql';
import { doublesOf, sharedValueOf, type Kernel } from './kernel.ts';
import { arithmeticKernel } from './numbers.ts';

type Part = (date: number, microsecond: number, row: number) => number;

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
  ['week', (date) => isoWeek(daysOf(date) * millisPerDay).week],
  ['doy', (date) => dayOfYear(daysOf(date) * millisPerDay)],
  ['dow', weekdayOf],
  ['isodow', (date) => weekdayOf(date) || 7],
  ['hour', (_, time) => Math.floor(time / hour)],
  ['minute', (_, time) => (Math.floor(time / minute) | 0) % 60],
]);

const truncations = new Map<Value | undefined, Part>([
  ['year', (date) => timestampOf((date & ~511) | 33, 0)],
  ['quarter', (date) => timestampOf((date & ~511) | ((3 * quarterOf(date) - 2) << 5) | 1, 0)],
  ['month', (date) => timestampOf((date & ~31) | 1, 0)],
  ['week', (date) => timeAt(date, -((weekdayOf(date) + 6) % 7) * dayMicros)],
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
): Numbers | undefined {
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
      Number.isNaN((out[i] = part(date, isDate ? 0 : data[i]! - timestampOf(date, 0), i)))
    )
      return undefined;
  }
  return new Numbers(out, kind);
}

export function extractKernel(routine: string, type: string): Kernel {
  return ([field, times]) => {
    const name = sharedValueOf(field);
    if (type === 'date' && (name === 'hour' || name === 'minute' || name === 'epoch'))
      return undefined;
    if (name !== 'epoch') return mapTimes(times, fields.get(name), 'number');
    if (routine === 'date_part')
      return mapTimes(times, (date, time) => microsOf(date, time) / 1e6, 'number');
    const micros = mapTimes(times, microsOf, 'number');
    return micros && new Numbers(micros.data, 'decimal', 6);
  };
}

/** Since 1970. */
const microsOf = (date: number, time: number): number => daysOf(date) * dayMicros + time;

const firstMonday = new Constant('2000-01-03T00:00:00.000000Z', 1);

/** `date_bin` and `time_bucket`, with a constant origin and a constant width without months. */
export const binKernel: Kernel = ([given, times, origin = firstMonday]) => {
  const width = lengthOf(sharedValueOf(given));
  const start =
    origin instanceof Constant && times instanceof Numbers
      ? times.numberOf(origin.value)
      : Number.NaN;
  if (!(width > 0) || !Number.isFinite(start)) return undefined;
  const day = dateOfTimestamp(start);
  const phase = microsOf(day, start - timestampOf(day, 0)) % width;
  return mapTimes(
    times,
    (date, time) => timeAt(date, time - remainderOf(microsOf(date, time) - phase, width)),
    'timestamp',
  );
};

/** Never negative, and several times as fast as `%` of large doubles. */
function remainderOf(value: number, divisor: number): number {
  const rest = value - Math.trunc(value / divisor) * divisor;
  return rest < 0 ? rest + divisor : rest;
}

/** The microseconds of an interval of a few decades at most. NaN if it has months. */
function lengthOf(interval: Value | undefined): number {
  const [months, days, micros] = (isArray(interval) ? interval : []) as readonly number[];
  return months === 0 && Math.abs(days!) * dayMicros + Math.abs(micros!) < 2 ** 50
    ? days! * dayMicros + micros!
    : Number.NaN;
}

export const truncateKernel: Kernel = ([field, times]) =>
  mapTimes(times, truncations.get(sharedValueOf(field)), 'timestamp');
export const toDateKernel: Kernel = ([times]) => mapTimes(times, (date) => date, 'date');
export const toTimestampKernel: Kernel = ([times]) => mapTimes(times, timestampOf, 'timestamp');

/**
 * Adapts a kernel for local times to instants, which are its last operand.
 * @param isTruncation Whether the results are local times that have to become instants again.
 */
export function inZone(
  kernel: Kernel,
  name: string,
  operands: readonly Vector[],
  isTruncation: boolean,
): Vector | undefined {
  const zone = tryTimeZone(name);
  const instants = operands.at(-1);
  if (zone === undefined || !(instants instanceof Numbers) || instants.kind !== 'timestamp')
    return undefined;
  const local = shifted(instants, (time) => calendar.toLocal(time, zone));
  const result = local && kernel(operands.with(-1, local));
  if (!isTruncation || result === undefined) return result;
  // Below a day, a time keeps its offset.
  if (!['hour', 'minute', 'second'].includes(sharedValueOf(operands[0]) as string))
    return shifted(result, (time) => calendar.toInstant(time, zone));
  const [before, after] = [(local as Numbers).data, (result as Numbers).data];
  return mapTimes(
    instants,
    (date, time, row) => timeAt(date, time + after[row]! - before[row]!),
    'timestamp',
  );
}

/** Converts only the start and the end of each day, unless the offset changes between them. */
function shifted(
  times: Vector,
  convert: (time: calendar.DayTime) => calendar.DayTime,
): Vector | undefined {
  const shiftAt = (date: number, micros: number): number => {
    const days = daysOf(date);
    const other = convert({ days, micros });
    return (other.days - days) * dayMicros + other.micros - micros;
  };
  const shifts = new Map<number, number | null>();
  return mapTimes(
    times,
    (date, time) => {
      if (!shifts.has(date)) {
        const first = shiftAt(date, 0);
        shifts.set(date, first === shiftAt(date, dayMicros - 1) ? first : null);
      }
      return shifts.size > shiftedDaysMax
        ? Number.NaN
        : timeAt(date, time + (shifts.get(date) ?? shiftAt(date, time)));
    },
    'timestamp',
  );
}

/** A kernel cannot pause, and looking up an offset can be slow. */
const shiftedDaysMax = 2000;

const daysOf = (date: number): number =>
  daysFromCivil({ year: date >> 9, month: (date >> 5) & 15, day: date & 31 });

/** Like `timestampOf`, for a time that may lie outside its day. */
function timeAt(date: number, microsecond: number): number {
  const carry = Math.floor(microsecond / dayMicros);
  if (carry === 0) return timestampOf(date, microsecond);
  const { year, month, day } = civilFromDays(daysOf(date) + carry);
  return timestampOf((year << 9) | (month << 5) | day, microsecond - carry * dayMicros);
}

/** `AT TIME ZONE`. */
export function zoneKernel(type: string): Kernel {
  const convert = type === 'timestamp' ? calendar.toInstant : calendar.toLocal;
  return ([given, times]) => {
    const name = sharedValueOf(given);
    const zone = typeof name === 'string' ? tryTimeZone(name, true) : undefined;
    return zone && shifted(times!, (time) => convert(time, zone));
  };
}

/** Adds or subtracts a constant number of days, or an interval without months. */
export function shiftKernel(operator: string): Kernel {
  return ([times, given]) => {
    const by = sharedValueOf(given);
    const isDate = typeof by === 'number';
    const shift = (operator === '+' ? 1 : -1) * lengthOf(isDate ? [0, by, 0] : by);
    if (Number.isNaN(shift)) return undefined;
    const moved = mapTimes(times, (date, time) => timeAt(date, time + shift), 'timestamp');
    return isDate && moved ? toDateKernel([moved]) : moved;
  };
}

const plainDates = new Numbers(new Float64Array(), 'date');

export const dateDifferenceKernel: Kernel = (operands) => {
  const days = operands.map((dates) => {
    const data = doublesOf(dates, plainDates)?.data;
    const numbers = mapTimes(data && plainDates.with(data), daysOf, 'number');
    return numbers && dates instanceof Constant
      ? new Constant(numbers.at(0), dates.length)
      : numbers;
  });
  return days.includes(undefined) ? undefined : arithmeticKernel('-', 'int4')(days as Vector[]);
};
