import type { Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { unitsOfToken, type Analyzer, type Token } from './analyzer.ts';
import { CharacterClass, classAt } from './characters.ts';
import type { LeafMatcher, PatternLeaf } from './leaf.ts';
import { sameWord, startingWith, withinEdits, type TermTest } from './term-test.ts';
import { isStopWord } from './stem.ts';

/** The number of typos allowed in a word. With `true`, the number depends on the length of the word. */
export type Fuzziness = boolean | 0 | 1 | 2;

export function isFuzziness(value: Value): value is Fuzziness {
  return typeof value === 'boolean' || value === 0 || value === 1 || value === 2;
}

/** Matches one item of search box syntax: a word or a quoted phrase, optionally preceded by a minus. */
const items = /(-?)(?:["“”„]([^"“”]*)["“”]?(\*?)|(\S+))/g;
/**
 * Punctuation that separates words even without a space. Other punctuation, such as a hyphen, joins
 * words into a compound.
 */
const separators = /[,;!?，；！？、。：]/;
/** Chinese and Japanese words of one character that usually stand between other words. */
const particles = /^[的了和与與或及在是のはをがにとでへや]$/;

/** A token of the search text, with the test that finds it. */
interface TypedToken extends Token {
  readonly test: TermTest;
  /** For a fuzzy test, the equivalent test that allows no typos. */
  readonly exact?: TermTest;
  /** A key that identifies the test, used to remove duplicates. */
  readonly name: string;
}

/** Alternative phrases, each given as a list of tokens. At least one of the phrases must occur. */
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
  // The work limit applies to the whole text, because many short words can cost as much as one long word.
  const budget = budgetFor(text);
  const leaves = new Map<string, PatternLeaf>();
  const parsed = [...text.matchAll(items)];
  mustHavePositiveTerm(parsed);
  const ignored = stopWordItems(parsed, analyzer);
  for (const [item, [, minus, phrase, star, word]] of parsed.entries()) {
    if (ignored.has(item)) continue;
    const typed = phrase ?? word!;
    const isPrefix = star === '*' || word?.endsWith('*') === true;
    const isLiteral = minus === '-' || phrase !== undefined;
    const tokens = typedTokens(typed, analyzer, isPrefix, !isLiteral && fuzzy, budget);
    const add = (
      wanted: Alternatives,
      role: Pick<PatternLeaf, 'isExcluded' | 'isOptional'>,
    ): void => {
      let key = `${role.isExcluded} ${role.isOptional}`;
      for (const each of wanted) {
        key += '|';
        for (const { name, position } of each) key += name + (position - each[0]!.position);
      }
      if (!leaves.has(key)) leaves.set(key, Object.assign(matcherOf(wanted), role, { item }));
    };
    for (const compound of phrase === undefined ? compoundsOf(tokens, typed) : [tokens]) {
      if (compound.length === 0) continue;
      for (const wanted of isLiteral ? [[compound]] : wordsIn(compound, typed))
        add(wanted, minus === '-' ? { isExcluded: true } : {});
    }
    // An exact match scores a second time, so that it ranks above the fuzzy matches.
    for (const token of tokens)
      if (token.exact !== undefined) add([[{ ...token, test: token.exact }]], { isOptional: true });
  }
  return [...leaves.values()];
}

/**
 * Returns the positions of the unquoted stop words, unless the search has no other words. The built-in analyzers index
 * them for the sake of phrases, but a question should not require "how" and "do".
 */
function stopWordItems(
  parsed: readonly RegExpMatchArray[],
  { definition }: Analyzer,
): ReadonlySet<number> {
  const found = new Set<number>();
  if (typeof definition !== 'string' || !definition.startsWith('text_')) return found;
  let hasOthers = false;
  for (const [i, [item, minus]] of parsed.entries()) {
    const [, word] = /^[¿¡(]?(\p{L}+)(?:['’]s)?[,;:.!?)]*$/u.exec(item) ?? [];
    if (word !== undefined && isStopWord(word, definition.slice('text_'.length))) found.add(i);
    else hasOthers ||= minus !== '-' && /[\p{L}\p{N}]/u.test(item);
  }
  return hasOthers ? found : new Set();
}

/**
 * Rejects a search that only excludes words. Exclusions only narrow a search, so it would silently find
 * nothing.
 */
function mustHavePositiveTerm(parsed: readonly RegExpMatchArray[]): void {
  if (parsed.every(([, minus]) => minus !== '-')) return;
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
  budget?: AnalysisBudget,
): readonly TypedToken[] {
  // Analyzers that keep punctuation must not see the star.
  const word = isPrefix ? text.replace(/(?<!\*)\*+$/, '') : text;
  const tokens = word === '' ? [] : searchTokens(word, analyzer, false, budget);
  const last = isPrefix && word !== '' ? searchTokens(word, analyzer, true).at(-1) : undefined;
  const lastKept = tokens.at(-1);
  if (last !== undefined && last.start !== lastKept?.start)
    tokens.push({ ...last, position: (lastKept?.position ?? -1) + 1 });
  return tokens.map((token, i) => {
    const { term, form = term, alias, position, start, end } = token;
    const isOpenEnded = isPrefix && i === tokens.length - 1;
    const exact = isOpenEnded ? { ...sameWord(token), forms: startingWith(form) } : sameWord(token);
    const max = editsFor(form, fuzzy);
    const isPlain = alias === undefined && !isOpenEnded && max === 0;
    const name = isPlain
      ? `<${term.length}>${term}`
      : JSON.stringify([term, alias, (isOpenEnded || max > 0) && [form, isOpenEnded, max]]);
    if (max === 0) return { term, position, start, end, name, test: exact };
    const forms = withinEdits({ target: form, prefix: '', max, transpositions: true, isOpenEnded });
    return { term, position, start, end, name, test: { ...exact, forms }, exact };
  });
}

function editsFor(word: string, fuzzy: Fuzziness): number {
  if (fuzzy === false) return 0;
  const { length } = Array.from(word);
  // Allow fewer edits than the word has characters. Otherwise it would match every short word.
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
 * Returns the conditions for a search word that the analyzer has split into several tokens. Usually the
 * tokens must simply occur as one phrase.
 *
 * Scripts without spaces, such as Chinese, need more care. Four or more consecutive characters in the
 * search text may be several words, which need not be adjacent in the document. Splitting them with
 * `Intl.Segmenter` is not an option, because its dictionary differs between Node.js versions. Instead,
 * each character must occur in the document next to the character that precedes or follows it in the
 * search text. This works wherever the word boundaries are.
 */
function wordsIn(compound: readonly TypedToken[], text: string): readonly Alternatives[] {
  if (compound.length === 1) return [[compound]];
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

/** The work limit for analyzing a search text, in the units of `Meter`. This analysis cannot yield. */
const analysisUnitsMax = 4_000_000;

/** The work that is left for the analysis of one search text. */
interface AnalysisBudget {
  readonly textLength: number;
  units: number;
}

function budgetFor(text: string): AnalysisBudget {
  checkLength(text);
  return { textLength: text.length, units: analysisUnitsMax };
}

/** Returns the tokens of a search text, or of a part of it. @throws LIMIT_EXCEEDED if there are too many. */
export function searchTokens(
  text: string,
  analyzer: Analyzer,
  keepsStopwords = false,
  budget: AnalysisBudget = budgetFor(text),
): Token[] {
  const tokens: Token[] = [];
  for (const token of analyzer.tokens(text, keepsStopwords)) {
    if (typeof token !== 'number') tokens.push(token);
    if ((budget.units -= unitsOfToken(token)) >= 0) continue;
    throw themisError('LIMIT_EXCEEDED', {
      message: `The analyzer makes too many tokens of a search text of ${budget.textLength} characters: shorten the text.`,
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
