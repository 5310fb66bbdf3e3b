import { randomSourceOf } from '../runtime/contract.ts';
import { toNumber, toNumeric } from '../runtime/convert.ts';
import { add, power, subtract } from '../runtime/exact.ts';
import type { AqlFunction } from './contract.ts';
import { alias, define, define1, define2, finite, nondeterministic } from './define.ts';

/** Defines a function of one number. A non-finite result becomes null without a warning. */
function math(name: string, summary: string, calculate: (value: number) => number): AqlFunction {
  return define1(`${name}(value) → number`, summary, (value) => finite(calculate(toNumber(value))));
}

/** Like `math`, for rounding functions, which return integers unchanged. */
function rounding(
  name: string,
  summary: string,
  calculate: (value: number) => number,
): AqlFunction {
  return define1(`${name}(value) → number`, summary, (value) => {
    const number = toNumeric(value);
    return typeof number === 'bigint' ? number : finite(calculate(number));
  });
}

const rand = nondeterministic(
  define('RAND() → number', 'A random number from 0 up to, but not including, 1.', (_, context) =>
    randomSourceOf(context).random(),
  ),
);

export const numericFunctions: readonly AqlFunction[] = [
  define1('ABS(value) → number', 'The absolute value.', (value) => {
    const number = toNumeric(value);
    return number < 0 ? subtract(0, number) : add(0, number);
  }),
  rounding('CEIL', 'Rounds up to an integer.', Math.ceil),
  rounding('FLOOR', 'Rounds down to an integer.', Math.floor),
  rounding('ROUND', 'Rounds to the nearest integer. Halves are rounded up.', (value) =>
    Math.floor(value + 0.5),
  ),
  math('SQRT', 'The square root.', Math.sqrt),
  define2('POW(base, exponent) → number', 'The power.', (base, exponent) =>
    finite(power(toNumeric(base), toNumeric(exponent))),
  ),
  math('EXP', 'e to the power of the value.', Math.exp),
  math('EXP2', '2 to the power of the value.', (value) => 2 ** value),
  math('LOG', 'The natural logarithm.', Math.log),
  math('LOG2', 'The logarithm to base 2.', Math.log2),
  math('LOG10', 'The logarithm to base 10.', Math.log10),
  math('SIN', 'The sine of an angle in radians.', Math.sin),
  math('COS', 'The cosine of an angle in radians.', Math.cos),
  math('TAN', 'The tangent of an angle in radians.', Math.tan),
  math('ASIN', 'The arcsine, in radians.', Math.asin),
  math('ACOS', 'The arccosine, in radians.', Math.acos),
  math('ATAN', 'The arctangent, in radians.', Math.atan),
  define2('ATAN2(y, x) → number', 'The angle of the point (x, y), in radians.', (y, x) =>
    finite(Math.atan2(toNumber(y), toNumber(x))),
  ),
  math('DEGREES', 'Converts radians to degrees.', (value) => value * (180 / Math.PI)),
  math('RADIANS', 'Converts degrees to radians.', (value) => value * (Math.PI / 180)),
  define('PI() → number', 'The number π.', () => Math.PI),
  rand,
  alias('RANDOM', rand),
];
