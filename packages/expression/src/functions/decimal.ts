// Exact arithmetic for `decimal` columns. At run time a decimal is a number or a string of digits, and
// has no type of its own. `aql/static-types.ts` infers which expressions are decimals, and replaces
// their operators with these functions. A result is a number if the operands were numbers and it can be
// represented exactly. Otherwise it is a string.

import { compareValues, isArray, isNumber, type Value, type Steps } from '@themisdb/base';
import {
  divideToDigits,
  significandOf,
  tryDecimal,
  tryExactNumber,
  decimalDigitsMax,
  decimalSortKey,
  tryStoredBytes,
} from '@themisdb/models';
import { doubleDigits, themisError, tryUuid } from '@themisdb/protocol';
import { decimals } from '@themisdb/sql';
import type { EvaluationContext } from '../runtime/contract.ts';
import { toNumeric } from '../runtime/convert.ts';
import { sortInSteps } from '../runtime/large-value.ts';
import type { Accumulator, AggregateFunction } from './aggregates.ts';
import type { AqlFunction } from './contract.ts';
import {
  arrayExpected,
  chargeElements,
  define,
  define1,
  define2,
  defineSteps,
  finite,
  warned,
  wrongType,
} from './define.ts';

type Decimal = decimals.Decimal;
const { add, decimalText, round, signOf } = decimals;

/** The number of significant digits when decimals in string form are divided, as in IEEE 754 decimal128. */
const wideDigits = 34;

function resultOf(computed: Decimal, isText: boolean, context: EvaluationContext): Value {
  const decimal = decimals.trimScale(computed);
  if (Math.max(significandOf(decimal).magnitude, decimals.scaleOf(decimal)) <= decimalDigitsMax)
    return (isText ? undefined : tryExactNumber(decimal)) ?? decimalText(decimal);
  const message = `A decimal has more than ${decimalDigitsMax} digits, so the result is null.`;
  context.warn('AQL_NUMBER_OUT_OF_RANGE', message);
  return null;
}

function unitsOf(value: Value): number {
  return typeof value === 'string' ? 40 + value.length : 40;
}

/** Casts a value to a decimal, by the same rules as the ordinary arithmetic operators. */
function operand(value: Value, context: EvaluationContext): Decimal {
  context.work(unitsOf(value));
  return tryDecimal(value) ?? tryDecimal(toNumeric(value)) ?? 0;
}

function operator(
  name: string,
  calculate: (a: Decimal, b: Decimal, digits: number) => Decimal | undefined,
): AqlFunction {
  return define2(`decimal_${name}(a, b) → any`, '', (a, b, context) => {
    const isText = typeof a === 'string' || typeof b === 'string';
    const digits = isText ? wideDigits : doubleDigits;
    const result = calculate(operand(a, context), operand(b, context), digits);
    if (result !== undefined) return resultOf(result, isText, context);
    context.warn('AQL_DIVISION_BY_ZERO', 'Division of a decimal by zero.');
    return null;
  });
}

function unary(name: string, calculate: (value: Decimal) => Decimal): AqlFunction {
  return define1(`decimal_${name}(value) → any`, '', (value, context) =>
    resultOf(calculate(operand(value, context)), typeof value === 'string', context),
  );
}

function rounding(name: string, mode: decimals.Rounding): AqlFunction {
  return unary(name, (value) => round(value, 0, mode));
}

/** SUM and AVERAGE. Null is skipped, and any other value that is not a decimal makes the result null. */
class DecimalSum implements Accumulator {
  readonly bytes = 0;
  readonly #isMean: boolean;
  #sum: Decimal = 0;
  #rows = 0;
  #count = 0;
  #isText = false;
  #isValid = true;

  constructor(isMean: boolean) {
    this.#isMean = isMean;
  }
  add(value: Value): void {
    this.#rows++;
    if (value !== null) this.#add(value, 1, typeof value === 'string');
  }
  result(context: EvaluationContext): Value {
    if (!this.#isValid)
      return wrongType(context, this.#isMean ? 'AVERAGE' : 'SUM', 'a value is not a decimal.');
    if ((this.#isMean ? this.#count : this.#rows) === 0) return null;
    const digits = this.#isText ? wideDigits : doubleDigits;
    const result = this.#isMean ? divideToDigits(this.#sum, this.#count, digits) : this.#sum;
    return resultOf(result, this.#isText, context);
  }
  partial(): Value {
    return [this.#isValid && decimalText(this.#sum), this.#count, this.#isText, this.#rows];
  }
  merge(partial: Value): void {
    const [sum, count, isText, rows] = partial as [Value, number, boolean, number];
    this.#rows += rows;
    this.#add(sum, count, isText);
  }
  #add(value: Value, count: number, isText: boolean): void {
    const decimal = tryDecimal(value);
    this.#isValid &&= decimal !== undefined;
    this.#sum = add(this.#sum, decimal ?? 0);
    this.#count += count;
    this.#isText ||= isText;
  }
}

/** The accumulator for MIN and MAX of decimals, which compares their sort keys. */
class DecimalExtreme implements Accumulator {
  readonly bytes = 0;
  readonly #sign: 1 | -1;
  #best: Value = null;
  #bestKey: Value = null;

  constructor(sign: 1 | -1) {
    this.#sign = sign;
  }
  add(value: Value): void {
    if (value === null) return;
    const key = decimalSortKey(value);
    if (this.#best !== null && compareValues(key, this.#bestKey) * this.#sign <= 0) return;
    this.#best = value;
    this.#bestKey = key;
  }
  result(): Value {
    return this.#best;
  }
  partial(): Value {
    return this.#best;
  }
  merge(partial: Value): void {
    this.add(partial);
  }
}

const accumulators: Readonly<Record<string, () => Accumulator>> = {
  decimal_sum: () => new DecimalSum(false),
  decimal_average: () => new DecimalSum(true),
  decimal_min: () => new DecimalExtreme(-1),
  decimal_max: () => new DecimalExtreme(1),
};

/** The aggregates that the binder substitutes for decimals. */
export const decimalAggregates: ReadonlyMap<string, AggregateFunction> = new Map(
  Object.entries(accumulators).map(([name, create]) => [
    name,
    { name, create, needsValue: true, summary: '' },
  ]),
);

function ofArray({ name, create }: AggregateFunction): AqlFunction {
  return defineSteps(`${name}(values) → any`, '', function* ([values], context) {
    if (!isArray(values)) return arrayExpected(context, name.slice(8).toUpperCase());
    const accumulator = create();
    // The sum of an empty array is 0, whereas the aggregate of no rows is null.
    accumulator.add(null);
    for (const value of values) {
      accumulator.add(value);
      if (context.work(unitsOf(value))) yield;
    }
    return accumulator.result(context);
  });
}

function* mapped(
  values: readonly Value[],
  convert: (value: Value) => Value,
  context: EvaluationContext,
): Steps<Value[]> {
  chargeElements(values.length * 4, context);
  const out: Value[] = [];
  for (const value of values) {
    out.push(convert(value));
    if (context.work(unitsOf(value))) yield;
  }
  return out;
}

/** Defines a function that converts a value, or each element of an array. Null stays null. */
function conversion(name: string, convert: (value: Value) => Value): AqlFunction {
  const ofElements = defineSteps(`${name}(values) → any`, '', ([values], context) =>
    mapped(values as readonly Value[], convert, context),
  );
  return define1(`${name}(value) → any`, '', (value, context) =>
    isArray(value) ? ofElements.call([value], context) : convert(value),
  );
}

/**
 * Converts a decimal string to a double, for comparison with a column whose decimals have up to 15
 * digits and are stored as doubles. The comparison gives the same result as it would with the exact
 * decimal.
 */
function comparableNumber(value: Value): Value {
  const decimal = typeof value === 'string' ? tryDecimal(value) : undefined;
  if (decimal === undefined) return value;
  const near = Math.min(Math.max(Number(value), -Number.MAX_VALUE), Number.MAX_VALUE);
  const side = decimals.compareDecimals(decimal, tryDecimal(near)!);
  // If the conversion rounded the value, nudge the double towards the exact value, so that it does not
  // compare as equal to a stored decimal. The nudge cannot skip another stored decimal: it moves by one
  // or two doubles, and decimals of 15 digits are more than four doubles apart.
  const step = Math.max(Math.abs(near) * Number.EPSILON, Number.MIN_VALUE);
  return finite(near + side * step) ?? near;
}

/** Returns its argument, unless that or one of its elements is a text in the form of a column's values. */
function refusing(name: string, form: RegExp): AqlFunction {
  const hasForm = (value: Value): boolean => typeof value === 'string' && form.test(value);
  return define2(`${name}(value, message) → any`, '', (value, message, context) => {
    if (isArray(value)) context.work(value.length);
    if (isArray(value) ? !value.some(hasForm) : !hasForm(value)) return value;
    throw themisError('AQL_AMBIGUOUS_TYPE', { message: message as string });
  });
}

/** The functions that the binder substitutes or inserts. Queries cannot name them. */
export const typedFunctions: ReadonlyMap<string, AqlFunction> = new Map(
  [
    operator('add', add),
    operator('subtract', decimals.subtract),
    operator('multiply', decimals.multiply),
    operator('divide', (a, b, digits) =>
      signOf(b) === 0 ? undefined : divideToDigits(a, b, digits),
    ),
    operator('modulo', (a, b) => (signOf(b) === 0 ? undefined : decimals.modulo(a, b))),
    unary('abs', (value) => (signOf(value) < 0 ? decimals.negate(value) : value)),
    rounding('round', 'half'),
    rounding('floor', 'floor'),
    rounding('ceil', 'ceil'),
    ...[...decimalAggregates.values()].map(ofArray),
    defineSteps('decimal_sorted(values) → array', '', function* ([values], context) {
      if (!isArray(values)) return arrayExpected(context, 'SORTED');
      const keyed = yield* mapped(values, (value) => [decimalSortKey(value), value], context);
      const sorted = yield* sortInSteps(keyed, compareValues, context);
      return sorted.map((pair) => (pair as readonly Value[])[1]!);
    }),
    conversion('decimal_key', decimalSortKey),
    conversion('decimal_number', comparableNumber),
    conversion('decimal_condition', (value) =>
      typeof value === 'string' && /^-?[0.]+$/.test(value) ? 0 : value,
    ),
    refusing('not_decimal', /^-?\d+(?:\.\d+)?$/),
    refusing('not_timestamp', /^\d{4}-\d\d-\d\dT[\d:.]+Z$/),
    conversion('uuid', (value) => (typeof value === 'string' && tryUuid(value)) || value),
    conversion('bytes', (value) => (typeof value === 'string' && tryStoredBytes(value)) || value),
  ].map((entry) => [entry.name, entry]),
);

export const decimalFunctions: readonly AqlFunction[] = [
  define1(
    'TO_DECIMAL(value) → any',
    'Marks a number or a string of digits as a decimal, so that arithmetic, comparisons, sorting and aggregates on it are exact. Null stays null.',
    (value, context) =>
      value === null || isNumber(value) || tryDecimal(value) !== undefined
        ? value
        : wrongType(context, 'TO_DECIMAL', 'expected a number or a string such as "19.99".'),
  ),
  define(
    'DECIMAL_ROUND(value, places?) → any',
    'Rounds a decimal to a number of places after the point, by default 0. Halves are rounded away from zero. Null stays null.',
    ([value, places = 0], context) => {
      if (value === null) return null;
      const decimal = tryDecimal(value!);
      if (decimal === undefined) return wrongType(context, 'DECIMAL_ROUND');
      if (!Number.isInteger(places) || Math.abs(places as number) > decimalDigitsMax) {
        const what = `places must be an integer from -${decimalDigitsMax} to ${decimalDigitsMax}.`;
        return warned(context, 'DECIMAL_ROUND', 'AQL_NUMBER_OUT_OF_RANGE', what);
      }
      const result = round(decimal, places as number);
      if (typeof value === 'string') return decimalText(result);
      return resultOf(result, false, context);
    },
  ),
];
