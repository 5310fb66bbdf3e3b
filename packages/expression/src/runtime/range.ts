import { fromDouble, type Numeric, type Value, type Steps } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { EvaluationContext } from './contract.ts';
import { countedNumeric, toInteger, toNumeric } from './convert.ts';
import { add, subtract } from './exact.ts';
import { limitFor } from './large-value.ts';
import { settle } from './steps.ts';

/** The largest array that a range or a function builds. ArangoDB has the same limit for ranges. */
export const rangeElementsMax = 10_000_000;

/** The bounds of `from..to`, cast to integers. */
export interface RangeBounds {
  readonly from: number;
  readonly to: number;
}

export function rangeBounds(from: Value, to: Value): RangeBounds {
  return { from: toInteger(from), to: toInteger(to) };
}

/** Returns the integers of `from..to`, including both bounds. The range counts down if `to` is smaller. */
export function evaluateRange(
  from: Value,
  to: Value,
  context: EvaluationContext,
): readonly Value[] {
  const { length, at } = integersBetween(
    countedNumeric(from, context),
    countedNumeric(to, context),
  );
  checkRangeLength(length, context);
  return settle(listOf(length, at, context), context);
}

function* listOf(
  length: number,
  at: (index: number) => Numeric,
  context: EvaluationContext,
): Steps<readonly Value[]> {
  const out: Value[] = [];
  while (out.length < length) {
    const end = Math.min(length, out.length + countedTogether);
    for (let i = out.length; i < end; i++) out.push(at(i));
    if (context.work(countedTogether >> 2)) yield;
  }
  return out;
}

const countedTogether = 4096;

/** Iterates over the integers of a range without materializing it. */
export function integersBetween(
  from: Value,
  to: Value,
): { readonly length: number; readonly at: (index: number) => Numeric } {
  const bounds = rangeBounds(from, to);
  const step = bounds.to < bounds.from ? -1 : 1;
  if (Number.isSafeInteger(bounds.from) && Number.isSafeInteger(bounds.to)) {
    const first = bounds.from;
    return { length: Math.abs(bounds.to - first) + 1, at: (index) => first + index * step };
  }
  const [first, last] = [exactInteger(from), exactInteger(to)];
  return {
    length: Math.abs(Number(subtract(last, first))) + 1,
    at: (index) => add(first, index * step),
  };
}

function exactInteger(value: Value): Numeric {
  const number = toNumeric(value);
  return typeof number === 'bigint' ? number : fromDouble(toInteger(number));
}

/** Checks the length limit and charges memory before a range is materialized. */
export function checkRangeLength(length: number, context: EvaluationContext): void {
  checkArrayLength(length, context, 'A range');
  context.charge(length * 8);
}

/** Limits the length of an array, which is copied without yielding whenever it grows. @throws LIMIT_EXCEEDED */
export function checkArrayLength(
  length: number,
  context: EvaluationContext,
  kind = 'An array',
): void {
  const limit = limitFor(rangeElementsMax, context);
  if (length <= limit) return;
  throw themisError('LIMIT_EXCEEDED', {
    message: `${kind} of ${String(length)} elements is larger than the ${String(limit)} allowed.`,
    details: { elements: length, limit },
  });
}
