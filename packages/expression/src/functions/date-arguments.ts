import { isNumber, type Value } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { toInteger } from '../runtime/convert.ts';
import {
  instantMax,
  instantMin,
  tryFormatIso,
  tryParseDate,
  type ErrorCode,
} from '@themisdb/protocol';
import { mustZone, toLocal, zoneUnits, type Zone } from '@themisdb/models';
import { warned, wrongType } from './define.ts';

type Context = EvaluationContext;

export function invalidDate(context: Context, name: string): null {
  return warned(
    context,
    name,
    'AQL_INVALID_DATE',
    'not a valid date, or outside of the years 0000 to 9999.',
  );
}

/** Converts a date argument to milliseconds since 1970. An invalid date raises a warning and returns null. */
export function instantOf(value: Value, context: Context, name: string): number | null {
  if (isNumber(value)) {
    const instant = toInteger(value);
    return instant >= instantMin && instant <= instantMax ? instant : invalidDate(context, name);
  }
  if (typeof value === 'string') return tryParseDate(value) ?? invalidDate(context, name);
  return wrongType(context, name);
}

export function isoOf(instant: number, context: Context, name: string): Value {
  return tryFormatIso(instant) ?? invalidDate(context, name);
}

/** Resolves an optional time zone argument. Undefined if it is absent, and null if it is not a string. */
export function zoneOf(
  value: Value | undefined,
  context: Context,
  name: string,
): Zone | undefined | null {
  if (value === undefined) return undefined;
  if (typeof value !== 'string') return wrongType(context, name);
  context.work(zoneUnits);
  return mustZone(value);
}

/** The local time of a date in an optional time zone, represented as if it were UTC. */
export function localInstantOf(
  date: Value,
  zoneValue: Value | undefined,
  context: Context,
  name: string,
): number | null {
  const instant = instantOf(date, context, name);
  const zone = zoneOf(zoneValue, context, name);
  if (instant === null || zone === null) return null;
  return zone === undefined ? instant : toLocal(instant, zone);
}

export const units = [
  'millisecond',
  'second',
  'minute',
  'hour',
  'day',
  'week',
  'month',
  'year',
] as const;
export type Unit = (typeof units)[number];

const shortUnits: Readonly<Record<string, Unit>> = {
  f: 'millisecond',
  s: 'second',
  i: 'minute',
  h: 'hour',
  d: 'day',
  w: 'week',
  m: 'month',
  y: 'year',
};

/** Parses a date unit, given in the singular, in the plural or as one letter. Case is ignored. */
export function tryUnit(value: Value | undefined): Unit | undefined {
  if (typeof value !== 'string') return undefined;
  const text = value.toLowerCase();
  if (Object.hasOwn(shortUnits, text)) return shortUnits[text];
  return units.find((unit) => text === unit || text === `${unit}s`);
}

/** Warns that a unit is not among those that a function allows. */
export function invalidUnit(
  value: Value | undefined,
  allowed: readonly Unit[],
  context: Context,
  name: string,
  code: ErrorCode = 'AQL_INVALID_DATE',
): null {
  const given = typeof value === 'string' ? JSON.stringify(value.slice(0, 40)) : 'the argument';
  return warned(
    context,
    name,
    code,
    `${given} is not a unit of this function; use ${allowed.join(', ')}.`,
  );
}
