import { isArray, isNumber, type Numeric, type Value, type Steps } from '@themisdb/base';
import { cosine, l1Distance, l2Distance, type Measure } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import type { EvaluationContext } from '../runtime/contract.ts';
import { settle } from '../runtime/steps.ts';
import type { AqlFunction } from './contract.ts';
import { chargeElements, define, define2, finite, warned, wrongType } from './define.ts';

type Context = EvaluationContext;

/**
 * Defines a distance or similarity function. It takes two vectors, or a matrix and a vector, in which
 * case it is applied to each row.
 */
function vectorFunction(name: string, summary: string, measure: Measure): AqlFunction {
  return define2(`${name}(first, second) → number`, summary, (first, second, context) => {
    if (!isArray(first) || !isArray(second) || first.length === 0 || second.length === 0) {
      return wrongType(context, name);
    }
    if (isArray(first[0])) return settle(ofRows(first, second, context), context);
    if (isArray(second[0])) return settle(ofRows(second, first, context), context);
    return ofVectors(first, second, context);
  });

  function ofVectors(a: readonly Value[], b: readonly Value[], context: Context): Value {
    if (a.length !== b.length) return wrongType(context, name);
    countVector(name, a, context);
    const [first, second] = [doublesOf(a), doublesOf(b)];
    if (first === undefined || second === undefined) return wrongType(context, name);
    const result = measure(first, second);
    if (!Number.isNaN(result)) return finite(result);
    return warned(context, name, 'AQL_INVALID_ARITHMETIC', 'a vector has zero magnitude.');
  }

  function* ofRows(matrix: readonly Value[], vector: readonly Value[], context: Context): Steps {
    chargeElements(matrix.length, context);
    const out: Value[] = [];
    for (const row of matrix) {
      const result = isArray(row) ? ofVectors(row, vector, context) : wrongType(context, name);
      if (result === null) return null;
      out.push(result);
      if (context.work(10)) yield;
    }
    return out;
  }
}

/** Two vectors are compared without yielding. */
const vectorLengthMax = 100_000;

/** Counts the work of comparing a vector with another. @throws LIMIT_EXCEEDED */
export function countVector(name: string, { length }: readonly Value[], context: Context): void {
  context.work(3 * length);
  if (length <= vectorLengthMax) return;
  throw themisError('LIMIT_EXCEEDED', {
    message: `${name}(): a vector has ${length} elements, more than the ${vectorLengthMax} allowed.`,
    details: { elements: length, limit: vectorLengthMax },
  });
}

/** The numbers of a list as doubles; undefined when it holds anything else. */
function doublesOf(list: readonly Value[]): readonly number[] | undefined {
  return list.every(isNumber) ? list.map(Number) : undefined;
}

interface Decay {
  readonly origin: number;
  readonly scale: number;
  readonly offset: number;
  readonly decay: number;
}

/** Defines a decay function, which is 1 at the origin and falls to `decay` at distance `offset + scale`. */
function decayFunction(
  name: string,
  summary: string,
  shape: (distance: number, decay: Decay) => number,
): AqlFunction {
  return define(
    `${name}(value, origin, scale, offset, decay) → number`,
    summary,
    (values, context) => {
      const [value = null, ...rest] = values;

      const numbers = doublesOf(rest);
      if (numbers === undefined || !(isArray(value) || isNumber(value)))
        return wrongType(context, name);
      const [origin, scale, offset, decay] = numbers as [number, number, number, number];
      if (scale <= 0 || offset < 0 || decay <= 0 || decay >= 1) {
        return warned(
          context,
          name,
          'AQL_NUMBER_OUT_OF_RANGE',
          'scale, offset or decay out of range.',
        );
      }
      const parameters = { origin, scale, offset, decay };
      const score = (item: Numeric): Value =>
        finite(shape(Math.max(0, Math.abs(Number(item) - origin) - offset), parameters));
      return isArray(value) ? settle(scoresOf(value, score, context), context) : score(value);
    },
  );

  function* scoresOf(
    list: readonly Value[],
    score: (item: Numeric) => Value,
    context: Context,
  ): Steps {
    chargeElements(list.length, context);
    const out: Value[] = [];
    for (const item of list) {
      if (!isNumber(item)) return wrongType(context, name);
      out.push(score(item));
      if (context.work(3)) yield;
    }
    return out;
  }
}

export const distanceFunctions: readonly AqlFunction[] = [
  vectorFunction('COSINE_SIMILARITY', 'The cosine of the angle between two vectors.', cosine),
  vectorFunction('L1_DISTANCE', 'The Manhattan distance between two vectors.', l1Distance),
  vectorFunction('L2_DISTANCE', 'The Euclidean distance between two vectors.', l2Distance),
  decayFunction(
    'DECAY_GAUSS',
    'A score that decays with the distance from the origin along a Gaussian curve.',
    (distance, p) => Math.exp((distance * distance * Math.log(p.decay)) / (p.scale * p.scale)),
  ),
  decayFunction(
    'DECAY_EXP',
    'A score that decays exponentially with the distance from the origin.',
    (distance, p) => Math.exp((Math.log(p.decay) / p.scale) * distance),
  ),
  decayFunction(
    'DECAY_LINEAR',
    'A score that decays linearly with the distance from the origin.',
    (distance, p) => {
      const zero = p.scale / (1 - p.decay);
      return Math.max(0, (zero - distance) / zero);
    },
  ),
];
