import { compareStrings, compareValues, isArray, isObject, type Value } from '@themisdb/base';
import type { EvaluationContext } from './contract.ts';
import { settle, type Steps } from './steps.ts';

// Time-sliced comparison of large values. Small values, the common case, take a direct fast path.

const smallMax = 500;

/** Whether a value contains at most a few hundred nested values, and no long strings. */
export function isSmall(value: Value): boolean {
  return roomLeft(value, smallMax) >= 0;
}

/** Subtracts the number of nested values from `room`. Stops once the result is negative. */
function roomLeft(value: Value, room: number): number {
  if (typeof value !== 'object' || value === null) return room - 1;
  const items = isArray(value) ? value : Object.values(value);
  let left = room - items.length;
  for (let i = 0; i < items.length && left >= 0; i++) {
    const item = items[i]!;
    if (typeof item === 'string') left -= item.length >> 8;
    else if (isContainer(item)) left = roomLeft(item, left);
  }
  return left;
}

export function isContainer(value: Value): boolean {
  return typeof value === 'object' && value !== null;
}

/** A time-sliced `compareValues`. */
export function compare(a: Value, b: Value, context: EvaluationContext): number {
  if (!isContainer(a) || !isContainer(b) || (isSmall(a) && isSmall(b))) return compareValues(a, b);
  return settle(compareInSteps(a, b, context), context);
}

/** A time-sliced `equalValues`. */
export function equal(a: Value, b: Value, context: EvaluationContext): boolean {
  if (a === b) return true;
  return isContainer(a) && isContainer(b) && compare(a, b, context) === 0;
}

export function* compareInSteps(a: Value, b: Value, context: EvaluationContext): Steps<number> {
  if (isArray(a) && isArray(b)) {
    const length = Math.max(a.length, b.length);
    for (let i = 0; i < length; i++) {
      if (context.work(1)) yield;
      const [x, y] = [a[i] ?? null, b[i] ?? null];
      const order =
        isContainer(x) && isContainer(y)
          ? yield* compareInSteps(x, y, context)
          : compareValues(x, y);
      if (order !== 0) return order;
    }
    return 0;
  }
  if (isObject(a) && isObject(b)) {
    const names = [...new Set([...Object.keys(a), ...Object.keys(b)])].sort(compareStrings);
    for (const name of names) {
      if (context.work(2)) yield;
      const order = yield* compareInSteps(a[name] ?? null, b[name] ?? null, context);
      if (order !== 0) return order;
    }
    return 0;
  }
  return compareValues(a, b);
}
