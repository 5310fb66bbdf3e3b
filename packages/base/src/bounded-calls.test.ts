import { expect, onTestFinished, test, vi } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import {
  bigIntDigitsMax,
  bigIntPower,
  characterPattern,
  indexOfText,
  isNormalizable,
  marksInRowMax,
  normalizeText,
  parseBigInt,
  searchTextBackwards,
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

test('searches for long patterns agree with the native ones', longTest, () => {
  const text = `${'ab'.repeat(400)}c${'ab'.repeat(900)}c${'a'.repeat(700)}${'ab'.repeat(900)}cab`;
  for (let start = 0; start < text.length; start += 97)
    for (const length of [0, 1, 250, 251, 700, 1900])
      for (const suffix of ['', 'c']) {
        const wanted = text.slice(start, start + length) + suffix;
        for (const from of [0, start, start + 1])
          expect(indexOfText(text, wanted, from)).toBe(text.indexOf(wanted, from));
        expect(searchTextBackwards(text, wanted, { work: () => false }).next().value).toBe(
          text.lastIndexOf(wanted),
        );
      }
});

test('the worst case of a search takes linear work', () => {
  const text = 'a'.repeat(200_000);
  const half = 'a'.repeat(20_000);
  let units = 0;
  expect(indexOfText(text, `${half}b${half}`, 0, { work: (more) => (units += more) < 0 })).toBe(-1);
  expect(units).toBeGreaterThan(text.length / 8);
  expect(units).toBeLessThan(text.length);
});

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
