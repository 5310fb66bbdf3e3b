import { characterRuns } from './unicode-table.ts';

/**
 * The classes of characters for word segmentation, after the Word_Break property of Unicode Standard Annex #29. They
 * come from a table of one Unicode version, because `\p{L}` and `Intl.Segmenter` change with the version of Node.js, and
 * all replicas must find the same words.
 */
export const CharacterClass = {
  other: 0,
  unassigned: 1,
  /** Letters of scripts that are written without spaces: Han, Hiragana, Thai, Lao, Khmer and Myanmar. */
  unspaced: 2,
  letter: 3,
  digit: 4,
  katakana: 5,
  hangul: 6,
  /** Connector punctuation, such as "_". */
  connector: 7,
  /** Combining marks and invisible format characters, which belong to the preceding character. */
  extend: 8,
  midLetter: 9,
  midDigit: 10,
  midBoth: 11,
} as const;

const classes = new Uint8Array(0x11_0000);
let filled = 0;
for (const [run] of characterRuns.replaceAll('\n', '').matchAll(/[A-Z][^A-Z]+/g)) {
  const end = filled + parseInt(run.slice(1), 36);
  classes.fill(run.charCodeAt(0) - 65, filled, end);
  filled = end;
}

/** The class of the character at an offset, or `other` at the end of the text. */
export function classAt(text: string, at: number): number {
  return at < text.length ? classes[text.codePointAt(at)!]! : CharacterClass.other;
}

/**
 * Returns the offset after the character at `at` and any combining marks that follow it. A very long
 * sequence of marks is cut off near the offset `limit`.
 */
export function characterEnd(text: string, at: number, limit: number): number {
  let end = at;
  do end += text.codePointAt(end)! > 0xffff ? 2 : 1;
  while (end < limit && classAt(text, end) === CharacterClass.extend);
  return end;
}
