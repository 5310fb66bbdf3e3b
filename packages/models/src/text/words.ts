const letter = String.raw`[[\p{L}\p{M}]--[\p{sc=Han}\p{sc=Hiragana}]]`;
const anyWord = new RegExp(
  String.raw`[\p{sc=Han}\p{sc=Hiragana}]\p{M}*|[${letter}\p{N}\p{Pc}\u200d]{1,255}`,
  'gv',
);
const joinedLetters = new RegExp(String.raw`^${letter}['\u2018\u2019.\u00b7]${letter}`, 'v');
const joinedDigits = /^\p{N}['\u2018\u2019.,;]\p{N}/u;

/** Where a word stands in a text, in UTF-16 units. */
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
  for (let at = 0; ;) {
    anyWord.lastIndex = at;
    const match = anyWord.exec(text);
    if (match === null) return;
    const start = match.index;
    at = anyWord.lastIndex;
    while (at - start < 255 && isJoined(text, at)) {
      anyWord.lastIndex = at + 1;
      anyWord.exec(text);
      at = anyWord.lastIndex;
    }
    yield { start, end: at };
  }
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
  const unit = text.charCodeAt(at);
  // Nearly always a space.
  if (unit === 32 || Number.isNaN(unit)) return false;
  const around = text.slice(at - 1, at + 2);
  return joinedLetters.test(around) || joinedDigits.test(around);
}
