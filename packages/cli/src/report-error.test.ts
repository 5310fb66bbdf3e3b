import { expect, test } from 'vitest';
import { parse } from '@themisdb/aql';
import { describeError } from './report-error.ts';

/** Returns the excerpt and caret lines for the syntax error in `text`. */
function placeIn(text: string): string[] {
  try {
    parse(text);
  } catch (error) {
    return describeError(error, text).split('\n').slice(1);
  }
  throw new Error('the text is right');
}

test('the caret points at the error, whatever precedes it', () => {
  expect(placeIn('FOR d IN films\n  FILTR d.a')).toEqual(['    FILTR d.a', '    ^']);
  expect(placeIn('\tRETURN "日本語" 7')).toEqual(['   RETURN "日本語" 7', '                   ^']);
});

test('a long line is shortened to the part around the error', () => {
  const long = (text: string): string => text.repeat(200);
  const [shown, mark] = placeIn(`RETURN ["${long('a')}", %, "${long('b')}"]`);
  expect(shown).toMatch(/^ {2}… a+", %, "b+ …$/);
  expect(shown![mark!.indexOf('^')]).toBe('%');
  expect(shown!.length).toBeLessThan(110);
});
