import { expect, onTestFinished, test, vi } from 'vitest';
import {
  bigIntDigitsMax,
  bigIntPower,
  characterPattern,
  isNormalizable,
  marksInRowMax,
  normalizeText,
  parseBigInt,
  tryCollator,
} from './bounded-calls.ts';

test('text within the limit is normalized and ordered exactly', () => {
  const text = `a${'\u0301\u0316'.repeat(marksInRowMax / 2)}`.repeat(3);
  expect([isNormalizable(text), isNormalizable(`${text}\u0301`)]).toEqual([true, false]);
  expect(normalizeText(text, 'NFC')).toBe(text.normalize('NFC'));
  const prefix = `e${'\u0301'.repeat(8)}`.repeat(300);
  expect(tryCollator('de')!(`${prefix}ä`, `${prefix}z`)).toBe(-1);
});

test.each(['\u0301\u0316', '\u0f73', '\uff9e\u0301'])(
  'ICU never receives a long run of %j',
  (marks) => {
    const text = `a${marks.repeat(2000)}`;
    const native = vi.spyOn(String.prototype, 'normalize');
    onTestFinished(() => native.mockRestore());
    normalizeText(text, 'NFKD');
    expect(Math.max(...native.mock.contexts.map((each) => String(each).length))).toBe(
      marksInRowMax + 1,
    );
    expect(() => tryCollator('en')!(text, 'a')).toThrow('too many combining marks');
  },
);

test('large integers are refused before they are computed', () => {
  expect(parseBigInt(`-${'0'.repeat(2 * bigIntDigitsMax)}12`)).toBe(-12n);
  expect(() => parseBigInt('9'.repeat(bigIntDigitsMax + 1))).toThrow('at most 400000 digits');
  expect([bigIntPower(-2n, 3), bigIntPower(-1n, 2n ** 62n), bigIntPower(0n, 0)]).toEqual([
    -8n,
    1n,
    1n,
  ]);
  expect(() => bigIntPower(10n, 1e8)).toThrow('at most 400000 digits');
});

test('the characters of a pattern have no special meaning', () => {
  expect('a]b^-\\c'.replace(characterPattern('one of', '^]-\\'), '')).toBe('abc');
  expect('abäc'.replace(characterPattern('run without', 'ä'), '.')).toBe('.ä.');
});
