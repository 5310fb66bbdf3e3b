import { isNumber, type Value } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { toInteger } from '../runtime/convert.ts';
import type { AqlFunction } from './contract.ts';
import {
  instantOf,
  invalidUnit,
  units,
  isoOf,
  tryUnit,
  zoneOf,
  type Unit,
} from './date-arguments.ts';
import {
  addMonths,
  civilDate,
  civilTime,
  daysFromCivil,
  type IsoDuration,
  millisOfDay,
  millisPerDay,
  millisPerHour,
  millisPerMinute,
  millisPerSecond,
  tryParseDuration,
} from '@themisdb/protocol';
import { mustZone, toLocal, toUtc, type Zone } from '@themisdb/models';
import { define, finite, warned, wrongType } from './define.ts';
import { timeBucket } from './time-bucket.ts';

type Context = EvaluationContext;
type List = readonly Value[];

const unitMillis: Readonly<Record<Exclude<Unit, 'month' | 'year'>, number>> = {
  millisecond: 1,
  second: millisPerSecond,
  minute: millisPerMinute,
  hour: millisPerHour,
  day: millisPerDay,
  week: 7 * millisPerDay,
};

// As in ArangoDB, a year has 365.2425 days, and a month is a twelfth of a year.
const yearMillis = 365.2425 * millisPerDay;

/**
 * Converts an amount of a unit to months, days and milliseconds. As in ArangoDB, fractional years become months, and
 * fractional months become days at 30 days per month.
 */
function durationOf(amount: number, unit: Unit): IsoDuration {
  const whole = Math.trunc(amount);
  switch (unit) {
    case 'year': {
      const rest = durationOf((amount - whole) * 12, 'month');
      return { ...rest, months: whole * 12 + rest.months };
    }
    case 'month':
      return { ...durationOf((amount - whole) * 30, 'day'), months: whole };
    case 'week':
      return durationOf(amount * 7, 'day');
    case 'day':
      return { months: 0, days: whole, millis: Math.trunc((amount - whole) * millisPerDay) };
    default:
      return { months: 0, days: 0, millis: Math.trunc(amount * unitMillis[unit]) };
  }
}

/** Adds a duration. Months and days follow the time zone's calendar, and smaller units are elapsed time. */
function moved(
  instant: number,
  { months, days, millis }: IsoDuration,
  sign: 1 | -1,
  zone: Zone | undefined,
): number {
  if (months === 0 && days === 0) return instant + sign * millis;
  const local = zone === undefined ? instant : toLocal(instant, zone);
  const date = daysFromCivil(addMonths(civilDate(local), sign * months)) + sign * days;
  const there = date * millisPerDay + millisOfDay(local);
  return (zone === undefined ? there : toUtc(there, zone, instant)) + sign * millis;
}

/** DATE_ADD(date, amount, unit, timezone?) and DATE_ADD(date, isoDuration, timezone?). */
function adding(name: string, summary: string, sign: 1 | -1): AqlFunction {
  const signature = `${name}(date, amount, unit?, timezone?) → string`;
  return define(signature, summary, (values, context) => {
    const [date, amount] = values;
    const byDuration = typeof amount === 'string' && values.length <= 3;
    if (byDuration && tryUnit(values[2]) !== undefined)
      return wrongType(context, name, 'the amount of a unit must be a number.');
    const instant = instantOf(date!, context, name);
    const zone = zoneOf(byDuration ? values[2] : values[3], context, name);
    if (instant === null || zone === null) return null;
    if (!byDuration && (!isNumber(amount) || typeof values[2] !== 'string')) {
      return wrongType(context, name);
    }
    const duration = byDuration ? tryParseDuration(amount) : unitDuration(amount, values[2]);
    if (duration === undefined) {
      if (!byDuration) return invalidUnit(values[2], units, context, name);
      const what = `${JSON.stringify(amount.slice(0, 40))} is not an ISO 8601 duration such as "P1D"; or give a number and a unit.`;
      return warned(context, name, 'AQL_INVALID_DATE', what);
    }
    return isoOf(moved(instant, duration, sign, zone), context, name);
  });
}

function unitDuration(
  amount: Value | undefined,
  unitValue: Value | undefined,
): IsoDuration | undefined {
  const unit = tryUnit(unitValue);
  return unit === undefined ? undefined : durationOf(Number(amount), unit);
}

/**
 * Implements DATE_DIFF(). The optional trailing arguments are `asFloat`, followed by one or two time
 * zones. `asFloat` may be omitted.
 */
function difference(values: List, context: Context): Value {
  const name = 'DATE_DIFF';
  const [first, second, unitValue, ...rest] = values;
  const from = instantOf(first!, context, name);
  const to = from === null ? null : instantOf(second!, context, name);
  if (from === null || to === null) return null;
  if (typeof unitValue !== 'string') return wrongType(context, name);
  const asFloat = rest[0] === true;
  const zones = typeof rest[0] === 'boolean' ? rest.slice(1) : rest;
  if (zones.length > 2 || !zones.every((zone) => typeof zone === 'string')) {
    return wrongType(context, name);
  }
  const unit = tryUnit(unitValue);
  if (unit === undefined) return invalidUnit(unitValue, units, context, name);
  const [fromZone, toZone = fromZone] = zones.map(mustZone);
  const start = fromZone === undefined ? from : toLocal(from, fromZone);
  const end = toZone === undefined ? to : toLocal(to, toZone);
  const amount = (end - start) / divisor(unit);
  return asFloat ? finite(amount) : roundHalfAway(amount);
}

function divisor(unit: Unit): number {
  if (unit === 'year') return yearMillis;
  return unit === 'month' ? yearMillis / 12 : unitMillis[unit];
}

function roundHalfAway(value: number): number {
  return Math.sign(value) * Math.round(Math.abs(value)) + 0;
}

// Ordered from coarsest to finest. DATE_COMPARE does not support weeks.
const comparedUnits: readonly Unit[] = [
  'year',
  'month',
  'day',
  'hour',
  'minute',
  'second',
  'millisecond',
];

function fields(instant: number): readonly number[] {
  const { year, month, day } = civilDate(instant);
  const { hour, minute, second, millisecond } = civilTime(instant);
  return [year, month, day, hour, minute, second, millisecond];
}

/** Implements DATE_COMPARE(). The fourth argument is either the finest unit to compare or a time zone. */
function compare(values: List, context: Context): Value {
  const name = 'DATE_COMPARE';
  const [first, second, fromUnit, fourth, ...rest] = values;
  const left = instantOf(first!, context, name);
  const right = left === null ? null : instantOf(second!, context, name);
  if (left === null || right === null) return null;
  const start = comparedUnits.indexOf(tryUnit(fromUnit) ?? 'week');
  if (start < 0)
    return invalidUnit(fromUnit, comparedUnits, context, name, 'AQL_INVALID_ARGUMENT_TYPE');
  const endUnit = tryUnit(fourth);
  const end = endUnit === undefined ? start : comparedUnits.indexOf(endUnit);
  const zones = endUnit === undefined && fourth !== undefined ? [fourth, ...rest] : rest;
  if (end < 0)
    return invalidUnit(fourth, comparedUnits, context, name, 'AQL_INVALID_ARGUMENT_TYPE');
  if (zones.length > 2) return wrongType(context, name);
  if (!zones.every((zone) => typeof zone === 'string')) return wrongType(context, name);
  const [leftZone, rightZone = leftZone] = zones.map(mustZone);
  const a = fields(leftZone === undefined ? left : toLocal(left, leftZone));
  const b = fields(rightZone === undefined ? right : toLocal(right, rightZone));
  for (let i = start; i <= Math.max(start, end); i++) if (a[i] !== b[i]) return false;
  return true;
}

function truncated(local: number, unit: Unit): number | undefined {
  const { year, month } = civilDate(local);
  switch (unit) {
    case 'year':
      return daysFromCivil({ year, month: 1, day: 1 }) * millisPerDay;
    case 'month':
      return daysFromCivil({ year, month, day: 1 }) * millisPerDay;
    case 'week':
      return undefined;
    default:
      return Math.floor(local / unitMillis[unit]) * unitMillis[unit];
  }
}

function truncate(values: List, context: Context): Value {
  const name = 'DATE_TRUNC';
  const [date, unitValue, zoneValue] = values;
  return inZone(date!, zoneValue, name, context, (local) => {
    if (typeof unitValue !== 'string') return wrongType(context, name);
    const unit = tryUnit(unitValue);
    return (unit && truncated(local, unit)) ?? invalidUnit(unitValue, comparedUnits, context, name);
  });
}

/** Applies a change to the local time of a date in an optional time zone. */
function inZone(
  date: Value,
  zoneValue: Value | undefined,
  name: string,
  context: Context,
  change: (local: number) => number | null,
): Value {
  const instant = instantOf(date, context, name);
  const zone = zoneOf(zoneValue, context, name);
  if (instant === null || zone === null) return null;
  const local = change(zone === undefined ? instant : toLocal(instant, zone));
  if (local === null) return null;
  return isoOf(zone === undefined ? local : toUtc(local, zone, instant), context, name);
}

/** Rounds towards 1970 to a multiple of the given interval, like ArangoDB's integer division. */
function round(values: List, context: Context): Value {
  const name = 'DATE_ROUND';
  const [date, amount, unitValue, zoneValue] = values;
  return inZone(date!, zoneValue, name, context, (local) => {
    const unit = tryUnit(unitValue);
    const count = isNumber(amount) ? toInteger(amount) : 0;
    if (count <= 0) return wrongType(context, name, 'the amount must be a number of at least 1.');
    if (unit === undefined || unit === 'week' || unit === 'month' || unit === 'year')
      return invalidUnit(
        unitValue,
        comparedUnits.slice(2),
        context,
        name,
        'AQL_INVALID_ARGUMENT_TYPE',
      );
    const step = count * unitMillis[unit];
    return Math.trunc(local / step) * step + 0;
  });
}

export const dateArithmeticFunctions: readonly AqlFunction[] = [
  adding('DATE_ADD', 'Adds an amount of a unit, or an ISO 8601 duration, to a date.', 1),
  adding(
    'DATE_SUBTRACT',
    'Subtracts an amount of a unit, or an ISO 8601 duration, from a date.',
    -1,
  ),
  define(
    'DATE_DIFF(from, to, unit, asFloat?, timezone?, toTimezone?) → number',
    'The difference between two dates in the given unit, rounded unless asFloat is true.',
    difference,
  ),
  define(
    'DATE_COMPARE(first, second, unit, toUnit?, timezone?, secondTimezone?) → bool',
    'Whether two dates agree in all components from unit to toUnit, for example in year, month and day.',
    compare,
  ),
  define(
    'DATE_TRUNC(date, unit, timezone?) → string',
    'Truncates a date to the given unit.',
    truncate,
  ),
  define(
    'DATE_ROUND(date, amount, unit, timezone?) → string',
    'Truncates a date to a multiple of the given interval.',
    round,
  ),
  timeBucket,
];
