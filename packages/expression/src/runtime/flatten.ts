import { isArray, type Value, type Steps } from '@themisdb/base';
import type { EvaluationContext } from './contract.ts';
import { checkArrayLength } from './range.ts';
import { settle } from './steps.ts';

/** FLATTEN(): removes `depth` levels of nesting. */
export function flatten(
  list: readonly Value[],
  depth: number,
  context: EvaluationContext,
): readonly Value[] {
  return settle(flattenInto([], list, depth, context), context);
}

function* flattenInto(
  out: Value[],
  items: readonly Value[],
  depth: number,
  context: EvaluationContext,
): Steps<readonly Value[]> {
  for (const item of items) {
    if (depth > 0 && isArray(item)) yield* flattenInto(out, item, depth - 1, context);
    else if ((out.push(item) & 0x7f) === 0) {
      context.charge(0x80 * 8);
      checkArrayLength(out.length, context);
    }
    if (context.work(1)) yield;
  }
  return out;
}
