import { compareCollated } from './collation.ts';
import type { Numeric } from './integer.ts';

/**
 * The engine's representation of AQL and JSON values. Engine objects have an empty prototype, so
 * `__proto__`, `constructor` and the like are ordinary attribute names. Create them with `makeObject()`,
 * and read objects from other sources with `attribute()`. Numbers are finite doubles or 64-bit integers,
 * in the canonical representation that `integer.ts` defines. Strings are well-formed Unicode. A value
 * must not be modified once it has been shared.
 */
export type Value = null | boolean | Numeric | string | readonly Value[] | ValueObject;
export interface ValueObject {
  readonly [attribute: string]: Value;
}
export interface MutableObject {
  [attribute: string]: Value;
}

// Calling `new` on a function with an empty prototype creates objects in V8's fast mode, whereas
// `Object.create(null)` creates slower dictionary-mode objects.
const Plain = function () {} as unknown as new () => MutableObject;
// The prototype has one member, which makes Node print these objects like ordinary ones. The member's
// key is a symbol, so it cannot clash with an attribute.
Plain.prototype = Object.freeze(
  Object.create(null, {
    [Symbol.for('nodejs.util.inspect.custom')]: {
      value(this: ValueObject): object {
        return { ...this };
      },
    },
  }),
) as object;

export function makeObject(): MutableObject {
  return new Plain();
}

/**
 * Creates an engine object with the own enumerable attributes of `source`. The values are not converted.
 */
export function objectFrom(source: Readonly<Record<string, Value>>): MutableObject {
  const out = makeObject();
  for (const key of Object.keys(source)) out[key] = source[key]!;
  return out;
}

export function isObject(value: Value | undefined): value is ValueObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function isNumber(value: Value | undefined): value is Numeric {
  return typeof value === 'number' || typeof value === 'bigint';
}

export function isArray(value: Value | undefined): value is readonly Value[] {
  return Array.isArray(value);
}

/** Reads an attribute as AQL does: null if `value` is not an object or lacks the attribute. */
export function attribute(value: Value | undefined, name: string): Value {
  return isObject(value) && Object.hasOwn(value, name) ? value[name]! : null;
}

/** Rank of a value's type in AQL's order: null < bool < number < string < array < object. */
export function typeRank(value: Value): number {
  switch (typeof value) {
    case 'boolean':
      return 1;
    case 'number':
    case 'bigint':
      return 2;
    case 'string':
      return 3;
    default:
      return value === null ? 0 : Array.isArray(value) ? 4 : 5;
  }
}

/**
 * Compares two values in AQL's total order, which is also the order of index keys. Strings compare by code
 * point (bytewise UTF-8), without collation. Arrays compare element by element, and objects by the sorted
 * union of their attribute names. Missing elements and attributes count as null.
 */
export function compareValues(a: Value, b: Value): number {
  if (a === b) return 0;
  const rankA = typeRank(a);
  const rankB = typeRank(b);
  if (rankA !== rankB) return rankA - rankB;
  switch (rankA) {
    case 1:
      return a === false ? -1 : 1;
    case 2:
      // JavaScript compares a double and a bigint by their exact values.
      return (a as number) < (b as number) ? -1 : (a as number) > (b as number) ? 1 : 0;
    case 3:
      return compareStrings(a as string, b as string);
    case 4:
      return compareArrays(a as readonly Value[], b as readonly Value[]);
    default:
      return compareObjects(a as ValueObject, b as ValueObject);
  }
}

export function equalValues(a: Value, b: Value): boolean {
  return a === b || compareValues(a, b) === 0;
}

/**
 * Compares strings by code point, which equals bytewise UTF-8 order. UTF-16 order differs only for
 * surrogates.
 */
export function compareStrings(a: string, b: string): number {
  if (a === b) return 0;
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x === y) continue;
    const xHigh = x >= 0xd800 && x <= 0xdfff;
    const yHigh = y >= 0xd800 && y <= 0xdfff;
    return xHigh === yHigh ? x - y : xHigh ? 1 : -1;
  }
  return a.length - b.length;
}

function compareArrays(a: readonly Value[], b: readonly Value[]): number {
  const length = Math.max(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const order = compareValues(a[i] ?? null, b[i] ?? null);
    if (order !== 0) return order;
  }
  return 0;
}

function compareObjects(a: ValueObject, b: ValueObject): number {
  const collated = compareCollated(a, b);
  if (collated !== 0) return collated;
  const names = [...new Set([...Object.keys(a), ...Object.keys(b)])].sort(compareStrings);
  for (const name of names) {
    const order = compareValues(attribute(a, name), attribute(b, name));
    if (order !== 0) return order;
  }
  return 0;
}

/**
 * Estimates the extra heap bytes that an attribute costs if its name is a number. V8 treats a name such
 * as "404" as an array index, and allocates an array of about 1.5 × 404 slots for it. Numbers above
 * about 1,024 do not have this cost.
 */
export function indexBytes(name: string): number {
  if (name.charCodeAt(0) > 0x39) return 0;
  const index = Number(name);
  if (!Number.isInteger(index) || index < 0) return 0;
  return 160 + (index < 1024 ? index * 12 : 0);
}
