import type { Value } from '@themisdb/base';
import { parseJson } from '@themisdb/protocol';
import { expect, test } from 'vitest';
import { compileSchema } from './json-schema.ts';
import { tryCompilePattern } from '@themisdb/protocol/pattern';

const valueOf = (given: unknown): Value => parseJson(JSON.stringify(given));
const self = { $ref: '#' };
const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));
const chain = (length: number, link: (next: object) => object): object => ({
  $ref: '#/$defs/0',
  $defs: [...times(length, (i) => link({ $ref: `#/$defs/${i + 1}` })), true],
});
const nested = times(60, () => 0).reduce<object>((inner) => ({ allOf: [inner, true] }), self);

test.each<[string, object, unknown]>([
  ['alternatives that refer to the root', { anyOf: [self, self] }, {}],
  ['conditions that refer to the root', { if: self, else: self }, {}],
  ['references that double without a cycle', chain(60, (next) => ({ allOf: [next, next] })), 1],
  ['a long chain of references', chain(9000, (next) => next), 1],
  ['deep subschemas around a reference', nested, 1],
  ['many large patterns', { allOf: times(500, (i) => ({ pattern: `${i}a{1000}` })) }, ''],
  ['a keyword of Object.prototype', { constructor: 1 }, 1],
])('%s: INVALID_SCHEMA', (_, schema, instance) => {
  expect(() => compileSchema(valueOf(schema))(valueOf(instance), '')).toThrow(
    expect.objectContaining({ code: 'INVALID_SCHEMA' }),
  );
});

test('a long text with a large pattern is refused before the search', () => {
  const validate = compileSchema(valueOf({ pattern: '[ab]{900}c' }));
  expect(() => validate('a'.repeat(1e6), '')).toThrow(
    expect.objectContaining({ code: 'LIMIT_EXCEEDED' }),
  );
  expect(validate(`${'a'.repeat(1000)}c`, '')).toBeUndefined();
});

test('the budget grows with the document, and is new for each one', () => {
  const items = { oneOf: times(20, (kind) => ({ properties: { kind: { const: kind } } })) };
  const validate = compileSchema(valueOf({ items }));
  const list = valueOf(times(2000, (i) => ({ kind: i % 20 })));
  for (let i = 0; i < 3; i++) expect(validate(list, '')).toBeUndefined();
});

test('a pattern is refused if its counted repetitions expand too far', () => {
  expect(tryCompilePattern('a{1000}'.repeat(1400))).toBeUndefined();
  expect(tryCompilePattern(`(${'[)(]'.repeat(2000)}){1000}`)).toBeUndefined();
  expect(tryCompilePattern(String.raw`^(\p{L}{1,60}\.){1,10}\x{1000}[{9999}]$`)).toBeDefined();
});

test('a pattern is refused if it folds the case of too many code points', () => {
  const range = String.raw`[\x{100}-\x{1E900}]`;
  expect(tryCompilePattern(range.repeat(500), true)).toBeUndefined();
  expect(tryCompilePattern(`(?i)${range.repeat(500)}`)).toBeUndefined();
  expect(tryCompilePattern('^[а-яё]+ [à-ÿ]+$', true)).toBeDefined();
});
