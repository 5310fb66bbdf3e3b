import { expect, test } from 'vitest';
import { decodeNumber, decodeQuoted } from './literal.ts';

const number = (raw: string): unknown => {
  const decoded = decodeNumber(raw, 0, raw.length);
  return decoded.ok ? (decoded.warning ?? decoded.value) : decoded.message;
};
const string = (raw: string): unknown => {
  const decoded = decodeQuoted(raw, 0, raw.length);
  return decoded.ok ? decoded.value : [decoded.offset, decoded.message];
};

test('numbers: decimal, exponent, hexadecimal, binary', () => {
  expect(number('0')).toBe(0);
  expect(number('42')).toBe(42);
  expect(number('.5')).toBe(0.5);
  expect(number('1.25e-2')).toBe(0.0125);
  expect(number('0xFF')).toBe(255);
  expect(number('0b101')).toBe(5);
  expect(number('0b102')).toMatch(/digits 0 and 1/);
  expect(number('0xffffffff')).toBe(2 ** 32 - 1);
  expect(number('0x100000000')).toMatch(/at most 32 bits/);
  expect(number(`0b1${'0'.repeat(32)}`)).toMatch(/at most 32 bits/);
});

test('integers are exact up to 64 bits, and losing digits raises a warning', () => {
  expect(number('9007199254740991')).toBe(2 ** 53 - 1);
  expect(number('9007199254740993')).toBe(9007199254740993n);
  expect(number('18446744073709551615')).toBe(2n ** 64n - 1n);
  expect(number('18446744073709551616')).toBe(2 ** 64);
  expect(number('18446744073709551617')).toMatch(
    /18446744073709551617 is beyond 64 bits: it became 18446744073709552000/,
  );
});

test('a fraction or an exponent means a double; what overflows is null, with a warning', () => {
  expect(number('1e22')).toBe(1e22);
  expect(number('1e17')).toBe(100000000000000000n);
  expect(number('9007199254740993.0')).toBe(2n ** 53n);
  expect(number('1e400')).toMatch(/larger/);
  expect(number('1e-400')).toBe(0);
  expect(number('9'.repeat(400))).toMatch(/larger/);
  expect(number('1' + '0'.repeat(5000))).toMatch(/larger/);
});

test('strings: escapes, and a backslash before any other character is dropped', () => {
  expect(string(`"a\\"b'c"`)).toBe(`a"b'c`);
  expect(string(`'a\\'b'`)).toBe("a'b");
  expect(string('"\\b\\f\\n\\r\\t\\/\\\\\\d"')).toBe('\b\f\n\r\t/\\d');
  expect(string('"\\u00e4\\ud83d\\ude00"')).toBe('ä😀');
  expect(string('"😀\n"')).toBe('😀\n');
  expect(string('""')).toBe('');
});

test('strings: bad escapes and lone surrogates are refused', () => {
  expect(string('"ab\\u12"')).toEqual([3, expect.stringContaining('four hexadecimal digits')]);
  expect(string('"\\u12')).toEqual([1, expect.stringContaining('four hexadecimal digits')]);
  expect(string('"x\\ud83d"')).toEqual([0, expect.stringContaining('surrogate')]);
  expect(string('"xy\ud83d"')).toEqual([3, expect.stringContaining('surrogate')]);
});
