import { expect, test } from 'vitest';
import { cellJson, declaredTypes } from './cell-json.ts';

test.each<[string, unknown]>([
  ['true', true],
  ['12', 12],
  ['-0.5', -0.5],
  ['1.5', 1.5],
  ['0.000001', 0.000_001],
  ['0.0000001', '0.0000001'],
  ['a"\\\n\ud800', 'a"\\\n\ud800'],
  ['1e3', '1e3'],
  ['007', '007'],
  ['3.10', '3.10'],
  ['20.0', '20.0'],
  ['0E0', '0E0'],
  ['12E2', '12E2'],
  ['-0', '-0'],
  ['1e-400', '1e-400'],
  ['0.12345678901234567890', '0.12345678901234567890'],
  ['0001234567890123456789', '0001234567890123456789'],
  ['18446744073709551616', '18446744073709551616'],
  ['1e999', '1e999'],
  [' 1', ' 1'],
  ['-', '-'],
  ['NaN', 'NaN'],
  ['Infinity', 'Infinity'],
  ['True', 'True'],
])('%j becomes %j, and converts back to the same text', (text, value) => {
  expect(JSON.parse(cellJson(text, 'any'))).toBe(value);
  expect(String(value)).toBe(text);
});

test('an integer of 64 bits is a number with all its digits', () => {
  for (const text of ['9007199254740993', '-9223372036854775808', '18446744073709551615'])
    expect(cellJson(text, 'any')).toBe(text);
});

test('the declared type decides', () => {
  const types = declaredTypes({
    columns: [
      { name: 'zip', type: 'string' },
      { name: 'size', type: 'float' },
      { name: 'on', type: 'bool' },
      { name: 'tags', type: 'array' },
    ],
    schema: { rule: { properties: { code: { type: ['string', 'null'] }, any: {} } } as never },
  });
  const cell = (name: string, text: string): string => cellJson(text, types.get(name) ?? 'any');
  expect(cell('zip', '10001')).toBe('"10001"');
  expect(cell('code', '7')).toBe('"7"');
  expect(cell('size', '20.0')).toBe('20.0');
  expect(cell('size', '007')).toBe('7');
  expect(cell('size', 'big')).toBe('"big"');
  expect(cell('on', '1')).toBe('true');
  expect(cell('tags', '["a",1]')).toBe('["a",1]');
  expect(cell('any', '7')).toBe('7');
});
