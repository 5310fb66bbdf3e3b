import { CharacterClass, characterEnd, classAt } from './characters.ts';

const { unspaced, letter, digit, connector, midLetter, midDigit, midBoth } = CharacterClass;
const wordUnitsMax = 255;

/** The range of a word in a text, in UTF-16 units. */
export interface WordRange {
  readonly start: number;
  readonly end: number;
}

/**
 * Splits a text into words, following Unicode Standard Annex #29. A word consists of letters, digits,
 * marks and connectors such as "_". It may contain an apostrophe or a full stop between letters, and a
 * full stop or a comma between digits. Katakana and Hangul do not join other scripts, and in scripts
 * without spaces each character is a word. Words longer than 255 characters are split.
 */
export function* wordsOf(text: string): Generator<WordRange, void> {
  for (let word = nextWord(text, 0); word !== undefined; word = nextWord(text, word.end))
    yield word;
}

const isAsciiWord = Uint8Array.from(
  { length: 128 },
  (_, unit) => +/\w/.test(String.fromCharCode(unit)),
);

/** Finds the first word at or after an offset. */
export function nextWord(text: string, from: number): WordRange | undefined {
  const { length } = text;
  // Plain ASCII words need no regular expression.
  let start = from;
  for (
    let unit;
    start < length && (unit = text.charCodeAt(start)) < 128 && isAsciiWord[unit] === 0;
  )
    start++;
  if (start >= length) return undefined;
  for (let end = start; end < start + wordUnitsMax; end++) {
    const unit = end < length ? text.charCodeAt(end) : 32;
    if (unit >= 128) break;
    if (isAsciiWord[unit] === 1) continue;
    if (unit !== 32 && classAt(text, end) >= midLetter && text.charCodeAt(end + 1) !== 32) break;
    return { start, end };
  }
  return nextUnicodeWord(text, start);
}

function nextUnicodeWord(text: string, from: number): WordRange | undefined {
  let start = from;
  while (start < text.length && !startsWord(classAt(text, start))) start++;
  if (start >= text.length) return undefined;
  const limit = start + wordUnitsMax;
  let last = classAt(text, start);
  let end = characterEnd(text, start, limit);
  while (end < limit) {
    const next = classAt(text, end);
    if (joins(last, next)) last = next;
    else if (!isInfix(last, next) || classAt(text, characterEnd(text, end, limit)) !== last) break;
    else if (characterEnd(text, end, limit) >= limit) break;
    end = characterEnd(text, end, limit);
  }
  return { start, end };
}

function startsWord(kind: number): boolean {
  return kind >= unspaced && kind <= connector;
}

/**
 * Whether two adjacent characters belong to one word, by rules WB5, WB8 to WB10 and WB13 to WB13b of
 * Annex #29.
 */
function joins(last: number, next: number): boolean {
  if (last === unspaced || next === unspaced || !startsWord(next)) return false;
  if (last === next || last === connector || next === connector) return true;
  return last <= digit && next <= digit;
}

/** Whether punctuation joins two characters of the class `around`: rules WB6, WB7, WB11 and WB12. */
function isInfix(around: number, kind: number): boolean {
  if (around === letter) return kind === midLetter || kind === midBoth;
  return around === digit && (kind === midDigit || kind === midBoth);
}

/**
 * Yields the words of a text, and also each character between them that matches `others`, a regular
 * expression with the `g` flag.
 */
export function* segmentsOf(text: string, others: RegExp): Generator<WordRange, void> {
  function* between(from: number, to: number): Generator<WordRange, void> {
    for (const { 0: found, index } of text.slice(from, to).matchAll(others))
      yield { start: from + index, end: from + index + found.length };
  }
  let at = 0;
  for (const word of wordsOf(text)) {
    yield* between(at, word.start);
    yield word;
    at = word.end;
  }
  yield* between(at, text.length);
}
