import { isArray, objectFrom, utf8Encode, type Value, type Steps } from '@themisdb/base';
import { analyzerOf, patternOf, matchRangesOf } from '@themisdb/models';
import type { EvaluationContext } from '../runtime/contract.ts';
import type { AqlFunction } from './contract.ts';
import { defineSteps } from './define.ts';

type Search = readonly [pattern: Value, analyzer: Value];
type Attribute = readonly [name: readonly Value[], value: Value, searches: readonly Search[]];

/** The internal function that OFFSET_INFO() is rewritten to. */
export const offsetsFunction: AqlFunction = defineSteps(
  'offsets(attributes*) → array',
  '',
  function* (attributes, context) {
    const found: Value[] = [];
    for (const attribute of attributes) yield* addOffsets(attribute as Attribute, found, context);
    return found;
  },
);

function* addOffsets(
  [name, value, searches]: Attribute,
  found: Value[],
  context: EvaluationContext,
): Steps<void> {
  if (context.work(5)) yield;
  if (isArray(value))
    for (const [i, element] of value.entries())
      yield* addOffsets([[...name, i], element, searches], found, context);
  if (typeof value !== 'string') return;
  const offsets: Value[] = [];
  for (const [pattern, definition] of searches) {
    const analyzer = analyzerOf(definition);
    const places = yield* matchRangesOf(
      value,
      patternOf(pattern, analyzer),
      { analyzer, joinsPhrases: true },
      context,
    );
    let [units, bytes] = [0, 0];
    for (const { start, end } of places) {
      bytes += utf8Encode(value.slice(units, start)).length;
      units = start;
      offsets.push([bytes, utf8Encode(value.slice(start, end)).length]);
      if (context.work(50)) yield;
    }
  }
  if (offsets.length > 0) found.push(objectFrom({ name, offsets }));
}
