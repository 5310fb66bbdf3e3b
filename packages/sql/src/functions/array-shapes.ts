/** The functions that concern the dimensions of arrays, and the routines for subscripts. */
import { equalValues, isArray, compareValues, type Value } from '@themisdb/base';
import { callUnitsMax, documentUnits, elementUnits, spend } from '../budget.ts';
import { type SqlContext, type SqlType } from '../contract.ts';
import { appended, concatenatedLists, spliced, writable } from '../drafts.ts';
import { sqlError } from '../errors.ts';
import { newer, volatile, type Library } from '../routines/definition.ts';
import { edits, editsEither, shallow, shaped, takesNulls, total } from '../routines/definition.ts';
import { lowerBoundOf, otherLowerBound, type List } from '../types/containers.ts';
import {
  asItem,
  checkDimensions,
  elementsOf,
  innerArray,
  shapeOf,
  stacked,
  withShape,
} from '../dimensions.ts';
import { Collect, mappedItems } from './accumulators.ts';

const lengthMax = 2 ** 27 - 1;

/** @param existing The number of elements that the arguments have paid for. */
function reserveElements(length: number, context: SqlContext, existing = 0): void {
  if (length > lengthMax)
    throw sqlError('54000', `array size exceeds the maximum allowed (${lengthMax})`);
  const added = length - existing;
  spend(context, 4 * added);
  if (added > 256) context.charge(8 * added);
}

const sizeOf = (shape: readonly number[]): number =>
  shape.reduce((size, length) => size * length, Math.min(1, shape.length));
const badSubscripts = (): Error => sqlError('2202E', 'wrong number of array subscripts');

function defineBounds(library: Library): void {
  const define = (
    signature: string,
    compute: (shape: number[], lower: number, dimension: number) => Value,
  ): void =>
    library.generic<[List, number]>(
      signature,
      ({ parameters: [type] }) =>
        ([items, dimension]) =>
          compute(shapeOf(type!.element!, items), lowerBoundOf(type!), dimension - 1),
      { ...shallow, ...shaped },
    );
  define('array_length(anyarray, int4) → int4', (shape, _, i) => shape[i] ?? null);
  define('array_lower(anyarray, int4) → int4', (shape, lower, i) => (i in shape ? lower : null));
  define('array_upper(anyarray, int4) → int4', (shape, lower, i) =>
    i in shape ? lower + shape[i]! - 1 : null,
  );
  define('cardinality(anyarray) → int4', sizeOf);
  define('array_ndims(anyarray) → int4', (shape) => shape.length || null);
  define(
    'array_dims(anyarray) → text',
    (shape, lower) => shape.map((length) => `[${lower}:${lower + length - 1}]`).join('') || null,
  );
  library.generic<[List, number, boolean?]>(
    'generate_subscripts(anyarray, int4, bool?) → setof int4',
    ({ parameters: [type] }) =>
      ([items, dimension, isReversed], context) => {
        const length = shapeOf(type!.element!, items)[dimension - 1] ?? 0;
        reserveElements(length, context);
        const subscripts = Array.from({ length }, (_, i) => i + lowerBoundOf(type!));
        return isReversed === true ? subscripts.reverse() : subscripts;
      },
    { ...total, ...shaped },
  );
}

/** `bounds` has the first and the last subscript for each dimension. */
function slice(type: SqlType, items: List, [from, to, ...rest]: readonly number[]): List {
  const [element, lower] = [type.element!, lowerBoundOf(type)];
  const part = items.slice(Math.max(0, from! - lower), Math.max(0, to! - lower + 1));
  return rest.length === 0
    ? part
    : stacked(
        element,
        part.map((item) => slice(type, innerArray(element, item) ?? [], rest)),
      );
}

/** Replaces one element of an array of one dimension, which grows as needed. */
function withItem(items: List, at: number, value: Value, context: SqlContext): List {
  const length = Math.max(at, items.length);
  reserveElements(length, context, items.length);
  spend(context, elementUnits * (length - items.length));
  const list = writable(items, context);
  while (list.length < at) list.push(null);
  list[at - 1] = value;
  return list;
}

/** Replaces the elements within `bounds`. Only an array of one dimension can grow. */
function assign(
  element: SqlType,
  items: List,
  source: List,
  bounds: readonly (number | null)[],
  context: SqlContext,
): List {
  if (bounds.includes(null))
    throw sqlError('22004', 'array subscript in assignment must not be null');
  const old = shapeOf(element, items);
  if (old.length > 0 && bounds.length > 2 * old.length) throw badSubscripts();
  const ranges = Array.from({ length: old.length || bounds.length >> 1 }, (_, i) => {
    const [from = -omittedBound, to = omittedBound] = bounds.slice(2 * i) as number[];
    return [from === -omittedBound ? 1 : from, to === omittedBound ? (old[i] ?? 0) : to] as const;
  });
  if (ranges.some(([from, to], i) => from > to || (old.length > 1 && (from < 1 || to > old[i]!))))
    throw sqlError('2202E', 'array subscript out of range');
  if (ranges.some(([from]) => from < 1 || (from > 1 && old.length === 0))) throw otherLowerBound();
  const shape = ranges.map(([, to], i) => Math.max(to, old[i] ?? 0));
  reserveElements(sizeOf(shape), context, sizeOf(old));
  spend(context, elementUnits * (sizeOf(shape) - sizeOf(old)));
  if (source.length < sizeOf(ranges.map(([from, to]) => to - from + 1)))
    throw sqlError('2202E', 'source array too small');
  if (old.length === 0) return withShape(element, source.slice(0, sizeOf(shape)), shape);
  let next = 0;
  const fill = (list: List, dimension: number): List => {
    const [from, to] = ranges[dimension]!;
    const filled = writable(list, context);
    while (filled.length < to) filled.push(null);
    for (let at = from - 1; at < to; at++)
      filled[at] =
        dimension === ranges.length - 1
          ? source[next++]!
          : asItem(element, fill(innerArray(element, filled[at])!, dimension + 1));
    return filled;
  };
  return fill(items, 0);
}

/** Stands for an omitted upper bound of a slice, and its negation for an omitted lower one. */
export const omittedBound: number = 2 ** 31 - 1;

/** The syntax `a[i]` and `a[i:j]`, also in assignments. */
function defineSubscripts(library: Library): void {
  library.generic<[List, ...number[]]>(
    'array_subscript(anyarray, variadic int4) → anyelement',
    ({ parameters: [type], result: element }) =>
      ([items, ...subscripts]) => {
        const item = subscripts.reduce<Value | undefined>(
          (outer, at) => innerArray(element, outer)?.[at - lowerBoundOf(type!)],
          asItem(element, items),
        );
        return innerArray(element, item) ? null : (item ?? null);
      },
    { ...shallow, ...shaped },
  );
  library.generic<[List, ...number[]]>(
    'array_slice(anyarray, int4, variadic int4) → anyarray',
    ({ result }) =>
      ([items, ...bounds]) =>
        slice(result, items, bounds),
    shaped,
  );
  type Assignment<Part> = readonly [List | null, Part, ...(number | null)[]];
  library.generic<Assignment<Value>>(
    'array_set_element(anyarray, anyelement, variadic int4) → anyarray',
    ({ result: { element } }) =>
      ([items, value, ...subscripts], context) => {
        const dimensions = shapeOf(element!, items ?? []).length;
        if (subscripts.length < dimensions) throw badSubscripts();
        const at = subscripts[0] ?? 0;
        if (subscripts.length === 1 && dimensions === 1 && at >= 1)
          return withItem(items!, at, value, context);
        return assign(
          element!,
          items ?? [],
          [value],
          subscripts.flatMap((at) => [at, at]),
          context,
        );
      },
    { ...takesNulls, ...shaped, ...edits },
  );
  library.generic<Assignment<List | null>>(
    'array_set_slice(anyarray, anyarray, int4, variadic int4) → anyarray',
    ({ result: { element } }) =>
      ([items, source, ...bounds], context) =>
        source === null
          ? items
          : assign(element!, items ?? [], elementsOf(element!, source), bounds, context),
    { ...takesNulls, ...shaped, ...edits },
  );
}

function concatenated(
  element: SqlType,
  a: List | null,
  b: List | null,
  context: SqlContext,
): List | null {
  if (!a?.length || !b?.length) return a?.length ? a : (b ?? a);
  reserveElements(a.length + b.length, context, Math.max(a.length, b.length));
  const depth = Math.max(shapeOf(element, a).length, shapeOf(element, b).length);
  const [first, second] = [a, b].map((each) =>
    shapeOf(element, each).length < depth ? [asItem(element, each)] : each,
  ) as [List, List];
  if (!equalValues(shapeOf(element, first).slice(1), shapeOf(element, second).slice(1)))
    throw sqlError('2202E', 'cannot concatenate incompatible arrays');
  return concatenatedLists(first, second, context);
}

function accumulated(
  element: SqlType,
  arrays: readonly (List | null)[],
  context: SqlContext,
): List {
  if (arrays.includes(null)) throw sqlError('22004', 'cannot accumulate null arrays');
  if (arrays[0]?.length === 0) throw sqlError('2202E', 'cannot accumulate empty arrays');
  // Stacking compares the shape of each array with that of the first.
  return mappedItems(arrays, context, (array) => stacked(element, [arrays[0]!, array])[1]!);
}

/** The functions that rearrange the first dimension of an array. */
function defineOrders(library: Library): void {
  const flags = { ...shaped, ...newer };
  library.define<[List]>(
    'array_reverse(anyarray) → anyarray',
    ([items]) => items.toReversed(),
    flags,
  );
  library.generic<[List, boolean?, boolean?]>(
    'array_sort(anyarray, bool?, bool?) → anyarray',
    ({ result }) => {
      const element = result.element!;
      return ([items, isDescending = false, nullsFirst = isDescending], context) => {
        if (!element.isComparable)
          throw sqlError(
            '42883',
            `could not identify a comparison function for type ${element.displayName}`,
          );
        const keyed = items
          .filter((item) => item !== null)
          .map((item) => ({ item, key: result.sortKey!(innerArray(element, item) ?? [item]) }));
        spend(
          context,
          (Math.log2(keyed.length + 1) *
            documentUnits(
              keyed.map(({ key }) => key),
              callUnitsMax,
            )) /
            4,
        );
        keyed.sort((a, b) => (isDescending ? -1 : 1) * compareValues(a.key, b.key));
        const sorted = keyed.map(({ item }) => item);
        const nulls = items.filter((item) => item === null);
        return nullsFirst ? [...nulls, ...sorted] : [...sorted, ...nulls];
      };
    },
    flags,
  );
  for (const signature of ['array_shuffle(anyarray)', 'array_sample(anyarray, int4)'])
    library.define<[List, number?]>(
      `${signature} → anyarray`,
      ([items, count = items.length], context) => {
        if (count < 0 || count > items.length)
          throw sqlError('22023', `sample size must be between 0 and ${items.length}`);
        const shuffled = [...items];
        for (let i = 0; i < count; i++) {
          const other = i + Math.floor(context.random() * (items.length - i));
          [shuffled[i], shuffled[other]] = [shuffled[other]!, shuffled[i]!];
        }
        return shuffled.slice(0, count);
      },
      { ...flags, ...volatile },
    );
}

export function defineArrayShapes(library: Library): void {
  defineOrders(library);
  defineBounds(library);
  defineSubscripts(library);
  const [array, item, flags] = [
    'anycompatiblearray',
    'anycompatible',
    { ...takesNulls, ...shaped },
  ];
  const plain = ({ element }: SqlType, items: List | null): List => {
    if (innerArray(element!, items?.[0]))
      throw sqlError('22000', 'argument must be empty or one-dimensional array');
    return items ?? [];
  };
  library.generic<[List | null, Value]>(
    `|| array_append(${array}, ${item}) → ${array}`,
    ({ result }) =>
      ([items, last], context) =>
        appended(plain(result, items), [last], context),
    { ...flags, ...edits },
  );
  library.generic<[Value, List | null]>(
    `|| array_prepend(${item}, ${array}) → ${array}`,
    ({ result }) =>
      ([first, items], context) =>
        spliced(plain(result, items), 0, 0, [first], context),
    { ...flags, editedArguments: [1] },
  );
  library.generic<[List | null, List | null]>(
    `|| array_cat(${array}, ${array}) → ${array}`,
    ({ result }) =>
      (args, context) =>
        concatenated(result.element!, ...args, context),
    { ...flags, ...editsEither },
  );
  library.define<[List]>('unnest(anyarray) → setof anyelement', ([items]) => items, shallow);
  // The operand of ANY and ALL.
  library.define<[List]>('array_elements(anyarray) → anyarray', ([items]) => items, shallow);
  library.aggregate(
    'array_agg(anyarray) → anyarray',
    ({ result }) =>
      new Collect(
        (args) => args[0] as List | null,
        (arrays, context) => accumulated(result.element!, arrays, context),
      ),
  );
  library.generic<[Value, List | null, (List | null)?]>(
    'array_fill(anyelement, int4[], int4[]?) → anyarray',
    ({ result }) =>
      ([value, sizes, lower = sizes?.map(() => 1) ?? null], context) => {
        if (sizes === null || lower === null || sizes.includes(null) || lower.includes(null))
          throw sqlError('22004', 'dimension values cannot be null');
        if (isArray(sizes[0]) || lower.length !== sizes.length) throw badSubscripts();
        if (lower.some((bound) => bound !== 1)) throw otherLowerBound();
        const shape = sizes as readonly number[];
        checkDimensions(shape.length);
        reserveElements(
          shape.some((length) => length < 0) ? Infinity : sizeOf(shape) * shape.length ** 2,
          context,
        );
        return withShape(
          result.element!,
          Array.from({ length: sizeOf(shape) }, () => value),
          shape,
        );
      },
    flags,
  );
}
