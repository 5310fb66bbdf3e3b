/** The date and time operators and functions (manual, section 9.9), and TimescaleDB's `time_bucket`. */
import type { Value } from '@themisdb/base';
import {
  addMonths,
  civilFromDays,
  daysFromCivil,
  daysInMonth,
  dayOfWeek,
  millisPerDay,
} from '@themisdb/protocol';
import type { RoutineFlags, SqlContext } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { stable, total, volatile, newer, type Library } from '../routines/definition.ts';
import {
  datePart,
  dateValue,
  daysOf,
  dayTime,
  dayTimeOf,
  fromMillis,
  isInfinite,
  localTimestamp,
  microsOf,
  microsPerDay,
  microsPerHour,
  microsPerMinute,
  microsPerSecond,
  midnightOf,
  outOfCalendar,
  timePart,
  timestampValue,
  timeValue,
  toInstant,
  toLocal,
  toMillis,
  zonedTimestamp,
  type DayTime,
} from '../types/calendar.ts';
import { parseOffset } from '../types/datetime-input.ts';
import { quotient } from '../types/decimal.ts';
import { divisionByZero, invalidParameter, quoted, roundHalfEven } from '../types/define.ts';
import type { Float } from '../types/floats.ts';
import {
  addIntervals,
  makeInterval,
  scaleInterval,
  truncateInterval,
  unitLengths,
  unitName,
  type Interval,
} from '../types/interval.ts';
import { types } from '../types/registry.ts';
import { fixedZone, timeZoneOf, utc, type TimeZone } from '../types/time-zones.ts';
import { timetzValue, utcMicros, zonedTimeOf } from '../types/timetz.ts';
import { comparatorOf } from './comparison.ts';
import { badUnit } from './extract.ts';

type Pair = readonly [string, string];

const sessionZone = (context: SqlContext): TimeZone => timeZoneOf(context.timeZone);
const negated = ([months, days, micros]: Interval): Interval =>
  makeInterval(-months, -days, -micros);

/** Adds months and days to the local time, one after the other, and then the time to the instant. */
function addInterval(value: string, [months, days, micros]: Interval, zone: TimeZone): string {
  if (isInfinite(value)) return value;
  let instant = dayTimeOf(value);
  const moveDay = (move: (days: number) => number): void => {
    const local = toLocal(instant, zone);
    instant = toInstant({ days: move(local.days), micros: local.micros }, zone);
  };
  if (months !== 0) {
    moveDay((from) => {
      const { year, month, day } = addMonths(civilFromDays(from), months);
      return daysFromCivil({ year, month, day: Math.min(day, daysInMonth(year, month)) });
    });
  }
  if (days !== 0) moveDay((from) => from + days);
  const time = dayTime(0, micros);
  return timestampValue(dayTime(instant.days + time.days, instant.micros + time.micros));
}

function checkFinite(noun: string, ...values: readonly string[]): void {
  if (values.some(isInfinite)) throw sqlError('22008', `cannot subtract infinite ${noun}`);
}

/** Moves a unit between two parts so that their signs agree. */
function aligned(large: number, small: number, unit: number): [number, number] {
  large += Math.trunc(small / unit);
  small %= unit;
  const borrowed = large * small < 0 ? Math.sign(large) : 0;
  return [large - borrowed, small + borrowed * unit];
}

function difference(a: string, b: string): Interval {
  checkFinite('timestamps', a, b);
  const [x, y] = [dayTimeOf(a), dayTimeOf(b)];
  return makeInterval(0, ...aligned(x.days - y.days, x.micros - y.micros, microsPerDay));
}

function age(a: string, b: string): Interval {
  if (isInfinite(a) || isInfinite(b)) throw outOfCalendar('timestamp');
  if (a < b) return negated(age(b, a));
  const [late, early] = [civilFromDays(daysOf(a)), civilFromDays(daysOf(b))];
  const { days, micros } = dayTime(late.day - early.day, dayTimeOf(a).micros - dayTimeOf(b).micros);
  const months = (late.year - early.year) * 12 + late.month - early.month;
  return days < 0
    ? [months - 1, days + daysInMonth(early.year, early.month), micros]
    : [months, days, micros];
}

function firstOfMonth(monthsSinceYear0: number): DayTime {
  return {
    days: daysFromCivil(addMonths({ year: 0, month: 1, day: 1 }, monthsSinceYear0)),
    micros: 0,
  };
}

function monthOf(days: number): number {
  const { year, month } = civilFromDays(days);
  return year * 12 + month - 1;
}

function truncate(word: string, value: string, zone: TimeZone, type: string): string {
  const unit = unitName(word);
  if (!Object.hasOwn(unitLengths, unit)) throw badUnit(word, type);
  if (isInfinite(value)) return value;
  const [months, days, micros] = unitLengths[unit]!;
  const instant = dayTimeOf(value);
  const local = toLocal(instant, zone);
  if (micros > 0)
    return timestampValue(dayTime(instant.days, instant.micros - (local.micros % micros)));
  const sinceMonday = days === 7 ? (dayOfWeek(local.days * millisPerDay) + 6) % 7 : 0;
  if (days > 0)
    return timestampValue(toInstant({ days: local.days - sinceMonday, micros: 0 }, zone));
  // Centuries and millennia start with a year that ends in 1.
  const first = months > 120 ? 12 : 0;
  const month = first + Math.floor((monthOf(local.days) - first) / months) * months;
  return timestampValue(toInstant(firstOfMonth(month), zone));
}

function bin([months, days, micros]: Interval, value: string, origin: string): string {
  if (isInfinite(value)) return value;
  if (isInfinite(origin)) throw sqlError('22008', 'origin out of range');
  if (months !== 0)
    throw sqlError(
      '0A000',
      'timestamps cannot be binned into intervals containing months or years',
    );
  const day = BigInt(microsPerDay);
  const stride = BigInt(days) * day + BigInt(micros);
  if (stride <= 0n) throw sqlError('22008', 'stride must be greater than zero');
  if (stride >= 2n ** 63n) throw sqlError('22008', 'interval out of range');
  const start = dayTimeOf(origin);
  const distance =
    BigInt(daysOf(value) - start.days) * day + BigInt(dayTimeOf(value).micros - start.micros);
  const offset = quotient(distance, stride, 'floor') * stride;
  return timestampValue(
    dayTime(start.days + Number(offset / day), start.micros + Number(offset % day)),
  );
}

/** By default, buckets are aligned with Monday 2000-01-03, and buckets of months with 2000-01-01. */
function timeBucket(
  width: Interval,
  value: string,
  origin = '2000-01-03T00:00:00.000000Z',
): string {
  const [months, days, micros] = width;
  if (months === 0 || isInfinite(value) || isInfinite(origin)) return bin(width, value, origin);
  if (months < 0 || days !== 0 || micros !== 0)
    throw invalidParameter(
      'a bucket of months must be positive and cannot have a day or time component',
    );
  const first = monthOf(daysOf(origin));
  return timestampValue(
    firstOfMonth(first + Math.floor((monthOf(daysOf(value)) - first) / months) * months),
  );
}

/** A negative year is before Christ. */
function makeDays(counted: number, month: number, day: number): number {
  const year = counted < 0 ? counted + 1 : counted;
  if (counted === 0 || month < 1 || month > 12 || day < 1 || day > daysInMonth(year, month))
    throw sqlError('22008', `date field value out of range: ${counted}-${month}-${day}`);
  return daysFromCivil({ year, month, day });
}

/** Unlike in the setting, a bare offset counts eastwards in `make_timestamptz`. */
function zoneOfArgument(name: string): TimeZone {
  if (/^\d/.test(name))
    throw invalidParameter(`invalid input syntax for type numeric time zone: ${quoted(name)}`);
  if (!/^[+-]\d+(:\d*){0,2}$/.test(name)) return timeZoneOf(name, true);
  return parseOffset(name, () =>
    invalidParameter(`numeric time zone ${quoted(name)} out of range`),
  );
}

function makeMicros(hour: number, minute: number, given: Float): number {
  const second = Number(given);
  const micros =
    hour * microsPerHour + minute * microsPerMinute + roundHalfEven(second * microsPerSecond);
  if (
    hour >= 0 &&
    minute >= 0 &&
    minute < 60 &&
    second >= 0 &&
    second <= 60 &&
    micros <= microsPerDay
  )
    return micros;
  throw sqlError('22008', `time field value out of range: ${hour}:${minute}:${second}`);
}

function defineIntervals(library: Library): void {
  library.define<[Interval, Interval]>('+(interval, interval) → interval', ([a, b]) =>
    addIntervals(a, b),
  );
  library.define<[Interval, Interval]>('-(interval, interval) → interval', ([a, b]) =>
    addIntervals(a, negated(b)),
  );
  library.define<[Interval]>('-(interval) → interval', ([a]) => negated(a));
  library.define<[Interval, Float]>('*(interval, float8) → interval', ([a, factor]) =>
    scaleInterval(a, (part) => part * Number(factor)),
  );
  library.define<[Float, Interval]>('*(float8, interval) → interval', ([factor, a]) =>
    scaleInterval(a, (part) => part * Number(factor)),
  );
  library.define<[Interval, Float]>('/(interval, float8) → interval', ([a, divisor]) => {
    if (divisor === 0) throw divisionByZero();
    return scaleInterval(a, (part) => part / Number(divisor));
  });
  library.define<[Interval]>('justify_hours(interval) → interval', ([[months, days, micros]]) =>
    makeInterval(months, ...aligned(days, micros, microsPerDay)),
  );
  library.define<[Interval]>('justify_days(interval) → interval', ([[months, days, micros]]) =>
    makeInterval(...aligned(months, days, 30), micros),
  );
  library.define<[Interval]>(
    'justify_interval(interval) → interval',
    ([[months, days, micros]]) => {
      const [allDays, rest] = aligned(months * 30 + days, micros, microsPerDay);
      return makeInterval(...aligned(0, allDays, 30), rest);
    },
  );
  library.define<[string, Interval]>('date_trunc(text, interval) → interval', ([word, value]) => {
    const unit = unitName(word);
    if (!Object.hasOwn(unitLengths, unit) || unit === 'week') throw badUnit(word, 'interval');
    return truncateInterval(value, unit);
  });
  library.define<readonly number[]>(
    'make_interval(int4?, int4?, int4?, int4?, int4?, int4?, float8?) → interval',
    ([years = 0, months = 0, weeks = 0, days = 0, hours = 0, minutes = 0, seconds = 0]) =>
      makeInterval(
        years * 12 + months,
        weeks * 7 + days,
        hours * microsPerHour +
          minutes * microsPerMinute +
          roundHalfEven(Number(seconds) * microsPerSecond),
      ),
  );
}

/** Defines `+` in both orders, and `-`. */
function defineShifts(
  library: Library,
  type: string,
  result: string,
  shift: (value: string, by: Interval, context: SqlContext) => Value,
): void {
  const flags = type === 'timestamptz' ? stable : {};
  library.define<[string, Interval]>(
    `+(${type}, interval) → ${result}`,
    ([value, by], context) => shift(value, by, context),
    flags,
  );
  library.define<[Interval, string]>(
    `+(interval, ${type}) → ${result}`,
    ([by, value], context) => shift(value, by, context),
    flags,
  );
  library.define<[string, Interval]>(
    `-(${type}, interval) → ${result}`,
    ([value, by], context) => shift(value, negated(by), context),
    flags,
  );
}

function defineDatesAndTimes(library: Library): void {
  const addDays = (date: string, days: number): string =>
    isInfinite(date) ? date : dateValue(daysOf(date) + days);
  const combine = (date: string, time: string): string =>
    isInfinite(date) ? date : timestampValue(dayTime(daysOf(date), microsOf(time)));
  library.define<[string, number]>('+(date, int4) → date', ([date, days]) => addDays(date, days));
  library.define<[number, string]>('+(int4, date) → date', ([days, date]) => addDays(date, days));
  library.define<[string, number]>('-(date, int4) → date', ([date, days]) => addDays(date, -days));
  library.define<Pair>('-(date, date) → int4', ([a, b]) => {
    checkFinite('dates', a, b);
    return daysOf(a) - daysOf(b);
  });
  library.define<Pair>('+(date, time) → timestamp', ([date, time]) => combine(date, time));
  library.define<Pair>('+(time, date) → timestamp', ([time, date]) => combine(date, time));
  library.define<Pair>(
    '-(time, time) → interval',
    ([a, b]) => [0, 0, microsOf(a) - microsOf(b)],
    total,
  );
  defineShifts(library, 'date', 'timestamp', (date, by) => addInterval(midnightOf(date), by, utc));
  const later = (time: string, by: Interval): string =>
    timeValue(dayTime(0, microsOf(time) + (by[2] % microsPerDay)).micros);
  defineShifts(library, 'time', 'time', later);
  defineOverlaps(library, 'time', later, {});
  library.define<[number, number, number]>('make_date(int4, int4, int4) → date', (args) =>
    dateValue(makeDays(...args)),
  );
  library.define<[number, number, Float]>('make_time(int4, int4, float8) → time', (args) =>
    timeValue(makeMicros(...args)),
  );
  library.define<[Interval, string]>('time_bucket(interval, date) → date', ([width, date]) =>
    isInfinite(date) ? date : datePart(timeBucket(width, midnightOf(date))),
  );
  for (const type of ['date', 'timestamp', 'timestamptz'])
    library.define<[string]>(`isfinite(${type}) → bool`, ([value]) => !isInfinite(value), total);
  library.define('isfinite(interval) → bool', () => true, total);
}

function defineZonedTimes(library: Library): void {
  const at = (micros: number, offsetMs: number): string =>
    timetzValue({ micros: dayTime(0, micros).micros, offsetMs });
  const inZone = (value: string, offsetMs: number): string =>
    at(utcMicros(zonedTimeOf(value)) + 1_000 * offsetMs, offsetMs);
  const combine = (date: string, time: string): string =>
    isInfinite(date) ? date : timestampValue(dayTime(daysOf(date), utcMicros(zonedTimeOf(time))));
  defineShifts(library, 'timetz', 'timetz', (value, by) => {
    const { micros, offsetMs } = zonedTimeOf(value);
    return at(micros + (by[2] % microsPerDay), offsetMs);
  });
  library.define<Pair>('+ timestamptz(date, timetz) → timestamptz', ([date, time]) =>
    combine(date, time),
  );
  library.define<Pair>('+(timetz, date) → timestamptz', ([time, date]) => combine(date, time));
  library.define<Pair>(
    'timezone(text, timetz) → timetz',
    ([zone, value], { nowMs }) => inZone(value, timeZoneOf(zone, true).offset(nowMs)),
    stable,
  );
  library.define<[Interval, string]>('timezone(interval, timetz) → timetz', ([offset, value]) =>
    inZone(value, offsetOfInterval(offset)),
  );
}

function offsetOfInterval([months, days, micros]: Interval): number {
  if (months !== 0 || days !== 0)
    throw invalidParameter('an interval time zone must not include months or days');
  return Math.trunc(micros / microsPerSecond) * 1_000;
}

function overlaps(args: readonly (string | null)[]): Value {
  const period = (a: string | null, b: string | null) =>
    (a === null || (b !== null && b < a) ? [b, a] : [a, b]) as [string | null, string | null];
  const [[startA, endA], [startB, endB]] = [period(args[0]!, args[1]!), period(args[2]!, args[3]!)];
  if (startA === null || startB === null) return null;
  const [laterStart, earlierEnd] = startA > startB ? [startA, endB] : [startB, endA];
  if (startA !== startB && earlierEnd !== null && laterStart < earlierEnd) return true;
  return endA === null || endB === null ? null : startA === startB;
}

/** Each period has an end or a length. */
function defineOverlaps(
  library: Library,
  type: string,
  add: (start: string, length: Interval, context: SqlContext) => string,
  flags: RoutineFlags,
): void {
  type End = string | Interval | null;
  for (const first of [type, 'interval'])
    for (const second of [type, 'interval'])
      library.define<[string | null, End, string | null, End]>(
        `overlaps(${type}, ${first}, ${type}, ${second}) → bool`,
        ([a, endA, b, endB], context) => {
          const endOf = (start: string | null, end: End): string | null =>
            typeof end === 'string' ? end : start && end && add(start, end, context);
          return overlaps([a, endOf(a, endA), b, endOf(b, endB)]);
        },
        { isStrict: false, ...flags },
      );
}

function defineTimestamps(library: Library, type: 'timestamp' | 'timestamptz'): void {
  const zoneOf = type === 'timestamp' ? () => utc : sessionZone;
  const flags = type === 'timestamp' ? {} : stable;
  defineShifts(library, type, type, (value, by, context) =>
    addInterval(value, by, zoneOf(context)),
  );
  library.define<Pair>(`-(${type}, ${type}) → interval`, ([a, b]) => difference(a, b));
  library.define<Pair>(
    `age(${type}, ${type}) → interval`,
    ([a, b], context) =>
      age(localTimestamp(a, zoneOf(context)), localTimestamp(b, zoneOf(context))),
    flags,
  );
  library.define<[string]>(
    `age(${type}) → interval`,
    ([value], context) =>
      age(midnightOf(datePart(localNow(context))), localTimestamp(value, zoneOf(context))),
    stable,
  );
  library.define<Pair>(
    `date_trunc(text, ${type}) → ${type}`,
    ([unit, value], context) => truncate(unit, value, zoneOf(context), types[type].displayName),
    flags,
  );
  library.define<[Interval, string, string]>(
    `date_bin(interval, ${type}, ${type}) → ${type}`,
    (args) => bin(...args),
  );
  library.define<[Interval, string, string?]>(
    `time_bucket(interval, ${type}, ${type}?) → ${type}`,
    (args) => timeBucket(...args),
  );
  defineOverlaps(
    library,
    type,
    (start, length, context) => addInterval(start, length, zoneOf(context)),
    flags,
  );
  library.define<[string, string, Interval]>(
    `generate_series(${type}, ${type}, interval) → setof ${type}`,
    function* ([start, stop, step], context) {
      const direction = comparatorOf(types.interval)(step, [0, 0, 0]);
      if (direction === 0) throw invalidParameter('step size cannot equal zero');
      if (isInfinite(start)) throw outOfCalendar('timestamp');
      for (
        let value = start;
        direction > 0 ? value <= stop : value >= stop;
        value = addInterval(value, step, zoneOf(context))
      )
        yield value;
    },
    flags,
  );
  const [result, convert] =
    type === 'timestamp' ? ['timestamptz', zonedTimestamp] : ['timestamp', localTimestamp];
  library.define<Pair>(`timezone(text, ${type}) → ${result}`, ([zone, value]) =>
    convert(value, timeZoneOf(zone, true)),
  );
  library.define<[Interval, string]>(`timezone(interval, ${type}) → ${result}`, ([offset, value]) =>
    convert(value, fixedZone('', offsetOfInterval(offset))),
  );
  type Fields = readonly [number, number, number, number, number, Float, string?];
  library.define<Fields>(
    `make_${type}(int4, int4, int4, int4, int4, float8${type === 'timestamp' ? '' : ', text?'}) → ${type}`,
    ([year, month, day, hour, minute, second, zone], context) => {
      return timestampValue(
        toInstant(
          dayTime(makeDays(year, month, day), makeMicros(hour, minute, second)),
          zone === undefined ? zoneOf(context) : zoneOfArgument(zone),
        ),
      );
    },
    flags,
  );
}

function localNow(context: SqlContext): string {
  return timestampValue(toLocal(fromMillis(context.nowMs), sessionZone(context)));
}

export function defineDateTime(library: Library): void {
  defineIntervals(library);
  defineDatesAndTimes(library);
  defineZonedTimes(library);
  defineTimestamps(library, 'timestamp');
  defineTimestamps(library, 'timestamptz');
  library.define<[string, string, string]>(
    'date_trunc(text, timestamptz, text) → timestamptz',
    ([unit, value, zone]) =>
      truncate(unit, value, timeZoneOf(zone, true), types.timestamptz.displayName),
  );
  library.define<[Interval, string, string]>(
    'time_bucket(interval, timestamptz, text) → timestamptz',
    ([width, value, name]) => {
      const zone = timeZoneOf(name, true);
      const start = timeBucket(width, localTimestamp(value, zone));
      const instant = zonedTimestamp(start, zone);
      // In an hour that repeats, the bucket must not start after its value.
      return instant <= value
        ? instant
        : zonedTimestamp(start, fixedZone('', zone.offset(toMillis(dayTimeOf(value)))));
    },
  );
  library.define<[Float]>('to_timestamp(float8) → timestamptz', ([seconds]) => {
    if (seconds === 'NaN') throw sqlError('22008', 'timestamp cannot be NaN');
    if (typeof seconds === 'string') return seconds.toLowerCase();
    const days = Math.floor(Number(seconds) / 86_400);
    return timestampValue(
      dayTime(days, roundHalfEven((Number(seconds) - days * 86_400) * microsPerSecond)),
    );
  });
  for (const [name, signed] of Object.entries({
    date_add: (by: Interval) => by,
    date_subtract: negated,
  }))
    library.define<[string, Interval, string?]>(
      `${name}(timestamptz, interval, text?) → timestamptz`,
      ([value, by, zone], context) =>
        addInterval(
          value,
          signed(by),
          zone === undefined ? sessionZone(context) : timeZoneOf(zone, true),
        ),
      { ...stable, ...newer },
    );
  // The parser makes these calls for AT LOCAL.
  library.define<[string]>(
    'timezone(timestamptz) → timestamp',
    ([value], context) => localTimestamp(value, sessionZone(context)),
    { ...stable, ...newer },
  );
  library.define<[string]>(
    'timezone(timestamp) → timestamptz',
    ([value], context) => zonedTimestamp(value, sessionZone(context)),
    { ...stable, ...newer },
  );
  const current = { ...stable, ...total };
  library.define(
    'now transaction_timestamp current_timestamp() → timestamptz',
    (_, context) => timestampValue(fromMillis(context.nowMs)),
    current,
  );
  library.define(
    'clock_timestamp() → timestamptz',
    (_, context) => timestampValue(fromMillis(context.clockMs())),
    { ...volatile, ...total },
  );
  library.define('localtimestamp() → timestamp', (_, context) => localNow(context), current);
  library.define('current_date() → date', (_, context) => datePart(localNow(context)), current);
  library.define('localtime() → time', (_, context) => timePart(localNow(context)), current);
}
