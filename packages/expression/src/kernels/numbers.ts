import { isArray } from '@themisdb/base';
import { Coded, Constant, nullNumber, Numbers, type Vector } from '@themisdb/columnar';
import { doublesOf, plainNumbers, sharedValueOf, type Doubles, type Kernel } from './kernel.ts';

const safeMax = Number.MAX_SAFE_INTEGER;
const tens = Array.from({ length: 16 }, (_, exponent) => Number(`1e${exponent}`));

/** The largest magnitude of each of SQL's types for which its operations are those of doubles. */
const numberLimits: Readonly<Record<string, number>> = {
  int2: 2 ** 15 - 1,
  int4: 2 ** 31 - 1,
  int8: safeMax,
  float8: safeMax,
};

/** Null gives a result that is not finite, except as a divisor. */
function calculate(
  operator: string,
  { data: a, mask: maskA }: Doubles,
  { data: b, mask: maskB }: Doubles,
  length: number,
): Float64Array {
  const out = new Float64Array(length);
  if (operator === '+') for (let i = 0; i < length; i++) out[i] = a[i & maskA]! + b[i & maskB]!;
  else if (operator === '-')
    for (let i = 0; i < length; i++) out[i] = a[i & maskA]! - b[i & maskB]!;
  else if (operator === '*')
    for (let i = 0; i < length; i++) out[i] = a[i & maskA]! * b[i & maskB]!;
  else
    for (let i = 0; i < length; i++) {
      const x = a[i & maskA]!;
      const y = b[i & maskB]!;
      const rest =
        operator === '/'
          ? 0
          : x > 0 && y > 0 && (x | 0) === x && (y | 0) === y
            ? (x | 0) % (y | 0)
            : x % y;
      out[i] = y === -Infinity ? y : operator === '%' ? rest : (x - rest) / y;
    }
  return out;
}

interface Rules {
  readonly limit: number;
  /** Whether a null operand gives null. Otherwise the closure has to decide. */
  readonly isStrict: boolean;
  /** `unsigned` turns −0 into 0. With `checked`, a zero from operands that are not zero is an underflow. */
  readonly zero: 'unsigned' | 'signed' | 'checked';
}

function tryCalculate(
  operator: string,
  a: Doubles | undefined,
  b: Doubles | undefined,
  length: number,
  { limit, isStrict, zero }: Rules,
): Float64Array | undefined {
  if (a === undefined || b === undefined) return undefined;
  const out = calculate(operator, a, b, length);
  for (let i = 0; i < length; i++) {
    const size = Math.abs(out[i]!);
    if (size <= limit && size > 0) continue;
    const x = a.data[i & a.mask]!;
    const y = b.data[i & b.mask]!;
    if (isStrict && (x === nullNumber || y === nullNumber)) out[i] = nullNumber;
    else if (size !== 0 || (zero === 'checked' && x !== 0 && y !== 0)) return undefined;
    else if (zero === 'unsigned') out[i] = 0;
  }
  return out;
}

/** @param type The type of SQL, or undefined for an operator of AQL. */
export function arithmeticKernel(operator: string, type?: string): Kernel {
  const isInteger = type?.startsWith('int') === true;
  const isSum = operator === '+' || operator === '-';
  const rules: Rules = {
    limit: numberLimits[type ?? 'float8']!,
    isStrict: type !== undefined,
    zero: isSum && !isInteger ? 'signed' : type === 'float8' ? 'checked' : 'unsigned',
  };
  return ([left, right]) => {
    const out = tryCalculate(
      isInteger && operator === '/' ? 'div' : operator,
      doublesOf(left!),
      doublesOf(right!),
      left!.length,
      rules,
    );
    return out && new Numbers(out);
  };
}

const exact: Rules = { limit: safeMax, isStrict: true, zero: 'unsigned' };

/** Returns the units of values of the type `numeric`, if they are small and have one scale. */
export function unitsOf(vector: Vector): (Doubles & { readonly scale: number }) | undefined {
  const sample =
    vector instanceof Coded
      ? vector.dictionary.find((each) => each !== null)
      : vector instanceof Constant
        ? vector.value
        : null;
  const scale =
    vector instanceof Numbers ? vector.scale : isArray(sample) ? (sample[1] as number) : 0;
  const doubles =
    scale < tens.length
      ? doublesOf(vector, new Numbers(plainNumbers.data, 'decimal', scale))
      : undefined;
  return doubles && { data: doubles.data, mask: doubles.mask, scale };
}

function timesTenTo(exponent: number, units: Doubles): Doubles | undefined {
  const data =
    exponent === 0
      ? units.data
      : tryCalculate(
          '*',
          units,
          { data: Float64Array.of(tens[exponent]!), mask: 0 },
          units.data.length,
          exact,
        );
  return data && { data, mask: units.mask };
}

export function decimalKernel(operator: string): Kernel {
  return ([left, right]) => {
    const [a, b] = [unitsOf(left!), unitsOf(right!)];
    if (a === undefined || b === undefined) return undefined;
    const scale = operator === '*' ? a.scale + b.scale : Math.max(a.scale, b.scale);
    const [x, y] = [a, b].map((each) =>
      timesTenTo(operator === '*' ? 0 : scale - each.scale, each),
    );
    const out = tryCalculate(operator, x, y, left!.length, exact);
    return out && new Numbers(out, 'decimal', scale);
  };
}

/** Reads a column of at most 15 digits, which is stored as doubles. */
export function loadDecimalKernel(scale: number): Kernel {
  const factor = tens[scale]!;
  return ([stored]) => {
    const data = doublesOf(stored!)?.data;
    return data && new Numbers(rounded(data, factor), 'decimal', scale);
  };
}

function rounded(data: Float64Array, factor: number): Float64Array {
  const out = new Float64Array(data.length);
  for (let i = 0; i < out.length; i++) out[i] = Math.floor(data[i]! * factor + 0.5);
  return out;
}

/** Converts decimals of at most 15 digits to the nearest doubles, or to their sort keys. */
export function nearestKernel(kind: 'number' | 'decimal key'): Kernel {
  return ([decimals]) => {
    const units = unitsOf(decimals!);
    if (units === undefined || !isWithin(units.data, 1e15 - 1, true)) return undefined;
    return new Numbers(
      calculate(
        '/',
        units,
        { data: Float64Array.of(tens[units.scale]!), mask: 0 },
        decimals!.length,
      ),
      kind,
    );
  };
}

function isWithin(data: Float64Array, limit: number, isInteger: boolean): boolean {
  for (let i = 0; i < data.length; i++) {
    const x = data[i]!;
    if (
      x !== -Infinity &&
      (Math.abs(x) > limit || (isInteger && Math.floor(x) !== x) || Object.is(x, -0))
    )
      return false;
  }
  return true;
}

/** A conversion that keeps the numbers which a type can hold. */
export function keepingKernel(type: string): Kernel {
  return ([numbers]) =>
    plainNumbers.isLike(numbers!) &&
    isWithin((numbers as Numbers).data, numberLimits[type]!, type !== 'float8')
      ? numbers
      : undefined;
}

/** A function of AQL on numbers that are not negative or null. */
export function roundingKernel(round: (value: number) => number): Kernel {
  return ([numbers, more]) => {
    const data = more === undefined ? doublesOf(numbers!)?.data : undefined;
    if (data === undefined) return undefined;
    const out = new Float64Array(data.length);
    for (let i = 0; i < out.length; i++) {
      if (data[i]! < 0 || data[i]! > 1e15 || Object.is(data[i], -0)) return undefined;
      out[i] = round(data[i]!);
    }
    return new Numbers(out);
  };
}

/** A function of `float8`. Its closure decides on results that are not finite or too large. */
export function floatKernel(name: string): Kernel {
  const compute = Math[(name === 'ln' ? 'log' : name) as 'sqrt'];
  return ([numbers]) => {
    const data = doublesOf(numbers!)?.data.slice();
    if (data === undefined) return undefined;
    for (let i = 0; i < data.length; i++)
      if (data[i] !== -Infinity && !(Math.abs((data[i] = compute(data[i]!))) <= safeMax))
        return undefined;
    return new Numbers(data);
  };
}

/** Below this, a quotient is never so near to a point of rounding that the 16 digits of a division would reach it. */
const dividendMax = 4e15;

/**
 * `round`, `trunc`, `floor` or `ceil` of the quotient of two decimals, which itself would have too many digits for a
 * double. A third operand is the number of places.
 */
export function roundedQuotientKernel(name: string): Kernel {
  return ([left, right, given]) => {
    const [a, b, places] = [
      unitsOf(left!),
      unitsOf(right!),
      given === undefined ? 0 : sharedValueOf(given),
    ];
    if (
      a === undefined ||
      b === undefined ||
      typeof places !== 'number' ||
      tens[places] === undefined
    )
      return undefined;
    const shift = places + b.scale - a.scale;
    const [x, y] = [timesTenTo(Math.max(0, shift), a), timesTenTo(Math.max(0, -shift), b)];
    const out = x && y && tryQuotients(x, y, left!.length, name);
    return out && new Numbers(out, 'decimal', places);
  };
}

function tryQuotients(
  a: Doubles,
  b: Doubles,
  length: number,
  name: string,
): Float64Array | undefined {
  const out = new Float64Array(length).fill(nullNumber);
  const [isHalf, outwards] = [name === 'round', name === 'floor' ? -1 : name === 'ceil' ? 1 : 0];
  for (let i = 0; i < length; i++) {
    const x = a.data[i & a.mask]!;
    const y = b.data[i & b.mask]!;
    if (x === -Infinity || y === -Infinity) continue;
    const whole = Math.trunc(x / y);
    if (!(Math.abs(x) < dividendMax && Math.abs(whole) < 1e14)) return undefined;
    const rest = Math.abs(x - whole * y);
    const sign = x < 0 === y < 0 ? 1 : -1;
    out[i] =
      whole + ((isHalf ? 2 * rest >= Math.abs(y) : rest > 0 && sign === outwards) ? sign : 0);
  }
  return out;
}

export function roundedDecimalKernel(name: string): Kernel {
  const kernel = roundedQuotientKernel(name);
  return ([decimals, ...places]) =>
    kernel([decimals!, new Constant(1, decimals!.length), ...places]);
}

/** The negation or the absolute value of integers and decimals. */
export function signKernel(name: string, type: string): Kernel {
  return ([numbers]) => {
    const units = unitsOf(numbers!);
    if (units === undefined || !isWithin(units.data, numberLimits[type] ?? safeMax, true))
      return undefined;
    const [data, negates] = [units.data.slice(), name === '-'];
    for (let i = 0; i < data.length; i++)
      if (data[i] !== -Infinity && (negates || data[i]! < 0)) data[i] = 0 - data[i]!;
    return new Numbers(data, 'decimal', units.scale);
  };
}

/** `greatest` and `least`, whose operands alternate between values and their sort keys. */
export function extremeKernel(name: string): Kernel {
  const sign = name === 'least' ? -1 : 1;
  return (operands) => {
    const like = operands.find(
      (each, k): each is Numbers =>
        k % 2 === 0 && each instanceof Numbers && isOwnOrder(each, operands[k + 1]!),
    );
    if (like === undefined) return undefined;
    const best = new Float64Array(like.length).fill(nullNumber);
    for (let k = 0; k < operands.length; k += 2) {
      const doubles = doublesOf(operands[k]!, like);
      if (doubles === undefined) return undefined;
      for (let i = 0; i < best.length; i++) {
        const value = doubles.data[i & doubles.mask]!;
        if (value !== -Infinity && (best[i] === -Infinity || sign * (value - best[i]!) > 0))
          best[i] = value;
      }
    }
    return like.with(best);
  };
}

function isOwnOrder(values: Numbers, keys: Vector): boolean {
  return keys === values || (keys instanceof Numbers && keys.kind === 'decimal key');
}
