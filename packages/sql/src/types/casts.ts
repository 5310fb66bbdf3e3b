/** The casts between types, as in `pg_cast`, and the choice of a common type. */
import { equalValues, isArray, isObject, type Numeric, type Value, assert } from '@themisdb/base';
import { itemUnits, spend } from '../budget.ts';
import type { Cast, CastContext, RecordField, SqlContext, SqlType, Routine } from '../contract.ts';
import { sqlError, unsupported } from '../errors.ts';
import {
  datePart,
  dayTime,
  isInfinite,
  localTimestamp,
  microsOf,
  midnightOf,
  timePart,
  timeValue,
  zonedTimestamp,
} from './calendar.ts';
import { fitted, type List } from './containers.ts';
import {
  decimalFromNumber,
  decimalText,
  decimalToNumber,
  isSpecial,
  round,
  signOf,
  unpack,
  type Decimal,
} from './decimal.ts';
import { invalidParameter, quoted, roundHalfEven } from './define.ts';
import { elementsOf, innerArray, mapArray, wrapsInnerArrays } from '../dimensions.ts';
import { nearestFloat4, toFloat, toFloat4, type Float } from './floats.ts';
import { hstoreJson, hstoreOfArray, type Hstore } from './hstore.ts';
import { toInt2, toInt4, toInt8 } from './integers.ts';
import type { Interval } from './interval.ts';
import { decimalOf, documentText, documentType, fromJsonb, storedDocument } from './json.ts';
import { cidrText, inetText, networkOf, parseAddress } from './network.ts';
import { allTypes, recordType, typeByName, types as t } from './registry.ts';
import { toName, trimPadding } from './strings.ts';
import { timeZoneOf } from './time-zones.ts';
import { zonedTimeOf } from './timetz.ts';
import { configNamed, textSearchConfigs } from './tsvector.ts';
import { untyped } from './untyped.ts';
import { toDocument } from './json-forms.ts';
import {
  geometryDocument,
  inWgs84,
  isSpatial,
  shapeOfJson,
  withSrid,
  type Shape,
} from './shapes.ts';
import { coordinatesOf } from './point.ts';
import { checkVector, isVector, toHalf } from './vectors.ts';
import { conversion } from './conversions.ts';
import { holdsTimes } from './ranges.ts';

type Convert = (value: Value, context: SqlContext) => Value;

interface Rule {
  /** The weakest context in which the cast applies. */
  readonly context: CastContext;
  readonly convert: Convert | undefined;
  readonly isStable: boolean;
  readonly canFail: boolean;
}

const strength = { implicit: 0, assignment: 1, explicit: 2 };
const rules = new Map<string, Rule>();

function define<T extends Value>(
  from: SqlType,
  to: SqlType,
  context: CastContext,
  convert?: (value: T, context: SqlContext) => Value,
  canFail: boolean = convert !== undefined,
): void {
  const isStable =
    convert !== undefined &&
    [from, to].some(
      (type) =>
        type === t.timestamptz || type === t.regclass || (type === t.timetz && from === t.time),
    );
  rules.set(`${from.oid} ${to.oid}`, {
    context,
    convert: convert as Convert | undefined,
    isStable,
    canFail,
  });
}

function decimalToInteger(value: Decimal, to: SqlType): Numeric {
  if (isSpecial(value))
    throw sqlError(
      '0A000',
      `cannot convert ${value === 'NaN' ? 'NaN' : 'infinity'} to ${to.displayName}`,
    );
  return typeof value === 'number' ? value : unpack(round(value, 0)).units;
}

function decimalToFloat(value: Decimal, to: SqlType): Float {
  const double = decimalToNumber(value);
  const near = to === t.float4 ? nearestFloat4(double, () => decimalText(value)) : double;
  if (isSpecial(value) || (Number.isFinite(near) && (near !== 0 || signOf(value) === 0)))
    return toFloat(near);
  throw sqlError(
    '22003',
    `${quoted(decimalText(value))} is out of range for type ${to.displayName}`,
  );
}

function defineNumberCasts(): void {
  const integers = [
    [t.int2, toInt2],
    [t.int4, toInt4],
    [t.int8, toInt8],
  ] as const;
  for (const [type, check] of integers) {
    for (const [other] of integers) {
      if (other.length < type.length) define(other, type, 'implicit');
      if (other.length > type.length) define<Numeric>(other, type, 'assignment', check);
    }
    define(type, t.numeric, 'implicit');
    define<Numeric>(
      type,
      t.float4,
      'implicit',
      type === t.int2 ? undefined : (value) => decimalToFloat(value, t.float4),
      false,
    );
    define<Numeric>(
      type,
      t.float8,
      'implicit',
      type === t.int8 ? (value) => toFloat(Number(value)) : undefined,
      false,
    );
    for (const float of [t.float4, t.float8])
      define<Float>(float, type, 'assignment', (value) => check(roundHalfEven(Number(value))));
    define<Decimal>(t.numeric, type, 'assignment', (value) => check(decimalToInteger(value, type)));
  }
  define(t.float4, t.float8, 'implicit');
  define<Float>(t.float8, t.float4, 'assignment', (value) => toFloat4(Number(value)));
  for (const [float, digits] of [
    [t.float4, 6],
    [t.float8, 15],
  ] as const) {
    define<Decimal>(t.numeric, float, 'implicit', (value) => decimalToFloat(value, float));
    define<Float>(
      float,
      t.numeric,
      'assignment',
      (value) => decimalFromNumber(Number(value), digits),
      false,
    );
  }
  define(t.int4, t.bool, 'explicit', (value) => value !== 0, false);
  define(t.bool, t.int4, 'explicit', (value) => (value === true ? 1 : 0), false);
}

function defineOidCasts(): void {
  for (const pair of [
    ['regproc', 'regprocedure'],
    ['regoper', 'regoperator'],
  ])
    for (const [from, to] of [pair, pair.toReversed()])
      define(typeByName(from!)!, typeByName(to!)!, 'implicit');
  for (const type of allTypes.filter(({ name }) => name === 'oid' || name.startsWith('reg'))) {
    for (const integer of [t.int2, t.int4])
      define<number>(integer, type, 'implicit', (value) => value >>> 0, false);
    define<Numeric>(t.int8, type, 'implicit', (value) => {
      if (value < 0 || value > 0xffff_ffff) throw sqlError('22003', 'OID out of range');
      return value;
    });
    define<number>(type, t.int4, 'assignment', (value) => value | 0, false);
    define(type, t.int8, 'assignment');
    define(type, t.oid, 'implicit');
    define(t.oid, type, 'implicit');
  }
  define<Numeric>(
    typeByName('xid8')!,
    typeByName('xid')!,
    'explicit',
    (value) => Number(BigInt.asUintN(32, BigInt(value))),
    false,
  );
  for (const type of [t.text, t.varchar])
    define<string>(type, t.regclass, 'implicit', (value, context) =>
      t.regclass.input(value, context),
    );
}

function defineStringCasts(): void {
  for (const type of [t.text, t.varchar, t.bpchar]) {
    const isPadded = type === t.bpchar;
    for (const other of [t.text, t.varchar, t.bpchar])
      define(type, other, 'implicit', isPadded ? trimPadding : undefined, false);
    define<string>(
      type,
      t.name,
      'implicit',
      (value) => toName(isPadded ? trimPadding(value) : value),
      false,
    );
    const fromName = type === t.text ? 'implicit' : 'assignment';
    define(t.name, type, fromName);
    define<string>(
      t.char,
      type,
      fromName,
      (value, context) => t.char.output(value, context),
      false,
    );
    define<string>(
      type,
      t.char,
      'assignment',
      (value, context) => t.char.input(value, context),
      false,
    );
    define<boolean>(t.bool, type, 'assignment', (value) => String(value), false);
  }
  define(t.pg_node_tree, t.text, 'implicit');
  define<string>(t.char, t.int4, 'explicit', (value) => value.codePointAt(0) ?? 0, false);
  define<number>(t.int4, t.char, 'explicit', (value) => {
    if (value < 0 || value > 127) throw sqlError('22003', '"char" out of range');
    return value === 0 ? '' : String.fromCharCode(value);
  });
}

function defineTimeCasts(): void {
  const dateOf = (value: string): string => (isInfinite(value) ? value : datePart(value));
  const timeOf = (value: string): Value => (isInfinite(value) ? null : timePart(value));
  const local = (value: string, context: SqlContext): string =>
    localTimestamp(value, timeZoneOf(context.timeZone));
  const zoned = (value: string, context: SqlContext): string =>
    zonedTimestamp(value, timeZoneOf(context.timeZone));
  define(t.date, t.timestamp, 'implicit', midnightOf, false);
  define<string>(t.date, t.timestamptz, 'implicit', (value, context) =>
    zoned(midnightOf(value), context),
  );
  define(t.timestamp, t.timestamptz, 'implicit', zoned);
  define(t.timestamp, t.date, 'assignment', dateOf, false);
  define(t.timestamp, t.time, 'assignment', timeOf, false);
  define(t.timestamptz, t.timestamp, 'assignment', local);
  define<string>(t.timestamptz, t.date, 'assignment', (value, context) =>
    dateOf(local(value, context)),
  );
  define<string>(t.timestamptz, t.time, 'assignment', (value, context) =>
    timeOf(local(value, context)),
  );
  define<string>(t.timetz, t.time, 'assignment', (value) => timeValue(zonedTimeOf(value).micros));
  define<string>(t.time, t.timetz, 'implicit', (value, context) => t.timetz.input(value, context));
  define<string>(t.timestamptz, t.timetz, 'assignment', (value, context) => {
    spend(context, 4 * itemUnits(t.timetz));
    return isInfinite(value) ? null : t.timetz.input(t.timestamptz.output(value, context), context);
  });
  define<string>(t.time, t.interval, 'implicit', (value) => [0, 0, microsOf(value)], false);
  define<Interval>(
    t.interval,
    t.time,
    'assignment',
    (value) => timeValue(dayTime(0, value[2]).micros),
    false,
  );
}

function defineJsonCasts(): void {
  define<string>(t.json, t.jsonb, 'assignment', (value, context) => t.jsonb.input(value, context));
  define(t.jsonb, t.json, 'assignment', (value) => documentText(fromJsonb(value)), false);
  for (const type of [t.bool, t.int2, t.int4, t.int8, t.float4, t.float8, t.numeric]) {
    const convert = rules.get(`${t.numeric.oid} ${type.oid}`)?.convert;
    define(t.jsonb, type, 'explicit', (value, context) => {
      if (type === t.bool && typeof value === 'boolean') return value;
      const decimal = decimalOf(value);
      if (type === t.bool || decimal === undefined) {
        const found = documentType(fromJsonb(value)).replace('number', 'numeric');
        throw invalidParameter(`cannot cast jsonb ${found} to type ${type.displayName}`);
      }
      return convert === undefined ? decimal : convert(decimal, context);
    });
  }
}

function defineVectorCasts(): void {
  for (const array of [t._int4, t._float4, t._float8, t._numeric]) {
    const toVector = (items: readonly (Decimal | null)[]): readonly Float[] => {
      if (innerArray(array.element!, items[0])) throw sqlError('22000', 'array must be 1-D');
      return checkVector(
        items.map((item) => (item === null ? null : toFloat4(decimalToNumber(item)))),
      );
    };
    define(array, t.vector, 'assignment', toVector);
    define<readonly (Decimal | null)[]>(array, t.halfvec, 'assignment', (items) =>
      toVector(items).map(toHalf),
    );
  }
  define<readonly Float[]>(t.vector, t.halfvec, 'implicit', (items) => items.map(toHalf));
  define(t.halfvec, t.vector, 'assignment');
  define(t.halfvec, t._float4, 'assignment');
  define(t.vector, t._float4, 'implicit');
}

function defineOtherCasts(): void {
  for (const type of [t.text, t.varchar, t.bpchar]) {
    define(t.citext, type, type === t.bpchar ? 'assignment' : 'implicit');
    define(type, t.citext, 'assignment', type === t.bpchar ? trimPadding : undefined, false);
    define<string>(t.inet, type, 'assignment', (value) => cidrText(parseAddress(value)));
  }
  define<string>(t.inet, t.citext, 'assignment', (value) => cidrText(parseAddress(value)));
  define<boolean>(t.bool, t.citext, 'assignment', (value) => String(value));
  define<string>(t.cidr, t.inet, 'implicit', (value) => inetText(parseAddress(value)));
  define<string>(t.inet, t.cidr, 'assignment', (value) => cidrText(networkOf(parseAddress(value))));
  define<Shape>(t.geometry, t.geography, 'implicit', inWgs84, false);
  define(t.geography, t.geometry, 'explicit');
  define<string>(t.point, t.geometry, 'explicit', (value, context) =>
    withSrid(shapeOfJson(coordinatesOf(value), context), 0),
  );
  define<Shape>(t.geometry, t.jsonb, 'explicit', geometryDocument, false);
  define(t.geography, t.jsonb, 'explicit');
  define(t.jsonb, t.geometry, 'explicit', shapeOfJson);
  define(t.jsonb, t.geography, 'explicit', (value, context) =>
    inWgs84(shapeOfJson(value, context)),
  );
  define(t.bit, t.varbit, 'implicit');
  define(t.varbit, t.bit, 'implicit');
  for (const type of [t.int4, t.int8]) {
    define<Numeric>(type, t.bit, 'explicit', (value) => String(BigInt(value) & 1n));
    define<string>(t.bit, type, 'explicit', (bits) => {
      if (bits.length > 8 * type.length)
        throw sqlError('22003', `${type.displayName} out of range`);
      return toInt8(BigInt.asIntN(8 * type.length, BigInt(`0b0${bits}`)));
    });
  }
  define(t._text, t.hstore, 'explicit', hstoreOfArray);
  define<Hstore>(t.hstore, t.json, 'explicit', (value) => hstoreJson(value));
  define(t.hstore, t.jsonb, 'explicit');
  define<number>(t.oid, t.regconfig, 'implicit', (value) => configNamed(String(value)));
  define<string>(t.regconfig, t.oid, 'implicit', (value) => textSearchConfigs.get(value)!);
}

defineOtherCasts();
defineNumberCasts();
defineOidCasts();
defineStringCasts();
defineTimeCasts();
defineJsonCasts();
defineVectorCasts();

/** Whether the text form of a type depends on the session. */
export function hasStableText(type: SqlType): boolean {
  const { name, fields } = type.element ?? type;
  return holdsTimes(type) || name.startsWith('reg') || fields !== undefined;
}

const unchanged: Rule = {
  context: 'implicit',
  convert: undefined,
  isStable: false,
  canFail: false,
};

function ruleOf(from: SqlType, to: SqlType): Rule | undefined {
  if (from === to) return unchanged;
  if (from === untyped) return fromUntyped(to);
  if (to === untyped) return toUntyped(from);
  const listed = rules.get(`${from.oid} ${to.oid}`);
  if (listed !== undefined) return listed;
  if (from.fields !== undefined && (to === t.record || to.fields !== undefined))
    return recordRule(from, to);
  if (from.element !== undefined && to.element?.array === to)
    return arrayRule(from.element, to.element);
  if (from.element !== undefined && (to === t.oidvector || to === t.int2vector))
    return vectorRule(from.element, to);
  if (from === t.unknown || from.category === 'S') {
    const context = from === t.unknown ? 'implicit' : 'explicit';
    if (to.category === 'S' && to !== t.name) return unchanged;
    return {
      context,
      convert: (text, surroundings) => to.input(text as string, surroundings),
      isStable: hasStableText(to),
      canFail: true,
    };
  }
  if (to.category !== 'S') return undefined;
  return {
    context: 'assignment',
    convert: (value, context) => to.input(from.output(value, context), context),
    isStable: hasStableText(from),
    canFail: false,
  };
}

function fromUntyped(to: SqlType): Rule | undefined {
  if (to === t.jsonb) return unchanged;
  if (to.category === 'P') return undefined;
  const read = (type: SqlType, value: Value, context: SqlContext): Value => {
    if (value === null || type === t.jsonb) return value;
    if (type === t.json) return documentText(value);
    if (isSpatial(type)) return ruleOf(t.jsonb, type)!.convert!(value, context);
    if (isArray(value) && type.element?.array === type && type.element.category !== 'U')
      return value.map((item) => read(type.element!, item, context));
    if (type.fields !== undefined && isObject(value))
      return type.fields.map((field) => read(field.type, value[field.name] ?? null, context));
    const isWhole = Number.isSafeInteger(value);
    if (type === t.numeric && isWhole) return value;
    if (typeof value === 'number' && !isWhole && /^int\d$/.test(type.name))
      return ruleOf(t.numeric, type)!.convert!(read(t.numeric, value, context), context);
    return type.input(untyped.output(value, context), context);
  };
  return {
    context: 'implicit',
    convert: (value, context) => read(to, value, context),
    isStable: hasStableText(to),
    canFail: true,
  };
}

/** Times are written in UTC, so that their strings sort correctly. */
function toUntyped(from: SqlType): Rule {
  if (from === t.unknown) return unchanged;
  const convert: Convert = (value, context) =>
    from === t.timestamptz || from === t.geometry
      ? value
      : storedDocument(toDocument(isVector(from) ? t._float4 : from, value, context));
  return { context: 'assignment', convert, isStable: hasStableText(from), canFail: true };
}

function arrayRule(from: SqlType, to: SqlType): Rule | undefined {
  const rule = ruleOf(from, to);
  const convert: Convert | undefined =
    rule?.convert ??
    (wrapsInnerArrays(from) === wrapsInnerArrays(to) ? undefined : (value) => value);
  if (rule === undefined || convert === undefined) return rule;
  return {
    ...rule,
    convert: (items, context) => {
      spend(context, elementsOf(from, items as List).length * itemUnits(to));
      return mapArray(items as List, from, to, (item) => convert(item, context));
    },
  };
}

function vectorRule(element: SqlType, to: SqlType): Rule | undefined {
  const rule = arrayRule(element, to.element!);
  const convert: Convert = (value, context) => {
    const items = rule!.convert?.(value, context) ?? value;
    if (Array.isArray(items) && items.every((item) => typeof item === 'number'))
      return items as List;
    throw sqlError('42804', `array is not a valid ${to.name}`);
  };
  return rule && { ...rule, context: 'explicit', convert, canFail: true };
}

function recordRule(from: SqlType, to: SqlType): Rule | undefined {
  if (to.fields === undefined) return unchanged;
  if (from.fields!.length !== to.fields.length) return undefined;
  const parts = to.fields.map((field, i) => ruleOf(from.fields![i]!.type, field.type));
  if (to.composite !== undefined) return compositeRule(from, to, parts);
  if (parts.some((part) => part?.context !== 'implicit')) return undefined;
  if (parts.every((part) => part!.convert === undefined)) return unchanged;
  return {
    context: 'implicit',
    convert: (items, context) =>
      (items as List).map((item, i) =>
        item === null ? null : (parts[i]!.convert?.(item, context) ?? item),
      ),
    isStable: parts.some((part) => part!.isStable),
    canFail: true,
  };
}

/**
 * Whether the modifier of a type decides what its literals mean, as `'3'` is three days for `interval day`. The
 * elements of an array are read in that way only if they have a domain.
 */
export function readsWithModifier({
  type,
  typmod = -1,
  domain,
}: Omit<RecordField, 'name'>): boolean {
  return (
    typmod >= 0 &&
    (type === t.interval || (type.element === t.interval && domain?.isArray === true))
  );
}

/** The literals of a row constructor have become texts by now, so a text converts to any field. */
function compositeRule(
  from: SqlType,
  to: SqlType,
  parts: readonly (Rule | undefined)[],
): Rule | undefined {
  if (parts.includes(undefined)) return undefined;
  const isOther = from.composite !== undefined && from.displayName !== to.displayName;
  const isLoose = parts.some(
    (part, i) => part!.context === 'explicit' && from.fields![i]!.type !== t.text,
  );
  return {
    context: isOther || isLoose ? 'explicit' : 'implicit',
    convert: (items, context) =>
      to.fields!.map((field, i) => {
        const item = (items as List)[i] ?? null;
        if (item === null) return null;
        const value = fitted(field, parts[i]!.convert?.(item, context) ?? item);
        // PostgreSQL reads a literal with the modifier, but any other text without it.
        if (
          readsWithModifier(field) &&
          typeof item === 'string' &&
          !equalValues(value, fitted(field, field.type.input(item, context, field.typmod)))
        )
          throw unsupported(
            `the ambiguous interval ${quoted(item)} in a row`,
            "Name its units, as in '3 days'.",
          );
        return value;
      }),
    isStable: parts.some((part) => part!.isStable),
    canFail: true,
  };
}

/** The casts that do not go through the text form, as `pg_cast` lists them. */
export function listedCasts(): { source: number; target: number; context: CastContext }[] {
  return [...rules].map(([key, { context }]) => {
    const [source, target] = key.split(' ').map(Number);
    return { source: source!, target: target!, context };
  });
}

export function castsImplicitly(from: SqlType, to: SqlType): boolean {
  return ruleOf(from, to)?.context === 'implicit';
}

/** Finds the cast that is allowed in a context. It does not apply type modifiers. */
export function findCast(from: SqlType, to: SqlType, context: CastContext): Cast | undefined {
  const rule = ruleOf(from, to);
  if (rule === undefined || strength[rule.context] > strength[context]) return undefined;
  const { convert, canFail } = rule;
  const volatility = rule.isStable ? 'stable' : 'immutable';
  if (convert === undefined) return { volatility, canFail };
  return {
    convert,
    routine: conversion('cast', from, { resultType: to, volatility, canFail }),
    volatility,
    canFail,
  };
}

/** The routine of a cast that is known to exist and to change the value. */
export function castRoutine(from: SqlType, to: SqlType): Routine {
  const routine = findCast(from, to, 'explicit')?.routine;
  assert(routine !== undefined, () => `no routine casts ${from.name} to ${to.name}`);
  return routine;
}

/**
 * Chooses the type of a UNION, CASE or similar construct (manual, section 10.5).
 *
 * @param construct The name of the construct in messages.
 * @throws 42804 if the types belong to different categories, and 42846 if a cast is missing.
 */
export function commonType(
  candidates: readonly SqlType[],
  construct: string,
  location?: number,
): SqlType {
  const known = candidates.filter((type) => type !== t.unknown);
  if (known.includes(untyped)) {
    const others = known.filter((type) => type !== untyped);
    if (others.length === 0) return untyped;
    // An attribute beside an integer can have a fraction.
    return commonType(
      others[0]!.category === 'N' ? [...others, t.numeric] : others,
      construct,
      location,
    );
  }
  let common = known[0] ?? t.text;
  const named = known.find((type) => type.composite);
  if (named !== undefined && known.every((type) => castsImplicitly(type, named))) return named;
  const { fields } = common;
  if (fields !== undefined && known.every((type) => type.fields?.length === fields.length)) {
    return recordType(
      fields.map(({ name }, i) => ({
        name,
        type: commonType(
          known.map((type) => type.fields![i]!.type),
          construct,
          location,
        ),
      })),
    );
  }
  for (const type of known) {
    if (type.category !== common.category)
      throw sqlError(
        '42804',
        `${construct} types ${common.displayName} and ${type.displayName} cannot be matched`,
        { location },
      );
    if (!common.isPreferred && castsImplicitly(common, type) && !castsImplicitly(type, common))
      common = type;
  }
  const stray = known.find((type) => !castsImplicitly(type, common));
  if (stray === undefined) return common;
  throw sqlError(
    '42846',
    `${construct} could not convert type ${stray.displayName} to ${common.displayName}`,
    { location },
  );
}
