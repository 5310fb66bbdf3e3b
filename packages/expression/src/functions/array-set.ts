import { compareValues, isArray, type Value, type Steps } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { truthy } from '../runtime/convert.ts';
import { KeySet } from '../runtime/key-table.ts';
import { sortInSteps } from '../runtime/large-value.ts';
import { settle } from '../runtime/steps.ts';
import { hashUnits, keysOf, type ValueKey } from '../runtime/value-key.ts';
import type { AqlFunction } from './contract.ts';
import {
  alias,
  arrayExpected,
  chargeElements,
  define,
  define1,
  defineSteps,
  wrongType,
} from './define.ts';

// Where ArangoDB leaves the result order unspecified, elements are in order of first occurrence.

type Context = EvaluationContext;
type List = readonly Value[];

/** The distinct elements. */
export function* unique(list: List, context: Context): Steps<Value[]> {
  const keys = yield* keysOf(list, context);
  const seen = new KeySet();
  const out: Value[] = [];
  for (let i = 0; i < list.length; i++) {
    if (context.work(hashUnits(keys[i]!))) yield;
    if (seen.has(keys[i]!)) continue;
    seen.add(keys[i]!);
    out.push(list[i]!);
  }
  return out;
}

/** Concatenates the lists. */
function* joined(lists: readonly List[], context: Context): Steps<Value[]> {
  const out: Value[] = [];
  for (const list of lists) {
    for (const item of list) {
      if (context.work(1)) yield;
      out.push(item);
    }
  }
  return out;
}

function* setOf(list: List, context: Context): Steps<KeySet> {
  const set = new KeySet();
  for (const key of yield* keysOf(list, context)) {
    if (context.work(hashUnits(key))) yield;
    set.add(key);
  }
  return set;
}

/** Returns the elements whose `ValueKey` passes the test. */
function* select(list: List, test: (key: ValueKey) => boolean, context: Context): Steps<Value[]> {
  const keys = yield* keysOf(list, context);
  const out: Value[] = [];
  for (let i = 0; i < list.length; i++) {
    if (context.work(hashUnits(keys[i]!))) yield;
    if (test(keys[i]!)) out.push(list[i]!);
  }
  return out;
}

/** Defines a function whose arguments must all be arrays. */
function ofArrays(
  name: string,
  summary: string,
  calculate: (lists: readonly List[], context: Context) => Steps,
): AqlFunction {
  return define(`${name}(array, other, more*) → array`, summary, (values, context) =>
    values.every(isArray)
      ? settle(calculate(counted(values as readonly List[], context), context), context)
      : arrayExpected(context, name),
  );
}

/** Charges memory for all input elements, which is an upper bound for any result or set. */
function counted(lists: readonly List[], context: Context): readonly List[] {
  chargeElements(
    lists.reduce((total, list) => total + list.length, 0),
    context,
  );
  return lists;
}

function* intersection(lists: readonly List[], context: Context): Steps {
  let common = yield* unique(lists[0]!, context);
  for (const list of lists.slice(1)) {
    const set = yield* setOf(list, context);
    common = yield* select(common, (key) => set.has(key), context);
  }
  return common;
}

/** The elements that appear exactly once in all of the arrays together. */
function* outersection(lists: readonly List[], context: Context): Steps {
  const all = yield* joined(lists, context);
  const seen = new KeySet();
  const repeated = new KeySet();
  for (const key of yield* keysOf(all, context)) {
    if (context.work(hashUnits(key))) yield;
    if (seen.has(key)) repeated.add(key);
    else seen.add(key);
  }
  return yield* select(all, (key) => !repeated.has(key), context);
}

function* minus(lists: readonly List[], context: Context): Steps {
  const removed = yield* setOf(yield* joined(lists.slice(1), context), context);
  const left = yield* unique(lists[0]!, context);
  return yield* select(left, (key) => !removed.has(key), context);
}

function* jaccard([first, second]: List, context: Context): Steps {
  if (!isArray(first) || !isArray(second)) return arrayExpected(context, 'JACCARD');
  const left = yield* setOf(first, context);
  const right = yield* unique(second, context);
  const shared = (yield* select(right, (key) => left.has(key), context)).length;
  const total = left.size + right.length - shared;
  return total === 0 ? 1 : shared / total;
}

/** APPEND(): a non-array counts as one element, and null as none. */
function* append(values: List, context: Context): Steps {
  const [list, added, uniqueFlag] = values;
  if (list !== null && !isArray(list)) return wrongType(context, 'APPEND');
  if (list === null && added === null) return null;
  const [before, after] = counted([list ?? [], elementsOf(added!)], context);
  const all = before!.concat(after!);
  return truthy(uniqueFlag ?? null) ? yield* unique(all, context) : all;
}

function elementsOf(value: Value): List {
  return value === null ? [] : isArray(value) ? value : [value];
}

function* removeValues([list, values]: List, context: Context): Steps {
  if (values === null) return list!;
  if (list === null) return [];
  if (!isArray(list) || !isArray(values)) return wrongType(context, 'REMOVE_VALUES');
  const removed = yield* setOf(values, context);
  return yield* select(list, (key) => !removed.has(key), context);
}

function* sortedUnique(list: List, context: Context): Steps {
  return yield* sortInSteps(yield* unique(list, context), compareValues, context);
}

const countDistinct = define1(
  'COUNT_DISTINCT(array) → number',
  'The number of distinct elements.',
  (list, context) =>
    isArray(list)
      ? settle(setOf(list, context), context).size
      : arrayExpected(context, 'COUNT_DISTINCT'),
);

export const arraySetFunctions: readonly AqlFunction[] = [
  define1('UNIQUE(array) → array', 'The distinct elements.', (list, context) =>
    isArray(list) ? settle(unique(list, context), context) : arrayExpected(context, 'UNIQUE'),
  ),
  define1('SORTED_UNIQUE(array) → array', 'The distinct elements, sorted.', (list, context) =>
    isArray(list)
      ? settle(sortedUnique(list, context), context)
      : arrayExpected(context, 'SORTED_UNIQUE'),
  ),
  countDistinct,
  alias('COUNT_UNIQUE', countDistinct),
  defineSteps(
    'APPEND(array, values, unique?) → array',
    'Appends the elements of another array.',
    append,
  ),
  ofArrays('UNION', 'Concatenates the arrays, keeping duplicates.', joined),
  ofArrays('UNION_DISTINCT', 'The distinct elements of all arrays.', function* (lists, context) {
    return yield* unique(yield* joined(lists, context), context);
  }),
  ofArrays('INTERSECTION', 'The elements that occur in every array.', intersection),
  ofArrays('OUTERSECTION', 'The elements that occur exactly once across all arrays.', outersection),
  ofArrays('MINUS', 'The elements of the first array that occur in no other array.', minus),
  defineSteps(
    'REMOVE_VALUES(array, values) → array',
    'Removes all occurrences of the given values.',
    removeValues,
  ),
  defineSteps(
    'JACCARD(first, second) → number',
    'The Jaccard index of two sets: the size of their intersection divided by the size of their union.',
    jaccard,
  ),
];
