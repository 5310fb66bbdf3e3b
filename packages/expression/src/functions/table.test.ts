import { fromDouble, fromInteger, isThemisError, Prng, type Value } from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { randomValue } from '../testing/random-value.ts';
import { testContext } from '../testing/evaluate.ts';
import { functionFamilies, functionTable } from './table.ts';
import { functionReference } from './reference.ts';
import { unimplementedFunctions } from './names.ts';

test('names are upper case and given once', () => {
  const names = [...functionFamilies.values()].flat().map((entry) => entry.name);
  expect(new Set(names).size).toBe(names.length);
  for (const name of names) expect(name).toMatch(/^[A-Z][A-Z0-9_]*$/);
});

test('no function is both implemented and listed as unimplemented', () => {
  expect([...unimplementedFunctions].filter((name) => functionTable.has(name))).toEqual([]);
});

test('every entry has a signature and a summary', () => {
  for (const entry of functionTable.values()) {
    expect(entry.signature, entry.name).toMatch(/^[A-Z0-9_]+\(.*\) → [a-z]+$/);
    expect(entry.summary, entry.name).toMatch(/\.$/);
    expect(entry.argumentsMax).toBeGreaterThanOrEqual(entry.argumentsMin);
  }
});

test('docs/reference/functions.md is made from the table', () => {
  const path = new URL('../../../../docs/reference/functions.md', import.meta.url);
  const page = functionReference();
  if (process.env['UPDATE_DOCS'] === '1') writeFileSync(path, page);
  expect(readFileSync(path, 'utf8')).toBe(page);
});

const seed = 4;

// For any arguments, a function returns a valid value or throws a typed error.
test.each([...functionTable.values()].map((entry) => entry.name))(
  `%s copes with any arguments, seed ${String(seed)}`,
  (name) => {
    const entry = functionTable.get(name)!;
    const prng = new Prng(seed);
    const argumentsMax = Math.min(entry.argumentsMax, entry.argumentsMin + 3);
    for (let round = 0; round < 60; round++) {
      const count = prng.between(entry.argumentsMin, argumentsMax);
      const values = Array.from({ length: count }, () => randomValue(prng, 2));
      const before = stringifyJson(values);
      try {
        checkValue(entry.call(values, testContext()), `${name}(${before})`);
      } catch (error) {
        if (!isThemisError(error)) throw new Error(`${name}(${before})`, { cause: error });
      }
      expect(stringifyJson(values), 'arguments are not changed').toBe(before);
    }
  },
);

function checkValue(value: Value | undefined, what: string): void {
  if (typeof value === 'object' && value !== null) {
    for (const item of Object.values(value)) checkValue(item as Value, what);
  } else if (!isSound(value)) {
    expect.fail(`${what} gave ${String(value)}`);
  }
}

const loneSurrogate = /[\ud800-\udbff](?![\udc00-\udfff])|(?<![\ud800-\udbff])[\udc00-\udfff]/;

function isSound(value: Value | undefined): boolean {
  switch (typeof value) {
    case 'number':
      return Number.isFinite(value) && !Object.is(value, -0) && fromDouble(value) === value;
    case 'bigint':
      return fromInteger(value) === value;
    case 'string':
      return !loneSurrogate.test(value);
    default:
      return value === null || typeof value === 'boolean';
  }
}
