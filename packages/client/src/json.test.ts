import { expect, test } from 'vitest';
import { parseJson, stringifyJson } from './json.ts';

test('large integers are bigint, everything else is as JSON.parse says', () => {
  const text = '{"id":1234567890123456789,"n":5,"f":0.1234567890123456,"s":"1234567890123456789"}';
  expect(parseJson(text, 'bigint')).toEqual({
    id: 1234567890123456789n,
    n: 5,
    f: 0.1234567890123456,
    s: '1234567890123456789',
  });
  expect(parseJson('9007199254740992', 'bigint')).toBe(9007199254740992n);
  expect(parseJson('[-9007199254740991]', 'bigint')).toEqual([-9007199254740991]);
  expect(parseJson(text, 'number')).toEqual(JSON.parse(text));
});

test('objects are ordinary ones, whatever their names', () => {
  const made = parseJson('{"__proto__":{"a":1234567890123456789}}', 'bigint') as object;
  expect(Object.getPrototypeOf(made)).toBe(Object.prototype);
  expect(Object.keys(made)).toEqual(['__proto__']);
});

test('all digits of large integers are sent, whether bigint or number', () => {
  expect(stringifyJson({ id: 1234567890123456789n, size: 2 ** 60, none: undefined })).toBe(
    '{"id":1234567890123456789,"size":1152921504606846976}',
  );
  expect(stringifyJson({ size: 2 ** 60 })).toBe('{"size":1152921504606846976}');
  const date = new Date(0);
  const ordinary = [date, undefined, NaN, 'x', { f: () => 1, date }];
  expect(stringifyJson([...ordinary, 1n])).toBe(JSON.stringify([...ordinary, 1]));
});

test('a circular object is an error, as with JSON.stringify', () => {
  const loop: Record<string, unknown> = {};
  loop['self'] = loop;
  expect(() => stringifyJson(loop)).toThrow(/circular/i);
});

test('indented text looks as that of JSON.stringify', () => {
  const value = { a: [1, { b: [] }], c: {}, d: 'x' };
  const text = stringifyJson({ ...value, id: 1234567890123456789n }, '  ');
  expect(text).toBe(
    JSON.stringify({ ...value, id: 0 }, undefined, 2).replace(/0(?=\n}$)/, '1234567890123456789'),
  );
});

test('a large integer is found at every offset, also behind other digits', () => {
  for (const large of [9007199254740993n, -9007199254740993n]) {
    expect(parseJson(String(large))).toBe(large);
    for (let length = 0; length < 40; length++) {
      const digits = '7'.repeat(length);
      expect(parseJson(`["${digits}",1,${large}]`)).toEqual([digits, 1, large]);
    }
  }
});
