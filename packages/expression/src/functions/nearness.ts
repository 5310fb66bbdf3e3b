import { isArray, isNumber, type Value } from '@themisdb/base';
import { metrics, mustVector, searchOptionsOf, type Metric } from '@themisdb/models';
import type { EvaluationContext } from '../runtime/contract.ts';
import type { AqlFunction } from './contract.ts';
import { alias, define, finite, wrongType } from './define.ts';
import { countVector } from './distance.ts';

/** The metric of each function. A vector index can only serve a function with the same metric. */
export const nearnessMetrics: ReadonlyMap<string, Metric> = new Map([
  ['APPROX_NEAR_COSINE', metricNamed('cosine')],
  ['SIMILARITY', metricNamed('cosine')],
  ['APPROX_NEAR_INNER_PRODUCT', metricNamed('innerProduct')],
  ['APPROX_NEAR_L2', metricNamed('l2')],
]);

function metricNamed(name: Metric['name']): Metric {
  return metrics.find((metric) => metric.name === name)!;
}

/**
 * Defines a function that compares a stored vector with a query vector. The function's value is always
 * exact. The search is approximate only in that a SORT on this value may use a vector index, which can
 * miss some entities.
 */
function nearness(name: string, summary: string): AqlFunction {
  const { measure } = nearnessMetrics.get(name)!;
  return define(
    `${name}(stored, vector, options?) → number`,
    summary,
    ([stored, vector, options], context) => {
      if (isArray(vector)) countVector(name, vector, context);
      const target = mustVector(vector!, `the second argument of ${name}()`);
      if (options !== undefined) searchOptionsOf(options);
      if (stored === null) return null;
      if (!isVector(stored!, target.length)) return otherDimension(context, name, target.length);
      const value = measure(stored.map(Number), target);
      return Number.isNaN(value)
        ? wrongType(context, name, 'a vector has zero magnitude.')
        : finite(value);
    },
  );
}

function isVector(value: Value, dimension: number): value is readonly Value[] {
  return isArray(value) && value.length === dimension && value.every(isNumber);
}

function otherDimension(context: EvaluationContext, name: string, dimension: number): null {
  return wrongType(context, name, `the stored value is not a vector of ${dimension} numbers.`);
}

const cosineNearness = nearness(
  'APPROX_NEAR_COSINE',
  'The cosine similarity of two vectors. SORT … DESC with LIMIT uses a vector index to find the nearest neighbours.',
);

export const nearnessFunctions: readonly AqlFunction[] = [
  cosineNearness,
  nearness(
    'APPROX_NEAR_INNER_PRODUCT',
    'The inner product of two vectors. SORT … DESC with LIMIT uses a vector index to find the highest values.',
  ),
  nearness(
    'APPROX_NEAR_L2',
    'The Euclidean distance between two vectors. SORT with LIMIT uses a vector index to find the nearest neighbours.',
  ),
  alias('SIMILARITY', cosineNearness),
];
