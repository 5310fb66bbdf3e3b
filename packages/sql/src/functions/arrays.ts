/** The array operators and functions (manual, section 9.19), and pgvector's distances. */
import { compareValues, type Value } from '@themisdb/base';
import { callUnitsMax, documentUnits, spend } from '../budget.ts';
import type { SqlContext, SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import {
  shallow,
  stable,
  takesNulls,
  total,
  type CallTypes,
  type Library,
} from '../routines/definition.ts';
import { lowerBoundOf, severalDimensions, type List } from '../types/containers.ts';
import { toFloat, toFloat4 } from '../types/floats.ts';
import { joined } from './strings.ts';

const lengthMax = 2 ** 27 - 1;

function reserve(length: number, context: SqlContext): void {
  if (length > lengthMax)
    throw sqlError('54000', `array size exceeds the maximum allowed (${lengthMax})`);
  spend(context, 4 * length);
  if (length > 256) context.charge(8 * length);
}

/** Prepares the comparison of elements with one value. Nulls equal each other and sort first. */
function comparisonWith({ sortKey }: SqlType, wanted: Value): (item: Value) => number {
  const keyOf = (value: Value): Value => (value === null ? null : (sortKey?.(value) ?? value));
  const key = keyOf(wanted);
  return (item) => compareValues(keyOf(item), key);
}

/** Prepares a test whether an item is among the elements. Null is never among them. */
function membership(
  { parameters }: CallTypes,
  items: List,
  context: SqlContext,
): (item: Value) => boolean {
  const { sortKey = (value: Value) => value } = parameters[0]!.element!;
  const keys = items.filter((item) => item !== null).map(sortKey);
  const depth = Math.log2(keys.length + 1) / 8;
  spend(context, depth * documentUnits(keys, callUnitsMax));
  keys.sort(compareValues);
  return (item) => {
    if (item === null) return false;
    const key = sortKey(item);
    spend(context, depth * documentUnits([key], callUnitsMax));
    for (let low = 0, high = keys.length; low < high;) {
      const middle = (low + high) >> 1;
      const order = compareValues(keys[middle]!, key);
      if (order === 0) return true;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return false;
  };
}

function defineShape(library: Library): void {
  const bound = (name: string, compute: (lower: number, length: number) => number): void =>
    library.generic<[List, number]>(
      `${name}(anyarray, int4) → int4`,
      ({ parameters }) =>
        ([items, dimension]) =>
          dimension === 1 && items.length > 0
            ? compute(lowerBoundOf(parameters[0]!), items.length)
            : null,
      shallow,
    );
  bound('array_length', (_, length) => length);
  bound('array_lower', (lower) => lower);
  bound('array_upper', (lower, length) => lower + length - 1);
  library.define<[List]>('cardinality(anyarray) → int4', ([items]) => items.length, shallow);
  library.define<[List]>(
    'array_ndims(anyarray) → int4',
    ([items]) => (items.length > 0 ? 1 : null),
    shallow,
  );
  library.generic<[List]>(
    'array_dims(anyarray) → text',
    ({ parameters }) => {
      const lower = lowerBoundOf(parameters[0]!);
      return ([items]) => (items.length > 0 ? `[${lower}:${lower + items.length - 1}]` : null);
    },
    shallow,
  );
  library.define<[List]>('unnest(anyarray) → setof anyelement', ([items]) => items, shallow);
  library.generic<[List, number, boolean?]>(
    'generate_subscripts(anyarray, int4, bool?) → setof int4',
    ({ parameters }) =>
      ([items, dimension, isReversed]) => {
        const subscripts =
          dimension === 1 ? items.map((_, i) => i + lowerBoundOf(parameters[0]!)) : [];
        return isReversed === true ? subscripts.reverse() : subscripts;
      },
    total,
  );
}

/** The syntax `a[i]`, `a[i:j]` and `SET a[i] = v`. An omitted bound of a slice is the extreme of int4. */
function defineSubscripts(library: Library): void {
  library.generic<[List, number]>(
    'array_subscript(anyarray, int4) → anyelement',
    ({ parameters }) => {
      const lower = lowerBoundOf(parameters[0]!);
      return (args) => args[0][args[1] - lower] ?? null;
    },
    shallow,
  );
  library.generic<[List, number, number]>(
    'array_slice(anyarray, int4, int4) → anyarray',
    ({ parameters }) => {
      const lower = lowerBoundOf(parameters[0]!);
      return ([items, from, to]) =>
        items.slice(Math.max(0, from - lower), Math.max(0, to - lower + 1));
    },
    total,
  );
  library.define<[List | null, number | null, Value]>(
    'array_set_element(anycompatiblearray, int4, anycompatible) → anycompatiblearray',
    ([items, index, value], context) => {
      if (index === null) throw sqlError('22004', 'array subscript in assignment must not be null');
      if (index < 1 || (index > 1 && (items ?? []).length === 0))
        throw sqlError('0A000', 'an array that does not start at index 1 is not supported');
      reserve(index, context);
      return Array.from({ length: Math.max(index, items?.length ?? 0) }, (_, i) =>
        i === index - 1 ? value : (items![i] ?? null),
      );
    },
    takesNulls,
  );
}

function defineVectors(library: Library): void {
  type Vector = readonly number[];
  const sumOver = (a: Vector, b: Vector, term: (x: number, y: number) => number): number => {
    if (a.length !== b.length)
      throw sqlError('22000', `different vector dimensions ${a.length} and ${b.length}`);
    let sum = 0;
    for (let i = 0; i < a.length; i++) sum += term(Number(a[i]), Number(b[i]));
    return sum;
  };
  const dot = (a: Vector, b: Vector): number => sumOver(a, b, (x, y) => x * y);
  const distances: Readonly<Record<string, (a: Vector, b: Vector) => number>> = {
    '<-> l2_distance': (a, b) => Math.sqrt(sumOver(a, b, (x, y) => (x - y) * (x - y))),
    '<+> l1_distance': (a, b) => sumOver(a, b, (x, y) => Math.abs(x - y)),
    '<=> cosine_distance': (a, b) =>
      1 - Math.max(-1, Math.min(1, dot(a, b) / Math.sqrt(dot(a, a) * dot(b, b)))),
    '<#>': (a, b) => -dot(a, b),
    inner_product: dot,
  };
  for (const [name, distance] of Object.entries(distances))
    library.define<[Vector, Vector]>(`${name}(vector, vector) → float8`, ([a, b]) =>
      toFloat(distance(a, b)),
    );
  const arithmetic: Readonly<Record<string, (x: number, y: number) => number>> = {
    '+': (x, y) => x + y,
    '-': (x, y) => x - y,
    '*': (x, y) => x * y,
  };
  for (const [symbol, compute] of Object.entries(arithmetic)) {
    library.define<[Vector, Vector]>(`${symbol}(vector, vector) → vector`, ([a, b]) => {
      sumOver(a, b, compute);
      return a.map((x, i) => toFloat4(compute(Number(x), Number(b[i]))));
    });
  }
  library.define<[Vector]>('vector_dims(vector) → int4', ([a]) => a.length, total);
  library.define<[Vector]>(
    'vector_norm(vector) → float8',
    ([a]) => toFloat(Math.sqrt(dot(a, a))),
    total,
  );
  library.define<[Vector]>(
    'l2_normalize(vector) → vector',
    ([a]) => {
      const norm = Math.sqrt(dot(a, a)) || 1;
      return a.map((x) => Math.fround(Number(x) / norm));
    },
    total,
  );
}

export function defineArrays(library: Library): void {
  defineShape(library);
  defineSubscripts(library);
  defineVectors(library);
  const array = 'anycompatiblearray';
  const item = 'anycompatible';
  library.define<[List | null, Value]>(
    `|| array_append(${array}, ${item}) → ${array}`,
    ([items, last]) => [...(items ?? []), last],
    takesNulls,
  );
  library.define<[Value, List | null]>(
    `|| array_prepend(${item}, ${array}) → ${array}`,
    ([first, items]) => [first, ...(items ?? [])],
    takesNulls,
  );
  library.define<[List | null, List | null]>(
    `|| array_cat(${array}, ${array}) → ${array}`,
    ([a, b], context) => {
      if (a === null || b === null) return a ?? b;
      reserve(a.length + b.length, context);
      return [...a, ...b];
    },
    takesNulls,
  );
  library.generic<[List, List]>(
    '@>(anyarray, anyarray) → bool',
    (call) =>
      ([a, b], context) =>
        b.every(membership(call, a, context)),
    total,
  );
  library.generic<[List, List]>(
    '<@(anyarray, anyarray) → bool',
    (call) =>
      ([a, b], context) =>
        a.every(membership(call, b, context)),
    total,
  );
  library.generic<[List, List]>(
    '&&(anyarray, anyarray) → bool',
    (call) =>
      ([a, b], context) =>
        a.some(membership(call, b, context)),
    total,
  );

  const search = (
    signature: string,
    compute: (items: List, isWanted: (item: Value) => boolean, ...rest: List) => Value,
  ): void =>
    library.generic<[List | null, Value, ...List]>(
      signature,
      ({ parameters }) =>
        ([items, wanted, ...rest]) => {
          const compare = comparisonWith(parameters[0]!.element!, wanted);
          return items === null ? null : compute(items, (found) => compare(found) === 0, ...rest);
        },
      takesNulls,
    );
  search(`array_position(${array}, ${item}, int4?) → int4`, (items, isWanted, start = 1) => {
    if (start === null) throw sqlError('22004', 'initial position must not be null');
    return items.findIndex((found, i) => i + 1 >= (start as number) && isWanted(found)) + 1 || null;
  });
  search(`array_positions(${array}, ${item}) → int4[]`, (items, isWanted) =>
    items.flatMap((found, i) => (isWanted(found) ? [i + 1] : [])),
  );
  search(`array_remove(${array}, ${item}) → ${array}`, (items, isWanted) =>
    items.filter((found) => !isWanted(found)),
  );
  search(`array_replace(${array}, ${item}, ${item}) → ${array}`, (items, isWanted, replacement) =>
    items.map((found) => (isWanted(found) ? replacement : found)),
  );

  library.generic<[List | null, string | null, (string | null)?]>(
    'array_to_string(anyarray, text, text?) → text',
    ({ parameters }) =>
      ([items, separator, nullText = null], context) => {
        if (items === null || separator === null) return null;
        const texts = items.map((found) =>
          found === null ? nullText : parameters[0]!.element!.output(found, context),
        );
        return joined(
          texts.filter((text) => text !== null),
          separator,
          context,
        );
      },
    { ...stable, ...takesNulls },
  );
  library.define<[Value, List | null]>(
    'array_fill(anyelement, int4[]) → anyarray',
    ([value, sizes], context) => {
      if (sizes === null || sizes.includes(null))
        throw sqlError('22004', 'dimension values cannot be null');
      if (sizes.length > 1) throw severalDimensions();
      const length = (sizes[0] ?? 0) as number;
      reserve(length < 0 ? Infinity : length, context);
      return Array.from({ length }, () => value);
    },
    takesNulls,
  );
  library.define<[List, number]>('trim_array(anyarray, int4) → anyarray', ([items, count]) => {
    if (count < 0 || count > items.length)
      throw sqlError('2202E', `number of elements to trim must be between 0 and ${items.length}`);
    return items.slice(0, items.length - count);
  });
  library.generic<[Value, List]>(
    `width_bucket(${item}, ${array}) → int4`,
    ({ parameters }) =>
      ([value, bounds]) => {
        if (bounds.includes(null))
          throw sqlError('22004', 'thresholds array must not contain NULLs');
        const compare = comparisonWith(parameters[0]!, value);
        return bounds.findLastIndex((bound) => compare(bound) <= 0) + 1;
      },
  );
}
