import { bigIntPower, fromDouble, fromInteger, type Numeric } from '@themisdb/base';

// Arithmetic that is exact on integers while the result fits in 64 bits, and uses doubles otherwise. The caller handles
// non-finite results. Results are never −0.

const unsafe = 2 ** 53;

export function add(a: Numeric, b: Numeric): Numeric {
  if (typeof a === 'number' && typeof b === 'number') {
    const sum = a + b;
    // Within the safe range, the floating-point sum of two integers is exact.
    if (sum < unsafe && sum > -unsafe) return sum + 0;
  }
  if (isInteger(a) && isInteger(b)) return fromInteger(BigInt(a) + BigInt(b));
  return fromDouble(Number(a) + Number(b));
}

export function subtract(a: Numeric, b: Numeric): Numeric {
  if (typeof a === 'number' && typeof b === 'number') {
    const difference = a - b;
    if (difference < unsafe && difference > -unsafe) return difference + 0;
  }
  if (isInteger(a) && isInteger(b)) return fromInteger(BigInt(a) - BigInt(b));
  return fromDouble(Number(a) - Number(b));
}

export function multiply(a: Numeric, b: Numeric): Numeric {
  if (typeof a === 'number' && typeof b === 'number') {
    const product = a * b;
    if (product < unsafe && product > -unsafe) return product + 0;
  }
  if (isInteger(a) && isInteger(b)) return fromInteger(BigInt(a) * BigInt(b));
  return fromDouble(Number(a) * Number(b));
}

/** Returns an integer if the division has no remainder. `b` must not be 0. */
export function divide(a: Numeric, b: Numeric): Numeric {
  if (typeof a === 'bigint' && isInteger(b)) {
    const divisor = BigInt(b);
    if (a % divisor === 0n) return fromInteger(a / divisor);
  }
  return fromDouble(Number(a) / Number(b) + 0);
}

/** The remainder has the sign of `a`. `b` must not be 0. */
export function remainder(a: Numeric, b: Numeric): Numeric {
  const isLarge = typeof a === 'bigint' || typeof b === 'bigint';
  if (isLarge && isInteger(a) && isInteger(b)) return fromInteger(BigInt(a) % BigInt(b));
  return fromDouble((Number(a) % Number(b)) + 0);
}

export function power(base: Numeric, exponent: Numeric): Numeric {
  const near = Number(base) ** Number(exponent);
  const isExact = isInteger(base) && isInteger(exponent) && exponent >= 0;
  // Use the floating-point result unless it is an integer between 2^53 and 2^65, which may need all 64
  // bits. Limiting the size of the result also keeps the exact bigint computation cheap.
  if (!isExact || Math.abs(near) < unsafe || !(Math.abs(near) < 2 ** 65)) return fromDouble(near);
  return fromInteger(bigIntPower(BigInt(base), exponent));
}

/** Whether the value is an exact integer. Doubles of 2^64 and above may have been rounded. */
function isInteger(value: Numeric): boolean {
  return typeof value === 'bigint' || Number.isSafeInteger(value);
}
