import { expect, test } from 'vitest';
import { fromDouble, fromInteger } from './integer.ts';

const safe = Number.MAX_SAFE_INTEGER;

test('safe integers, fractions and what is beyond 64 bits stay numbers', () => {
  for (const value of [0, -0, 0.5, -1.5, safe, -safe, 2 ** 64, -(2 ** 64), 1e300, -Infinity, NaN])
    expect(fromDouble(value)).toBe(value);
});

test('integers in between are bigints, however they were created', () => {
  for (const value of [2 ** 53, 2 ** 60, -(2 ** 63), 2 ** 64 - 2048, 1e17]) {
    expect(fromDouble(value)).toBe(BigInt(value));
    expect(fromInteger(BigInt(value))).toBe(BigInt(value));
  }
  expect(fromInteger(2n ** 53n + 1n)).toBe(9007199254740993n);
  expect(fromInteger(BigInt(-safe))).toBe(-safe);
});

test('integers beyond 64 bits become the nearest double', () => {
  expect(fromInteger(2n ** 64n + 1n)).toBe(2 ** 64);
  expect(fromInteger(2n ** 2000n)).toBe(Infinity);
  // This value is just outside the 64-bit range, but rounds to a double that is inside it.
  expect(fromInteger(-(2n ** 63n) - 1n)).toBe(-(2n ** 63n));
});
