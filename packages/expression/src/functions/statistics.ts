import {
  compareValues,
  isArray,
  isNumber,
  type Numeric,
  type Value,
  type Steps,
} from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { add, divide, multiply, subtract } from '../runtime/exact.ts';
import { compareInSteps, sortInSteps } from '../runtime/large-value.ts';
import { settle } from '../runtime/steps.ts';
import type { AqlFunction } from './contract.ts';
import { alias, arrayExpected, define1, defineSteps, finite, warned, wrongType } from './define.ts';

type Context = EvaluationContext;

/** Defines a function of an array. Other values raise a warning and return null. */
function overArray(
  name: string,
  summary: string,
  calculate: (list: readonly Value[], context: Context) => Steps,
): AqlFunction {
  return define1(`${name}(array) → number`, summary, (list, context) =>
    isArray(list) ? settle(calculate(list, context), context) : arrayExpected(context, name),
  );
}

/** The numbers of a list without its nulls, or undefined when it holds anything else. */
function* numbersOf(
  list: readonly Value[],
  context: Context,
): Steps<readonly Numeric[] | undefined> {
  const out: Numeric[] = [];
  for (const item of list) {
    if (context.work(1)) yield;
    if (item === null) continue;
    if (!isNumber(item)) return undefined;
    out.push(item);
  }
  return out;
}

function* fold<N extends Numeric>(
  numbers: readonly Numeric[],
  start: N,
  step: (total: N, number: Numeric, index: number) => N,
  context: Context,
): Steps<N> {
  let total = start;
  for (let i = 0; i < numbers.length; i++) {
    if (context.work(1)) yield;
    total = step(total, numbers[i]!, i);
  }
  return total;
}

function notANumber(context: Context, name: string): null {
  return warned(
    context,
    name,
    'AQL_INVALID_ARITHMETIC',
    'the array contains a value that is not a number.',
  );
}

function* extreme(list: readonly Value[], sign: 1 | -1, context: Context): Steps {
  let best: Value = null;
  for (const item of list) {
    if (context.work(1)) yield;
    if (item === null) continue;
    if (best === null || (yield* compareInSteps(item, best, context)) * sign > 0) best = item;
  }
  return best;
}

/** Sum of squared distances from the mean (Welford 1962). */
function squaredDistances(numbers: readonly Numeric[], context: Context): Steps<number> {
  let mean = 0;
  const step = (sum: number, given: Numeric, i: number): number => {
    const number = Number(given);
    const delta = number - mean;
    mean += delta / (i + 1);
    return sum + delta * (number - mean);
  };
  return fold<number>(numbers, 0, step, context);
}

interface Spread {
  readonly sample: boolean;
  readonly root: boolean;
}

function spread(name: string, summary: string, how: Spread): AqlFunction {
  return overArray(name, summary, function* (list, context) {
    const numbers = yield* numbersOf(list, context);
    if (numbers === undefined) return notANumber(context, name);
    const divisor = numbers.length - (how.sample ? 1 : 0);
    if (divisor < 1) return null;
    const variance = (yield* squaredDistances(numbers, context)) / divisor;
    return finite(how.root ? Math.sqrt(variance) : variance);
  });
}

function* sortedNumbers(
  list: readonly Value[],
  context: Context,
): Steps<readonly Numeric[] | undefined> {
  const numbers = yield* numbersOf(list, context);
  return numbers && (yield* sortInSteps(numbers, compareValues, context));
}

function* median(list: readonly Value[], context: Context): Steps {
  const numbers = yield* sortedNumbers(list, context);
  if (numbers === undefined) return notANumber(context, 'MEDIAN');
  if (numbers.length === 0) return null;
  const middle = numbers.length >> 1;
  if (numbers.length % 2 === 1) return numbers[middle]!;
  return finite(divide(add(numbers[middle - 1]!, numbers[middle]!), 2));
}

/** Computes a percentile as ArangoDB 3.12.6 and later do, following the NIST handbook ("Percentiles"). */
function* percentile(values: readonly Value[], context: Context): Steps {
  const [list, p, method] = values;
  if (!isArray(list)) return arrayExpected(context, 'PERCENTILE');
  if (typeof p !== 'number' || p < 0 || p > 100) {
    return wrongType(context, 'PERCENTILE', 'the percentile must be a number from 0 to 100.');
  }
  if (method !== undefined && method !== 'rank' && method !== 'interpolation') {
    return wrongType(context, 'PERCENTILE', 'the method must be "rank" or "interpolation".');
  }
  const numbers = yield* sortedNumbers(list, context);
  if (numbers === undefined) return notANumber(context, 'PERCENTILE');
  if (numbers.length === 0) return null;
  return method === 'interpolation' ? interpolated(numbers, p) : ranked(numbers, p);
}

function ranked(sorted: readonly Numeric[], p: number): Numeric {
  const rank = Math.ceil((p * sorted.length) / 100);
  return sorted[Math.min(Math.max(rank, 1), sorted.length) - 1]!;
}

function interpolated(sorted: readonly Numeric[], p: number): Value {
  const index = (p * (sorted.length + 1)) / 100;
  const rank = Math.floor(index);
  if (rank >= sorted.length) return sorted.at(-1)!;
  if (rank <= 0) return sorted[0]!;
  const below = sorted[rank - 1]!;
  return finite(add(below, multiply(index - rank, subtract(sorted[rank]!, below))));
}

const average = overArray(
  'AVERAGE',
  'The arithmetic mean, ignoring nulls.',
  function* (list, context) {
    const numbers = yield* numbersOf(list, context);
    if (numbers === undefined) return arrayExpected(context, 'AVERAGE');
    return numbers.length === 0
      ? null
      : finite(divide(yield* sum(numbers, context), numbers.length));
  },
);

function sum(numbers: readonly Numeric[], context: Context): Steps<Numeric> {
  return fold<Numeric>(numbers, 0, add, context);
}

const variancePopulation = spread('VARIANCE_POPULATION', 'The population variance.', {
  sample: false,
  root: false,
});
const deviationPopulation = spread('STDDEV_POPULATION', 'The population standard deviation.', {
  sample: false,
  root: true,
});

export const statisticsFunctions: readonly AqlFunction[] = [
  overArray('SUM', 'The sum of the numbers, ignoring nulls.', function* (list, context) {
    const numbers = yield* numbersOf(list, context);
    return numbers === undefined ? null : finite(yield* sum(numbers, context));
  }),
  overArray('PRODUCT', 'The product of the numbers, ignoring nulls.', function* (list, context) {
    const numbers = yield* numbersOf(list, context);
    if (numbers === undefined) return null;
    return finite(yield* fold<Numeric>(numbers, 1, multiply, context));
  }),
  average,
  alias('AVG', average),
  overArray('MIN', 'The smallest value, ignoring nulls.', (list, context) =>
    extreme(list, -1, context),
  ),
  overArray('MAX', 'The largest value.', (list, context) => extreme(list, 1, context)),
  overArray('MEDIAN', 'The median of the numbers.', median),
  defineSteps(
    'PERCENTILE(array, percent, method?) → number',
    'The given percentile, by the method "rank" or "interpolation".',
    percentile,
  ),
  variancePopulation,
  alias('VARIANCE', variancePopulation),
  spread('VARIANCE_SAMPLE', 'The sample variance.', { sample: true, root: false }),
  deviationPopulation,
  alias('STDDEV', deviationPopulation),
  spread('STDDEV_SAMPLE', 'The sample standard deviation.', {
    sample: true,
    root: true,
  }),
];
