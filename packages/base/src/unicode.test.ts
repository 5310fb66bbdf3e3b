import { expect, onTestFinished, test, vi } from 'vitest';
import { isNormalizable, marksInRowMax, normalizeText, tryCollator } from './unicode.ts';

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
