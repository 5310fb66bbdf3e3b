import { expect, test } from 'vitest';
import { bodyText } from './body-text.ts';

test.each([
  [{ a: [1, { b: NaN }] }, 'NUMBER_OUT_OF_RANGE', 'a[1].b'],
  [-Infinity, 'NUMBER_OUT_OF_RANGE', '-Infinity'],
  [{ a: new Int16Array([1]) }, 'INVALID_FIELD', 'Int16Array at "a"'],
  [{ a: new Set([1]) }, 'INVALID_FIELD', 'Set at "a"'],
  [{ a: new Float32Array(1) }, 'INVALID_FIELD', 'Array.from'],
  [{ a: Promise.resolve(1) }, 'INVALID_FIELD', 'await'],
  [{ a: new Date(NaN) }, 'INVALID_FIELD', 'a valid date'],
])('%j is refused instead of being changed', (value, code, part) => {
  expect(() => bodyText(value)).toThrow(
    expect.objectContaining({ code, message: expect.stringContaining(part) as string }) as Error,
  );
});

test('values that JSON can represent are serialized', () => {
  const value = { a: null, b: {}, c: { 0: 'x' }, d: new Date(0), e: 'null', f: undefined };
  expect(bodyText(value)).toBe(JSON.stringify(value));
});

test.each([1, 1n])('a cycle beside %o is rejected with its path', (n) => {
  const parent = { n, children: [] as object[] };
  parent.children.push({ parent });
  expect(() => bodyText(parent)).toThrow('at "children[0].parent" contains itself');
});

test('an object that occurs twice is no cycle, nor is one that toJSON leaves out', () => {
  const row = { self: {}, toJSON: () => ({ a: null }) };
  row.self = row;
  expect(bodyText([row, row])).toBe('[{"a":null},{"a":null}]');
});

test('bytes become hexadecimal digits', () => {
  const value = [Uint8Array.of(0, 255), { b: Buffer.from('x'), n: 1n }, new ArrayBuffer(0)];
  expect(bodyText(value)).toBe('["00ff",{"b":"78","n":1},""]');
});
