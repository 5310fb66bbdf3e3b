import type { Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { unitsOfToken, type Analyzer, type Token } from './analyzer.ts';
import { CharacterClass, classAt } from './characters.ts';
import type { LeafMatcher, PatternLeaf } from './leaf.ts';
import { sameWord, startingWith, withinEdits, type TermTest } from './term-test.ts';

/** The number of typing errors allowed in a word. True chooses it by the length of the word. */
export type Fuzziness = boolean | 0 | 1 | 2;

export function isFuzziness(value: Value): value is Fuzziness {
  return typeof value === 'boolean' || value === 0 || value === 1 || value === 2;
}

/** Matches one item of search box syntax: a word or a quoted phrase, optionally preceded by a minus. */
const items = /(-?)(?:["“”„]([^"“”]*)["“”]?(\*?)|(\S+))/g;
/** Punctuation that separates words even without a space. Any other, such as a hyphen, makes a compound. */
const separators = /[,;!?，；！？、。：]/;
/** Chinese and Japanese words of one character that usually stand between other words. */
const particles = /^[的了和与與或及在是のはをがにとでへや]$/;

/** A token of the search text, with the test that finds it. */
interface TypedToken extends Token {
  readonly test: TermTest;
  /** For a fuzzy test: the same test without typing errors. */
  readonly exact?: TermTest;
  /** Equal for equal tests. */
  readonly name: string;
}

/** The tokens of one or more phrases, of which one must occur. */
type Alternatives = readonly (readonly TypedToken[])[];

/**
 * Parses search box syntax such as `solar "flat roof" panel* -wind`: quotes mark a phrase, a trailing
 * star a prefix, and a minus an exclusion. A word that the analyzer splits, such as "wi-fi", is a phrase.
 *
 * @throws LIMIT_EXCEEDED if the search is too long, or AQL_INVALID_ARGUMENT if it only excludes words.
 */
export function searchWords(
  text: string,
  analyzer: Analyzer,
  fuzzy: Fuzziness,
): readonly PatternLeaf[] {
  // Many short words may be as much work as a long one.
  searchTokens(text, analyzer);
  const leaves = new Map<string, PatternLeaf>();
  const parsed = [...text.matchAll(items)];
  mustWantWord(parsed);
  for (const [item, [, minus, phrase, star, word]] of parsed.entries()) {
    const typed = phrase ?? word!;
    const isPrefix = star === '*' || word?.endsWith('*') === true;
    const isLiteral = minus === '-' || phrase !== undefined;
    const tokens = typedTokens(typed, analyzer, isPrefix, !isLiteral && fuzzy);
    const add = (
      wanted: Alternatives,
      role: Pick<PatternLeaf, 'isExcluded' | 'isOptional'>,
    ): void => {
      const names = wanted.map((each) =>
        each.map(({ name, position }) => [name, position - each[0]!.position]),
      );
      const key = JSON.stringify([role, names]);
      if (!leaves.has(key)) leaves.set(key, { ...matcherOf(wanted), ...role, item });
    };
    for (const compound of phrase === undefined ? compoundsOf(tokens, typed) : [tokens]) {
      if (compound.length === 0) continue;
      for (const wanted of isLiteral ? [[compound]] : wordsIn(compound, typed))
        add(wanted, minus === '-' ? { isExcluded: true } : {});
    }
    // A word as it was typed scores twice, and so ranks above the similar words.
    for (const { exact, ...token } of tokens)
      if (exact !== undefined) add([[{ ...token, test: exact }]], { isOptional: true });
  }
  return [...leaves.values()];
}

/** An exclusion only narrows a search, so on its own it would silently find nothing. */
function mustWantWord(parsed: readonly RegExpMatchArray[]): void {
  const words = parsed.filter(([item]) => /[^\p{P}\s]/u.test(item));
  if (words.length === 0 || words.some(([, minus]) => minus !== '-')) return;
  throw themisError('AQL_INVALID_ARGUMENT', {
    message: `The search only excludes words (${words[0]![0].slice(0, 80)}). Add a word to search for, or use FILTER NOT FULLTEXT(…) in AQL to list the documents without a word.`,
  });
}

function typedTokens(
  text: string,
  analyzer: Analyzer,
  isPrefix: boolean,
  fuzzy: Fuzziness,
): readonly TypedToken[] {
  // Analyzers that keep punctuation must not see the star.
  const word = isPrefix ? text.replace(/(?<!\*)\*+$/, '') : text;
  const tokens = word === '' ? [] : searchTokens(word, analyzer);
  const last = isPrefix && word !== '' ? searchTokens(word, analyzer, true).at(-1) : undefined;
  const lastKept = tokens.at(-1);
  if (last !== undefined && last.start !== lastKept?.start)
    tokens.push({ ...last, position: (lastKept?.position ?? -1) + 1 });
  return tokens.map((token, i) => {
    const { term, form = term, alias } = token;
    const isOpenEnded = isPrefix && i === tokens.length - 1;
    const exact = { ...sameWord(token), forms: isOpenEnded ? startingWith(form) : undefined };
    const max = editsFor(form, fuzzy);
    const name = JSON.stringify([
      term,
      alias,
      (isOpenEnded || max > 0) && [form, isOpenEnded, max],
    ]);
    if (max === 0) return { ...token, name, test: exact };
    const forms = withinEdits({ target: form, prefix: '', max, transpositions: true, isOpenEnded });
    return { ...token, name, test: { ...exact, forms }, exact };
  });
}

function editsFor(word: string, fuzzy: Fuzziness): number {
  const { length } = Array.from(word);
  // Some character must remain, or the word would match every short word.
  if (fuzzy !== true) return Math.max(0, Math.min(Number(fuzzy), length - 1));
  if (length < 4 || /\d/.test(word)) return 0;
  return length < 8 ? 1 : 2;
}

function compoundsOf(
  tokens: readonly TypedToken[],
  text: string,
): readonly (readonly TypedToken[])[] {
  const compounds: TypedToken[][] = [];
  for (const [i, token] of tokens.entries()) {
    if (i === 0 || separators.test(text.slice(tokens[i - 1]!.end, token.start))) compounds.push([]);
    compounds.at(-1)!.push(token);
  }
  return compounds;
}

/**
 * Returns the conditions for a compound. Usually that is one phrase. But in a script without spaces, a run of four or
 * more characters may be several words that a text has apart. A dictionary could split the run, but that of
 * `Intl.Segmenter` differs between versions of Node.js. Instead, each character must occur next to one of its
 * neighbours in the run (a bigram cover), which holds wherever the boundaries between the words are.
 */
function wordsIn(compound: readonly TypedToken[], text: string): readonly Alternatives[] {
  const { unspaced, katakana, hangul } = CharacterClass;
  const classes = compound.map(({ start }) => classAt(text, start));
  const isRun = classes.some((each) => each === unspaced || each === katakana || each === hangul);
  const isShort = compound.length < 4 && classes.every((each) => each === unspaced);
  const overlaps = compound.some(({ start }, i) => start < (compound[i - 1]?.end ?? 0));
  if (!isRun || isShort || overlaps) return [[compound]];
  const isParticle = (token: Token | undefined): boolean =>
    token === undefined || particles.test(token.term);
  return compound.map((token, i) => {
    const [before, after] = [compound[i - 1], compound[i + 1]];
    const isWord =
      classes[i] !== unspaced || isParticle(token) || (isParticle(before) && isParticle(after));
    if (isWord) return [[token]];
    return [
      ...(before === undefined ? [] : [[before, token]]),
      ...(after === undefined ? [] : [[token, after]]),
    ];
  });
}

function matcherOf(wanted: Alternatives): LeafMatcher {
  const alternatives = wanted.map((tokens): LeafMatcher => {
    if (tokens.length === 1) return { type: 'terms', test: tokens[0]!.test };
    return {
      type: 'phrase',
      parts: tokens.map(({ test, position }) => ({ test, offset: position })),
    };
  });
  return alternatives.length === 1 ? alternatives[0]! : { type: 'either', alternatives };
}

const unitsMax = 65_536;

/** A search text is analyzed without yielding, so the work for it is limited, in the units of `Meter`. */
const analysisUnitsMax = 4_000_000;

/** Returns the tokens of a search text. @throws LIMIT_EXCEEDED if there are too many. */
export function searchTokens(text: string, analyzer: Analyzer, keepsStopwords = false): Token[] {
  checkLength(text);
  const tokens: Token[] = [];
  let units = 0;
  for (const token of analyzer.tokens(text, keepsStopwords)) {
    if (typeof token !== 'number') tokens.push(token);
    if ((units += unitsOfToken(token)) <= analysisUnitsMax) continue;
    throw themisError('LIMIT_EXCEEDED', {
      message: `The analyzer makes too many tokens of a search text of ${text.length} characters: shorten the text.`,
      details: { limit: analysisUnitsMax },
    });
  }
  return tokens;
}

/** @throws LIMIT_EXCEEDED if the search text is too long. */
export function checkLength(text: string): void {
  if (text.length <= unitsMax) return;
  throw themisError('LIMIT_EXCEEDED', {
    message: `A search text has ${text.length} characters; ${unitsMax} are allowed.`,
    details: { limit: unitsMax },
  });
}
