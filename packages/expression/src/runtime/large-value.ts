import {
  compareCollated,
  compareStrings,
  compareValues,
  isArray,
  isObject,
  type Value,
  type Steps,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { tokenShare } from '@themisdb/sql';
import type { EvaluationContext } from './contract.ts';
import { MergeSorter, type Order } from './merge-sort.ts';
import { settle } from './steps.ts';
import { comparedBytes, valueBytes } from './value-bytes.ts';

// Time-sliced comparison of large values. Small values, the common case, take a direct fast path.

const smallMax = 500;

/** Whether a value contains at most a few hundred nested values, where 64 characters count as one. */
export function isSmall(value: Value): boolean {
  return roomLeft(value, smallMax) >= 0;
}

/**
 * Like `isSmall`, but if the value is small, also reports the work of processing it. That work is tiny,
 * but it adds up in an expression that processes many values.
 */
export function countIfSmall(value: Value, context: EvaluationContext): boolean {
  const left = roomLeft(value, smallMax);
  context.work(smallMax - Math.max(left, 0));
  return left >= 0;
}

/** Subtracts the number of nested values from `room`. Stops once the result is negative. */
export function roomLeft(value: Value, room: number): number {
  if (typeof value !== 'object' || value === null) return room - 1 - textUnits(value);
  let left = room;
  if (isArray(value)) {
    left -= value.length;
    for (let i = 0; i < value.length && left >= 0; i++) left = roomAfterItem(value[i]!, left);
    return left;
  }
  // oxlint-disable-next-line typescript/no-for-in-array -- arrays were handled above; no keys array is made.
  for (const name in value) {
    left = roomAfterItem(value[name]!, left - 1 - textUnits(name));
    if (left < 0) break;
  }
  return left;
}

function roomAfterItem(item: Value, room: number): number {
  return isContainer(item) && room >= 0 ? roomLeft(item, room) : room - textUnits(item);
}

/** The work of comparing or hashing a value, if it is a string. */
export function textUnits(value: Value): number {
  return typeof value === 'string' ? value.length >> 6 : 0;
}

export function isContainer(value: Value): boolean {
  return typeof value === 'object' && value !== null;
}

/** The part of a limit on uninterruptible work that applies to the caller. */
export function limitFor(max: number, context: EvaluationContext): number {
  return context.hasTokenLimits === true ? tokenShare * max : max;
}

/** The size limit of a value that is compared or hashed without a pause. */
const atOnceBytesMax = 64 * 1024 * 1024;

/**
 * Counts the work for a value that an operator is about to compare or hash in one piece, and returns the value.
 *
 * @throws LIMIT_EXCEEDED if that would block the event loop for too long.
 */
export function mustBeComparableAtOnce(value: Value, context: EvaluationContext): Value {
  if (typeof value === 'number' || isSmall(value)) return value;
  const bytes = comparedBytes(value);
  context.work(bytes);
  const max = limitFor(atOnceBytesMax, context);
  if (bytes <= max) return value;
  throw themisError('LIMIT_EXCEEDED', {
    message: `Comparing a sort key or an input of an aggregate would read more than the ${max} bytes allowed: use a part of the value.`,
    details: { limit: 'value', max },
  });
}

/** A time-sliced `compareValues`. */
export function compare(a: Value, b: Value, context: EvaluationContext): number {
  countLongTexts(a, b, context);
  if (!isContainer(a) || !isContainer(b) || (countIfSmall(a, context) && countIfSmall(b, context)))
    return compareValues(a, b);
  return settle(compareInSteps(a, b, context), context);
}

function countLongTexts(a: Value, b: Value, context: EvaluationContext): void {
  if (typeof a === 'string' && a.length > smallMax && typeof b === 'string')
    context.work(Math.min(a.length, b.length) >> 2);
}

/** A time-sliced `equalValues`. */
export function equal(a: Value, b: Value, context: EvaluationContext): boolean {
  countLongTexts(a, b, context);
  if (a === b) return true;
  return isContainer(a) && isContainer(b) && compare(a, b, context) === 0;
}

export function* compareInSteps(a: Value, b: Value, context: EvaluationContext): Steps<number> {
  if (isArray(a) && isArray(b)) {
    const length = Math.max(a.length, b.length);
    for (let i = 0; i < length; i++) {
      const [x, y] = [a[i] ?? null, b[i] ?? null];
      if (context.work(1 + 16 * textUnits(x))) yield;
      const order =
        isContainer(x) && isContainer(y)
          ? yield* compareInSteps(x, y, context)
          : compareValues(x, y);
      if (order !== 0) return order;
    }
    return 0;
  }
  if (isObject(a) && isObject(b)) {
    const collated = compareCollated(a, b);
    if (collated !== 0) return collated;
    const names = [...new Set([...Object.keys(a), ...Object.keys(b)])];
    if (context.work(8 * names.length)) yield;
    const sorted = isSmall(names)
      ? names.sort(compareStrings)
      : yield* sortInSteps(names, compareStrings, context);
    for (const name of sorted) {
      if (context.work(2 + 16 * textUnits(a[name] ?? null))) yield;
      const order = yield* compareInSteps(a[name] ?? null, b[name] ?? null, context);
      if (order !== 0) return order;
    }
    return 0;
  }
  return compareValues(a, b);
}

/** Sorts an array in time slices. */
export function* sortInSteps<T extends Value>(
  list: readonly T[],
  order: Order<T>,
  context: EvaluationContext,
): Steps<T[]> {
  const sorter = new MergeSorter(order);
  context.charge(list.length * 16);
  for (const item of list) {
    const weight = 1 + (valueBytes(mustBeComparableAtOnce(item, context)) >> 7);
    sorter.add(item, weight);
    if (context.work(8 * weight)) yield;
  }
  return yield* sorter.finish(context);
}
