import { thresholds, type Value, type Steps } from '@themisdb/base';
import type { EvaluationContext } from './contract.ts';
import { KeyTable } from './key-table.ts';
import { isContainer, textUnits } from './large-value.ts';
import { settle } from './steps.ts';
import { hashUnits, keyOf, keysOf } from './value-key.ts';

/** Builds a membership test for a constant array. */
export function membershipTest(
  list: readonly Value[],
): (value: Value, context: EvaluationContext) => boolean {
  const scalars = new Set<Value>(list.filter((item) => !isContainer(item)));
  if (scalars.size === list.length) return (value) => scalars.has(value);
  return (value, context) =>
    isContainer(value) ? includesValue(list, value, context) : scalars.has(value);
}

export function includesValue(
  list: readonly Value[],
  value: Value,
  context: EvaluationContext,
): boolean {
  return indexOfValue(list, value, context) >= 0;
}

/**
 * The position of the first element that equals `value`, or -1. A long array gets a hash index when it is searched a
 * second time, so `FILTER x.name IN names` is as fast for a computed array as for a parameter.
 */
export function indexOfValue(
  list: readonly Value[],
  value: Value,
  context: EvaluationContext,
): number {
  if (list.length < thresholds.indexedLengthMin) {
    if (!isContainer(value)) {
      if (typeof value === 'string') context.work(list.length * textUnits(value));
      return list.indexOf(value);
    }
    if (list.every((item) => !isContainer(item))) return -1;
  }
  // Skip the fast path when a paused expression is evaluated again. That evaluation must repeat the
  // steps of the first one, when the index may not have existed yet.
  const known = context.replayLog === undefined ? context.listIndexes?.get(list) : undefined;
  if (known !== undefined) return known.get(keyOf(value, context)) ?? -1;
  return settle(search(list, value, context), context);
}

// Arrays are immutable, so they can be tracked by identity.
const searchedBefore = new WeakSet<readonly Value[]>();

function* search(list: readonly Value[], value: Value, context: EvaluationContext): Steps<number> {
  const [key] = yield* keysOf([value], context);
  const isWorthIndexing = searchedBefore.has(list) && context.listIndexes !== undefined;
  if (!isWorthIndexing && !isContainer(value)) {
    searchedBefore.add(list);
    if (context.work((list.length >> 4) * (1 + textUnits(value)))) yield;
    return list.indexOf(value);
  }
  const positions = context.listIndexes?.get(list) ?? (yield* positionsIn(list, context));
  return positions.get(key!) ?? -1;
}

const entryBytes = 48;

function* positionsIn(list: readonly Value[], context: EvaluationContext): Steps<KeyTable<number>> {
  const positions = new KeyTable<number>();
  const keys = yield* keysOf(list, context);
  for (let i = 0; i < keys.length; i++) {
    if (context.work(hashUnits(keys[i]!))) yield;
    if (positions.get(keys[i]!) === undefined) positions.set(keys[i]!, i);
  }
  context.listIndexes?.set(list, positions, list.length * entryBytes);
  return positions;
}
