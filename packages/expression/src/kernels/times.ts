import { isArray, type Value } from '@themisdb/base';
import {
  Coded,
  Constant,
  dateOfTimestamp,
  dayMicros,
  nullNumber,
  Numbers,
  NumberTable,
  Struct,
  timestampOf,
  type Vector,
} from '@themisdb/columnar';
import { civilFromDays, dayOfYear, daysFromCivil, isoWeek, millisPerDay } from '@themisdb/protocol';
import {
  calendar,
  resolveFunction,
  implementationOf,
  tryTimeZone,
  types,
  utcContext,
} from '@themisdb/sql';
import { doublesOf, plainNumbers, sharedValueOf, type Kernel } from './kernel.ts';
import { arithmeticKernel, nearestKernel } from './numbers.ts';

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
  // Consecutive rows often share their day and their bin.
  const last = { date: NaN, from: NaN, bin: NaN };
  const binOf: Part = (date, time) => {
    if (date === last.date && time >= last.from && time < last.from + width) return last.bin;
    last.date = date;
    last.from = time - remainderOf(microsOf(date, time) - phase, width);
    last.bin = timeAt(date, last.from);
    return last.bin;
  };
  return mapTimes(times, binOf, 'timestamp');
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

/** Converts the milliseconds of points, which come in ascending order, to timestamps. */
export const pointTimeKernel: Kernel = ([times]) => {
  if (!(times instanceof Numbers) || times.kind !== 'number') return undefined;
  const { data } = times;
  const out = new Float64Array(data.length);
  let dayStartMs = 0;
  let midnight = timestampOf(unixEpoch, 0);
  for (let i = 0; i < out.length; i++) {
    const ms = data[i]!;
    if (!Number.isInteger(ms)) return undefined;
    if (ms < dayStartMs || ms >= dayStartMs + millisPerDay) {
      dayStartMs = Math.floor(ms / millisPerDay) * millisPerDay;
      midnight = timeAt(unixEpoch, 1000 * dayStartMs);
      if (Number.isNaN(midnight)) return undefined;
    }
    out[i] = midnight + 1000 * (ms - dayStartMs);
  }
  return new Numbers(out, 'timestamp');
};

const unixEpoch = (1970 << 9) | (1 << 5) | 1;

export const truncateKernel: Kernel = ([field, times]) =>
  mapTimes(times, truncations.get(sharedValueOf(field)), 'timestamp');
export const toDateKernel: Kernel = ([times]) => mapTimes(times, (date) => date, 'date');
export const toTimestampKernel: Kernel = ([times]) => mapTimes(times, timestampOf, 'timestamp');

/**
 * Adapts a kernel for local times to instants, which are the operand at `position`.
 * @param isTruncation Whether the results are local times that have to become instants again.
 */
export function inZone(
  kernel: Kernel,
  name: string,
  operands: readonly Vector[],
  position: number,
  isTruncation: boolean,
): Vector | undefined {
  const zone = tryTimeZone(name);
  const instants = operands[position];
  if (zone === undefined || !(instants instanceof Numbers) || instants.kind !== 'timestamp')
    return undefined;
  const local = shifted(instants, (time) => calendar.toLocal(time, zone));
  const result = local && kernel(operands.with(position, local));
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

function differenceOf(operands: readonly Vector[], like: Numbers, part: Part): Numbers | undefined {
  const both = operands.map((times) => {
    const data = doublesOf(times, like)?.data;
    const numbers = mapTimes(data && like.with(data), part, 'number');
    return numbers && times instanceof Constant
      ? new Constant(numbers.at(0), times.length)
      : numbers;
  });
  return both.includes(undefined)
    ? undefined
    : (arithmeticKernel('-', 'int8')(both as Vector[]) as Numbers | undefined);
}

export const dateDifferenceKernel: Kernel = (operands) =>
  differenceOf(operands, plainDates, daysOf);

const plainTimestamps = new Numbers(new Float64Array(), 'timestamp');

/** An interval is the array of its months, days and microseconds. */
export const timestampDifferenceKernel: Kernel = (operands) => {
  const micros = differenceOf(operands, plainTimestamps, microsOf);
  return micros && new Struct([withValues(micros, 0), ...inDays(micros, 'trunc')], micros);
};

/** Replaces each value that is not null. */
function withValues({ data }: Numbers, value: number): Numbers {
  const out = data.slice();
  for (let i = 0; i < out.length; i++) if (out[i] !== -Infinity) out[i] = value;
  return new Numbers(out);
}

/** Splits microseconds into days and the rest. */
function inDays({ data }: Numbers, rounding: 'trunc' | 'floor'): Numbers[] {
  const [days, rest] = [data.slice(), data.slice()];
  for (let i = 0; i < data.length; i++) {
    if (data[i] === -Infinity) continue;
    days[i] =
      (rounding === 'floor' ? Math.floor(data[i]! / dayMicros) : Math.trunc(data[i]! / dayMicros)) +
      0;
    rest[i]! -= days[i]! * dayMicros;
  }
  return [new Numbers(days), new Numbers(rest)];
}

/** The microseconds of intervals without months. */
function lengthsOf(intervals: Vector | undefined): Numbers | undefined {
  if (
    !(intervals instanceof Struct) ||
    !intervals.fields.every((field) => plainNumbers.isLike(field))
  )
    return undefined;
  const [months, days, micros] = intervals.fields.map((field) => (field as Numbers).data);
  const out = micros!.slice();
  for (let i = 0; i < out.length; i++) {
    if (out[i] === -Infinity) continue;
    if (
      months![i] !== 0 ||
      Math.abs(days![i]!) * dayMicros + Math.abs(out[i]!) >= 2 ** 53 - dayMicros
    )
      return undefined;
    out[i]! += days![i]! * dayMicros;
  }
  return new Numbers(out);
}

export const intervalKeyKernel: Kernel = ([intervals]) => {
  const micros = lengthsOf(intervals);
  return micros && new Struct(inDays(micros, 'floor'), micros);
};

export function intervalFieldKernel(routine: string): Kernel {
  return ([field, intervals]) => {
    if (sharedValueOf(field) === 'day' && intervals instanceof Struct) return intervals.fields[1];
    const micros = sharedValueOf(field) === 'epoch' ? lengthsOf(intervals) : undefined;
    const seconds = micros && new Numbers(micros.data, 'decimal', 6);
    return seconds && routine === 'date_part' ? nearestKernel('number')([seconds]) : seconds;
  };
}

const dayTemplate = /^(YYYY|IYYY|MM|DD|Mon(th)?|Da?y|Q|IW|WW|HH24|FM|[-/ .,:0]){1,20}$/;

/** `to_char` with a template that shows nothing finer than days or hours. Each of these is formatted once. */
export const formatKernel: Kernel = ([times, given]) => {
  const template = sharedValueOf(given);
  if (typeof template !== 'string' || !dayTemplate.test(template)) return undefined;
  const unit = template.includes('HH') ? 'hour' : /[DIW]/.test(template) ? 'day' : 'month';
  const starts = mapTimes(times, truncations.get(unit), 'timestamp');
  if (starts === undefined) return undefined;
  const table = new NumberTable(0);
  const codes = new Uint16Array(table.ids([starts.data], true, new Int32Array(starts.length)));
  if (table.size > shiftedDaysMax) return undefined;
  const [format, distinct] = [
    implementationOf(resolveFunction('to_char', [types.timestamp, types.text])),
    starts.with(table.keys),
  ];
  return new Coded(
    codes,
    Array.from({ length: table.size }, (_, i) =>
      distinct.at(i) === null ? null : format([distinct.at(i), template], utcContext),
    ),
  );
};
