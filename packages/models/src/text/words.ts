const letter = String.raw`[[\p{L}\p{M}]--[\p{sc=Han}\p{sc=Hiragana}]]`;
const anyWord = new RegExp(
  String.raw`[\p{sc=Han}\p{sc=Hiragana}]\p{M}*|[${letter}\p{N}\p{Pc}\u200d]{1,255}`,
  'gv',
);
const joinedLetters = new RegExp(String.raw`^${letter}['\u2018\u2019.\u00b7]${letter}`, 'v');
const joinedDigits = /^\p{N}['\u2018\u2019.,;]\p{N}/u;

/** The range of a word in a text, in UTF-16 units. */
export interface WordRange {
  readonly start: number;
  readonly end: number;
}

/**
 * The words of a text, after Unicode Standard Annex #29: letters, digits, marks and connectors such as
 * "_" make a word; an apostrophe or a full stop joins letters, a full stop or a comma joins digits.
 * Each Chinese character and each Hiragana is a word of its own. A word ends after 255 characters, and
 * what is left of it is the next one.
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
  for (let end = start; end < start + 255; end++) {
    const unit = end < length ? text.charCodeAt(end) : 32;
    if (unit >= 128) break;
    if (isAsciiWord[unit] === 1) continue;
    if (unit !== 32 && isJoined(text, end)) break;
    return { start, end };
  }
  return nextUnicodeWord(text, start);
}

function nextUnicodeWord(text: string, from: number): WordRange | undefined {
  anyWord.lastIndex = from;
  const match = anyWord.exec(text);
  if (match === null) return undefined;
  const start = match.index;
  let end = anyWord.lastIndex;
  while (end - start < 255 && isJoined(text, end)) {
    anyWord.lastIndex = end + 1;
    anyWord.exec(text);
    end = anyWord.lastIndex;
  }
  return { start, end };
}

/** The words of a text, and between them each character that the global expression `others` matches. */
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

/** Whether the character at `at` belongs to the word around it. */
function isJoined(text: string, at: number): boolean {
  // Fast path: one of the two characters is nearly always a space.
  if (at + 1 >= text.length || text.charCodeAt(at) === 32 || text.charCodeAt(at + 1) === 32)
    return false;
  const around = text.slice(at - 1, at + 2);
  return joinedLetters.test(around) || joinedDigits.test(around);
}
