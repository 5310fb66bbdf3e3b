import { compareValues, isArray, isObject, type Value, type Steps } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { EvaluationContext } from '../runtime/contract.ts';
import { toInteger, toNumber, toNumeric, toText, truthy } from '../runtime/convert.ts';
import { add, subtract } from '../runtime/exact.ts';
import { flatten } from '../runtime/flatten.ts';
import { includesValue, indexOfValue } from '../runtime/list-search.ts';
import { sortInSteps } from '../runtime/large-value.ts';
import { checkRangeLength, evaluateRange } from '../runtime/range.ts';
import { settle } from '../runtime/steps.ts';
import { keysOf } from '../runtime/value-key.ts';
import { characterCount, unitIndex } from './characters.ts';
import type { AqlFunction } from './contract.ts';
import {
  alias,
  arrayExpected,
  chargeElements,
  chargeText,
  countedNames,
  define,
  define1,
  define2,
  defineSteps,
  wrongType,
} from './define.ts';

type Context = EvaluationContext;

function length(value: Value, context: Context): number {
  if (isArray(value)) return value.length;
  if (isObject(value)) return countedNames(value, context).length;
  return typeof value === 'boolean' ? Number(value) : characterCount(toText(value));
}

function* reverse(value: Value, context: Context): Steps {
  if (isArray(value)) {
    chargeElements(value.length, context);
    return value.toReversed();
  }
  if (typeof value !== 'string') return arrayExpected(context, 'REVERSE');
  chargeText(value.length, context);
  let out = '';
  // Work in chunks that end on character boundaries.
  for (let from = 0; from < value.length;) {
    const to = unitIndex(value.slice(from, from + piecesMax + 1), piecesMax) + from;
    out = Array.from(value.slice(from, to)).reverse().join('') + out;
    from = to;
    if (context.work(piecesMax)) yield;
  }
  return out;
}

const piecesMax = 4096;

function flag(value: Value | undefined): boolean {
  return truthy(value ?? null);
}

function position(values: readonly Value[], context: Context): Value {
  const [list, search, returnIndex] = values;
  if (!isArray(list)) return arrayExpected(context, 'POSITION');
  const index = indexOfValue(list, search!, context);
  return flag(returnIndex) ? index : index >= 0;
}

function push(values: readonly Value[], context: Context): Value {
  const [list, value, unique] = values;
  if (list === null) return [value!];
  if (!isArray(list)) return wrongType(context, 'PUSH');
  if (flag(unique) && includesValue(list, value!, context)) return list;
  chargeElements(list.length, context);
  return list.concat([value!]);
}

function unshift(values: readonly Value[], context: Context): Value {
  const [list, value, unique] = values;
  if (list === null) return [value!];
  if (!isArray(list)) return wrongType(context, 'UNSHIFT');
  if (flag(unique) && includesValue(list, value!, context)) return list;
  chargeElements(list.length, context);
  return [value!].concat(list);
}

function sliced(list: readonly Value[], from: number, to: number, context: Context): Value {
  chargeElements(Math.min(to, list.length) - from, context);
  return list.slice(from, to);
}

function pop(list: Value, context: Context): Value {
  if (list === null) return null;
  return isArray(list) ? sliced(list, 0, list.length - 1, context) : wrongType(context, 'POP');
}

function shift(list: Value, context: Context): Value {
  if (list === null) return null;
  return isArray(list) ? sliced(list, 1, list.length, context) : wrongType(context, 'SHIFT');
}

function* removeValue(values: readonly Value[], context: Context): Steps {
  const [list, value, limitValue] = values;
  if (list === null) return [];
  if (!isArray(list)) return wrongType(context, 'REMOVE_VALUE');
  const limited = limitValue !== undefined && limitValue !== null;
  let left = limited ? toInteger(limitValue) : Infinity;
  const [removed] = yield* keysOf([value!], context);
  const keys = yield* keysOf(list, context);
  const out: Value[] = [];
  for (let i = 0; i < list.length; i++) {
    if (left !== 0 && keys[i] === removed) left--;
    else out.push(list[i]!);
    if (context.work(1)) yield;
  }
  return out;
}

function removeNth(list: Value, positionValue: Value, context: Context): Value {
  if (list === null) return [];
  if (!isArray(list)) return wrongType(context, 'REMOVE_NTH');
  const position = toNumber(positionValue);
  const at = Math.floor(position < 0 ? list.length + position : position);
  if (at < 0 || at >= list.length) return list;
  chargeElements(list.length, context);
  return list.toSpliced(at, 1);
}

function* replaceNth(values: readonly Value[], context: Context): Steps {
  const [list, positionValue, replacement, padding] = values;
  if (!isArray(list)) return wrongType(context, 'REPLACE_NTH');
  if (positionValue === null) throw badPosition('must not be null');
  const wanted = toInteger(positionValue!);
  const at = wanted >= 0 ? wanted : Math.max(0, list.length + wanted);
  if (at > list.length && padding === undefined)
    throw badPosition('is past the end: pass a padding value');
  checkRangeLength(at, context);
  chargeElements(list.length - at, context);
  const out = list.slice();
  while (out.length < at) {
    out.push(padding!);
    if (context.work(1)) yield;
  }
  out[at] = replacement!;
  return out;
}

function badPosition(what: string): Error {
  return themisError('AQL_INVALID_ARGUMENT', { message: `REPLACE_NTH(): the position ${what}.` });
}

/** A negative length counts from the end of the array. */
function slice(values: readonly Value[], context: Context): Value {
  const [list, startValue, lengthValue] = values;
  if (!isArray(list)) return wrongType(context, 'SLICE');
  const start = toInteger(startValue!);
  const from = start < 0 ? Math.max(0, list.length + start) : start;
  if (lengthValue === undefined || lengthValue === null)
    return sliced(list, from, list.length, context);
  const count = toInteger(lengthValue);
  const to = count >= 0 ? from + count : Math.max(0, list.length + count);
  return sliced(list, from, to, context);
}

/** RANGE(): without a step, it returns integers like the `..` operator. */
function range(values: readonly Value[], context: Context): Value {
  const [start, stop, stepValue] = values;
  if (stepValue === undefined || stepValue === null) return evaluateRange(start!, stop!, context);
  return settle(steppedRange(start!, stop!, stepValue, context), context);
}

function* steppedRange(start: Value, stop: Value, stepValue: Value, context: Context): Steps {
  const from = toNumeric(start);
  const to = toNumeric(stop);
  const step = toNumeric(stepValue);
  if (step === 0 || (from < to && step < 0) || (from > to && step > 0)) {
    return wrongType(context, 'RANGE', 'the step must have the same sign as stop - start.');
  }
  checkRangeLength(Math.floor(Number(subtract(to, from)) / Number(step)) + 1, context);
  const out: Value[] = [];
  // Accumulate as ArangoDB does, to get the same rounding.
  for (let value = from; step > 0 ? value <= to : value >= to;) {
    if (context.work(1)) yield;
    out.push(value);
    const next = add(value, step);
    if (next === value) break;
    value = next;
  }
  return out;
}

function flattenFunction(values: readonly Value[], context: Context): Value {
  const [list, depthValue] = values;
  if (!isArray(list)) return arrayExpected(context, 'FLATTEN');
  const depth = depthValue === undefined ? 1 : Math.max(1, toInteger(depthValue));
  return flatten(list, depth, context);
}

/** Takes an element of each array in turn. */
function* interleave(values: readonly Value[], context: Context): Steps {
  if (!values.every(isArray)) return arrayExpected(context, 'INTERLEAVE');
  const lists = values as readonly (readonly Value[])[];
  chargeElements(
    lists.reduce((total, list) => total + list.length, 0),
    context,
  );
  const out: Value[] = [];
  const longest = lists.reduce((most, list) => Math.max(most, list.length), 0);
  for (let i = 0; i < longest; i++) {
    for (const list of lists) if (i < list.length) out.push(list[i]!);
    if (context.work(lists.length)) yield;
  }
  return out;
}

const lengthFunction = define1(
  'LENGTH(value) → number',
  'The number of elements, attributes or characters.',
  length,
);
const positionFunction = define(
  'POSITION(array, search, returnIndex?) → bool',
  'Whether the array contains the element. With returnIndex, its position or -1.',
  position,
);

export const arrayFunctions: readonly AqlFunction[] = [
  lengthFunction,
  alias('COUNT', lengthFunction),
  defineSteps('REVERSE(value) → array', 'Reverses an array or a string.', ([value], context) =>
    reverse(value!, context),
  ),
  define1('FIRST(array) → any', 'The first element, or null.', (list, context) =>
    isArray(list) ? (list[0] ?? null) : arrayExpected(context, 'FIRST'),
  ),
  define1('LAST(array) → any', 'The last element, or null.', (list, context) =>
    isArray(list) ? (list.at(-1) ?? null) : arrayExpected(context, 'LAST'),
  ),
  define2(
    'NTH(array, position) → any',
    'The element at a position, or null.',
    (list, at, context) => {
      if (!isArray(list)) return arrayExpected(context, 'NTH');
      return list[toInteger(at)] ?? null;
    },
  ),
  positionFunction,
  alias('CONTAINS_ARRAY', positionFunction),
  define('PUSH(array, value, unique?) → array', 'Appends a value.', push),
  define1('POP(array) → array', 'Removes the last element.', pop),
  define('UNSHIFT(array, value, unique?) → array', 'Prepends a value.', unshift),
  define1('SHIFT(array) → array', 'Removes the first element.', shift),
  defineSteps(
    'REMOVE_VALUE(array, value, limit?) → array',
    'Removes the elements that equal the value, optionally only up to a limit.',
    removeValue,
  ),
  define2('REMOVE_NTH(array, position) → array', 'Removes the element at a position.', removeNth),
  defineSteps(
    'REPLACE_NTH(array, position, value, padding?) → array',
    'Replaces the element at a position. If the position is past the end, padding fills the gap.',
    replaceNth,
  ),
  define('SLICE(array, start, length?) → array', 'A part of the array.', slice),
  define('RANGE(start, stop, step?) → array', 'The numbers from start to stop.', range),
  define(
    'FLATTEN(array, depth?) → array',
    'Flattens nested arrays up to the given depth.',
    flattenFunction,
  ),
  defineSteps(
    'INTERLEAVE(array, more*) → array',
    'Interleaves the elements of the arrays.',
    interleave,
  ),
  define1('SORTED(array) → array', 'Sorts the elements in ascending order.', (list, context) =>
    isArray(list)
      ? settle(sortInSteps(list, compareValues, context), context)
      : arrayExpected(context, 'SORTED'),
  ),
];
