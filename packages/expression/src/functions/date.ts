import { calendar } from '@themisdb/sql';
import { isArray, isNumber, makeObject, objectFrom, type Value, mapInSteps } from '@themisdb/base';
import { tryStoredTimestamp } from '@themisdb/models';
import type { EvaluationContext } from '../runtime/contract.ts';
import { toInteger } from '../runtime/convert.ts';
import { settle } from '../runtime/steps.ts';
import type { AqlFunction } from './contract.ts';
import { instantOf, invalidDate, isoOf, localInstantOf, zoneOf } from './date-arguments.ts';
import { formatDate } from './date-format.ts';
import {
  addMonths,
  civilDate,
  civilTime,
  dayOfWeek,
  dayOfYear,
  daysFromCivil,
  daysInMonth,
  isLeapYear,
  isoWeek,
  millisPerDay,
  millisPerHour,
  millisPerMinute,
  millisPerSecond,
  tryFormatIso,
  tryParseDate,
} from '@themisdb/protocol';
import { toLocal, toUtc, zoneNames, type Zone } from '@themisdb/models';
import { abbreviationOf, isSummerTime, timeZoneDatabase } from './date-zone-info.ts';
import { define, define1, nondeterministic, wrongType } from './define.ts';

type Context = EvaluationContext;
type List = readonly Value[];

/** Accepts one date, or its components from the year down to milliseconds. Oversized components carry over. */
function instantFrom(values: List, context: Context, name: string): number | null {
  if (values.length === 1) return instantOf(values[0]!, context, name);
  if (values.length < 3) return wrongType(context, name, 'a date needs year, month and day.');
  if (!values.every((value) => isNumber(value) || typeof value === 'string')) {
    return wrongType(context, name);
  }
  const parts = values.map(toInteger);
  const [year, month, day, hour = 0, minute = 0, second = 0, millisecond = 0] = parts as [
    number,
    number,
    number,
  ];
  if (parts.some((part) => part < 0) || year > 9999) return invalidDate(context, name);
  const date = { ...addMonths({ year, month: 1, day }, month - 1), day };
  const instant =
    daysFromCivil(date) * millisPerDay +
    hour * millisPerHour +
    minute * millisPerMinute +
    second * millisPerSecond +
    Math.min(millisecond, 999);
  return Number.isSafeInteger(instant) ? instant : invalidDate(context, name);
}

/** Defines a function that extracts one part of a date, in an optional time zone. */
function part(
  name: string,
  result: string,
  summary: string,
  calculate: (instant: number) => Value,
): AqlFunction {
  return define(`${name}(date, timezone?) → ${result}`, summary, ([date, zone], context) => {
    const instant = localInstantOf(date!, zone, context, name);
    return instant === null ? null : calculate(instant);
  });
}

function timePart(
  name: string,
  summary: string,
  calculate: (instant: number) => number,
): AqlFunction {
  return define1(`${name}(date) → number`, summary, (date, context) => {
    const instant = instantOf(date, context, name);
    return instant === null ? null : calculate(instant);
  });
}

function isoWeekYear(instant: number): Value {
  const out = makeObject();
  const { week, year } = isoWeek(instant);
  out['week'] = week;
  out['year'] = year;
  return out;
}

function format(values: List, context: Context): Value {
  const [date, pattern, zone] = values;
  const instant = localInstantOf(date!, zone, context, 'DATE_FORMAT');
  if (instant === null) return null;
  return typeof pattern === 'string'
    ? formatDate(pattern, instant)
    : wrongType(context, 'DATE_FORMAT');
}

function utcToLocal(values: List, context: Context): Value {
  const name = 'DATE_UTCTOLOCAL';
  const instant = instantOf(values[0]!, context, name);
  const zone = zoneOf(values[1], context, name);
  if (instant === null || zone === null || zone === undefined) return null;
  const local = toLocal(instant, zone);
  if (values[2] === true) {
    return withZoneInfo('local', tryFormatIso(local, ''), instant, zone, context, name);
  }
  return tryFormatIso(local, local === instant ? 'Z' : '') ?? invalidDate(context, name);
}

function localToUtc(values: List, context: Context): Value {
  const name = 'DATE_LOCALTOUTC';
  const local = instantOf(values[0]!, context, name);
  const zone = zoneOf(values[1], context, name);
  if (local === null || zone === null || zone === undefined) return null;
  const instant = toUtc(local, zone);
  return values[2] === true
    ? withZoneInfo('utc', tryFormatIso(instant), instant, zone, context, name)
    : isoOf(instant, context, name);
}

/** The result if the third argument is `true`: the date, with information about the time zone at that instant. */
function withZoneInfo(
  attribute: 'local' | 'utc',
  date: string | undefined,
  instant: number,
  zone: Zone,
  context: Context,
  name: string,
): Value {
  if (date === undefined) return invalidDate(context, name);
  context.work(zoneInfoUnits);
  const { begin, end } = zone.periodOf(instant);
  const isoOrNull = (change: number | undefined): Value =>
    change === undefined ? null : (tryFormatIso(change) ?? null);
  return objectFrom({
    [attribute]: date,
    tzdb: timeZoneDatabase,
    zoneInfo: objectFrom({
      name: abbreviationOf(zone, instant),
      begin: isoOrNull(begin),
      end: isoOrNull(end),
      dst: isSummerTime(zone, instant),
      offset: zone.offset(instant) / millisPerSecond,
    }),
  });
}

const zoneInfoUnits = 20_000;

export const dateFunctions: readonly AqlFunction[] = [
  nondeterministic(
    define(
      'DATE_NOW() → number',
      'The time the query started, in milliseconds since 1970.',
      (_values, context) => Math.floor(context.nowMs),
    ),
  ),
  nondeterministic(
    define(
      'NOW() → string',
      'The time the query started, in the form of `timestamp` columns.',
      (_values, context) => calendar.timestampValue(calendar.fromMillis(context.nowMs)),
    ),
  ),
  define(
    'DATE_TIMESTAMP(date, month?, day?, hour?, minute?, second?, millisecond?) → number',
    'Converts a date or its components to milliseconds since 1970.',
    (values, context) => instantFrom(values, context, 'DATE_TIMESTAMP'),
  ),
  define(
    'DATE_ISO8601(date, month?, day?, hour?, minute?, second?, millisecond?) → string',
    'Converts a date or its components to an ISO 8601 string.',
    (values, context) => {
      const instant = instantFrom(values, context, 'DATE_ISO8601');
      return instant === null ? null : isoOf(instant, context, 'DATE_ISO8601');
    },
  ),
  define1(
    'UTC_TIMESTAMP(date) → any',
    'Converts a date, or each date in an array, to the form of `timestamp` columns: UTC with microseconds. Other values are returned unchanged.',
    (value, context) => {
      if (!isArray(value)) return utcTimestamp(value);
      context.charge(56 * value.length);
      return settle(mapInSteps(value, utcTimestamp, 150, context), context);
    },
  ),
  define1(
    'IS_DATESTRING(value) → bool',
    'Whether the value is a string that the date functions accept.',
    (value) => typeof value === 'string' && tryParseDate(value) !== undefined,
  ),
  part('DATE_YEAR', 'number', 'The year.', (instant) => civilDate(instant).year),
  part('DATE_MONTH', 'number', 'The month, 1 to 12.', (instant) => civilDate(instant).month),
  part('DATE_DAY', 'number', 'The day of the month.', (instant) => civilDate(instant).day),
  part('DATE_HOUR', 'number', 'The hour.', (instant) => civilTime(instant).hour),
  part('DATE_MINUTE', 'number', 'The minute.', (instant) => civilTime(instant).minute),
  timePart('DATE_SECOND', 'The second.', (instant) => civilTime(instant).second),
  timePart('DATE_MILLISECOND', 'The millisecond.', (instant) => civilTime(instant).millisecond),
  part('DATE_DAYOFWEEK', 'number', 'The day of the week, 0 is Sunday.', dayOfWeek),
  part('DATE_DAYOFYEAR', 'number', 'The day of the year, from 1.', dayOfYear),
  part('DATE_ISOWEEK', 'number', 'The ISO week.', (instant) => isoWeek(instant).week),
  part('DATE_ISOWEEKYEAR', 'object', 'The ISO week and the year it belongs to.', isoWeekYear),
  part('DATE_QUARTER', 'number', 'The quarter, 1 to 4.', (instant) =>
    Math.ceil(civilDate(instant).month / 3),
  ),
  part('DATE_LEAPYEAR', 'bool', 'Whether the year is a leap year.', (instant) =>
    isLeapYear(civilDate(instant).year),
  ),
  part('DATE_DAYS_IN_MONTH', 'number', 'The number of days in the month.', (instant) => {
    const { year, month } = civilDate(instant);
    return daysInMonth(year, month);
  }),
  define(
    'DATE_FORMAT(date, format, timezone?) → string',
    'Formats a date, using placeholders such as %yyyy, %mm, %dd, %hh, %ii and %ss.',
    format,
  ),
  define(
    'DATE_UTCTOLOCAL(date, timezone, detail?) → string',
    'Converts a UTC date to local time in a time zone.',
    utcToLocal,
  ),
  define(
    'DATE_LOCALTOUTC(date, timezone, detail?) → string',
    'Converts a local time in a time zone to UTC.',
    localToUtc,
  ),
  define('DATE_TIMEZONE() → string', 'The time zone of the server: always UTC.', () => 'UTC'),
  define('DATE_TIMEZONES() → array', 'The names of all supported time zones.', () => zoneNames()),
];

function utcTimestamp(value: Value): Value {
  const exact = typeof value === 'string' ? tryStoredTimestamp(value) : undefined;
  if (exact !== undefined) return exact;
  const instant = typeof value === 'string' ? tryParseDate(value) : value;
  const iso = typeof instant === 'number' ? tryFormatIso(Math.floor(instant)) : undefined;
  return (iso === undefined ? undefined : tryStoredTimestamp(iso)) ?? value;
}
