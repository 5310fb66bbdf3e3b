import { indexOfText, isArray, isObject, type Value } from '@themisdb/base';
import { textSearchConfigs } from '@themisdb/sql';
import {
  unitsOfToken,
  wholeText,
  type Spelling,
  type Token,
  type Tokenizer,
  type TokenStream,
} from './analyzer.ts';
import { CharacterClass, classAt } from './characters.ts';
import { memoize } from './memoize.ts';
import { MinHash } from './minhash.ts';
import { edgeNgramsOf, ngramsOf } from './ngrams.ts';
import { accentRemoverOf, normaliserOf, type LetterCase } from './normalise.ts';
import { AnalyzerOptions, invalidAnalyzer } from './options.ts';
import { postgresTokenizer } from './postgres-tokenizers.ts';
import { stemmedLanguages, stemmerOf, type Stemmer } from './stem.ts';
import { wordTokenizer } from './word-tokenizer.ts';
import { segmentsOf, wordsOf } from './words.ts';

/** Creates the tokenizer of one analyzer type from its properties. @throws INVALID_ANALYZER */
type Maker = (options: AnalyzerOptions, parts: PartCount) => Tokenizer;

/** Counts the parts of an analyzer definition that are subject to limits. */
interface PartCount {
  stages: number;
  hasNgrams: boolean;
}

const stagesMax = 32;
const delimitersMax = 100;
/** The length limit of a delimiter or a marker, in UTF-16 units. */
const signUnitsMax = 100;

const letterCases: readonly LetterCase[] = ['lower', 'upper', 'none'];

/** ArangoDB's analyzer types for tokenizing and normalizing, with the same properties and defaults. */
const makers: Readonly<Record<string, Maker>> = {
  identity: () => (text) => wholeText(text),
  delimiter(options) {
    const delimiter = mustBeShort(options.text('delimiter'));
    if (delimiter === '') return (text) => wholeText(text);
    return (text) => quotedParts(text, delimiter);
  },
  multi_delimiter(options) {
    const delimiters = options.texts('delimiters').filter((each) => mustBeShort(each) !== '');
    if (delimiters.length > delimitersMax)
      throw invalidAnalyzer(`An analyzer may have ${delimitersMax} delimiters.`);
    return (text) => parts(text, delimiters);
  },
  stem(options) {
    const stem = memoize(mustStem(options.text('locale')));
    return (text) => [{ term: stem(text), form: text, position: 0, start: 0, end: text.length }];
  },
  norm(options) {
    const locale = options.text('locale');
    const letterCase = options.oneOf('case', letterCases, 'none');
    const fold = options.flag('accent', true) ? undefined : accentRemoverOf(locale);
    const normalise = normaliserOf({ locale, letterCase, expandUmlauts: expandsUmlauts(options) });
    return (text) => converted(text, (piece) => fold?.(normalise(piece)) ?? normalise(piece));
  },
  ngram(options, count) {
    countNgrams(count);
    const min = options.count('min', { min: 1, max: 100 });
    const ngrams = {
      min,
      max: options.count('max', { min, max: 100 }),
      preserveOriginal: options.flag('preserveOriginal', false),
      startMarker: mustBeShort(options.text('startMarker', '')),
      endMarker: mustBeShort(options.text('endMarker', '')),
    };
    // Accepted but ignored: n-grams never split a Unicode character.
    options.oneOf('streamType', ['utf8', 'binary'], 'utf8');
    return (text) => ngramsOf(text, ngrams);
  },
  text: textTokenizer,
  postgres: (options) =>
    postgresTokenizer(
      options.oneOf('config', [...textSearchConfigs.keys(), 'tsvector'], 'english'),
    ),
  segmentation(options) {
    const kept = options.oneOf('break', ['alpha', 'graphic', 'all'], 'alpha');
    const letterCase = options.oneOf('case', letterCases, 'lower');
    return wordTokenizer({
      normalise: normaliserOf({ locale: '', letterCase, expandUmlauts: false }),
      split:
        kept === 'alpha' ? wordsOf : (text) => segmentsOf(text, kept === 'all' ? /./gsu : /\S/gu),
    });
  },
  stopwords(options) {
    const isHex = options.flag('hex', false);
    const given = options.texts('stopwords');
    const stopwords = new Set(isHex ? given.map(textOfHex) : given);
    return (text, keepsStopwords = false) =>
      !keepsStopwords && stopwords.has(text) ? [50] : wholeText(text);
  },
  minhash(options, count) {
    const tokenizer = tokenizerOf(options.raw('analyzer') ?? null, count);
    const hashes = options.count('numHashes', { min: 1, max: 10_000 });
    return (text) => signatureOf(text, tokenizer, hashes);
  },
  pipeline(options, count) {
    const stages = options.raw('pipeline');
    if (!isArray(stages) || stages.length === 0) {
      throw invalidAnalyzer('The property "pipeline" must be an array of analyzers, not empty.');
    }
    return stages
      .map((stage) => tokenizerOf(stage, count))
      .reduce(
        (first, second) => (text, keepsStopwords) =>
          chained(first(text, keepsStopwords), (term) => second(term, keepsStopwords)),
      );
  },
};

/** Suggested replacements for the ArangoDB analyzer types that are not supported. */
const alternatives: ReadonlyMap<string, string> = new Map([
  ...['geojson', 'geo_s2', 'geopoint'].map(
    (type) => [type, 'for locations, use an index of type "geo"'] as const,
  ),
  ['wildcard', 'LIKE searches the words of any analyzer'],
  ['aql', 'store the computed value in an attribute, and index that'],
]);

/** Creates the tokenizer for a `{type, properties}` definition. @throws INVALID_ANALYZER */
export function tokenizerOf(
  definition: Value,
  count: PartCount = { stages: 0, hasNgrams: false },
): Tokenizer {
  if (++count.stages > stagesMax)
    throw invalidAnalyzer(`An analyzer may consist of ${stagesMax} analyzers.`);
  const { type, properties, features, ...others } = isObject(definition) ? definition : {};
  if (typeof type !== 'string' || Object.keys(others).length > 0) {
    throw invalidAnalyzer('An analyzer is defined by an object with "type" and "properties".');
  }
  // `features` is ignored, because frequency, norm, position and offset are always available.
  if (features !== undefined && !isArray(features)) {
    throw invalidAnalyzer('The "features" of an analyzer must be an array.');
  }
  const make = Object.hasOwn(makers, type) ? makers[type] : undefined;
  if (make === undefined) {
    const known = Object.keys(makers).join(', ');
    const hint = alternatives.get(type) ?? `there are ${known}`;
    throw invalidAnalyzer(`There is no analyzer type "${type.slice(0, 50)}"; ${hint}.`);
  }
  const options = new AnalyzerOptions(type, properties);
  const tokenizer = make(options, count);
  options.end();
  return tokenizer;
}

/** Rejects a second n-gram stage, because each such stage would multiply the number of tokens. */
function countNgrams(count: PartCount): void {
  if (count.hasNgrams) throw invalidAnalyzer('Only one stage of an analyzer may produce n-grams.');
  count.hasNgrams = true;
}

function mustBeShort(sign: string): string {
  if (sign.length <= signUnitsMax) return sign;
  throw invalidAnalyzer(`A delimiter or a marker may have ${signUnitsMax} characters.`);
}

const pieceUnits = 2048;
/**
 * The maximum length of a term in UTF-16 units. Longer terms are truncated, because Unicode
 * normalization can make a text up to 18 times longer.
 */
const termUnitsMax = 16 * 1024 * 1024;

/**
 * Converts a text and yields the result as one token. A long text is converted in pieces, which are cut
 * so that a character is not separated from its combining marks.
 */
function* converted(text: string, convert: (piece: string) => string): TokenStream {
  let term = '';
  for (let from = 0, to; from < text.length && term.length < termUnitsMax; from = to) {
    to = from + pieceUnits;
    if (to < text.length) {
      const space = text.slice(to, to + 256).indexOf(' ');
      if (space >= 0) to += space;
      else while (to < from + pieceUnits + 256 && classAt(text, to) === CharacterClass.extend) to++;
      if (text.codePointAt(to - 1)! > 0xffff) to++;
      yield 10 * pieceUnits;
    }
    term += convert(text.slice(from, to));
  }
  yield* wholeText(text, term);
}

/**
 * Reads the property `umlauts`, which ArangoDB lacks. With "expand", "Müller" and "Mueller" become the
 * same term.
 */
function expandsUmlauts(options: AnalyzerOptions): boolean {
  return options.oneOf('umlauts', ['expand', 'keep'], 'keep') === 'expand';
}

function mustStem(locale: string): Stemmer {
  const stem = stemmerOf(locale);
  if (stem !== undefined) return stem;
  throw invalidAnalyzer(
    `There is no stemmer for the locale "${locale.slice(0, 50)}"; there are ${stemmedLanguages.join(', ')}.`,
  );
}

function textTokenizer(options: AnalyzerOptions, count: PartCount): Tokenizer {
  const locale = options.text('locale');
  const letterCase = options.oneOf('case', letterCases, 'lower');
  const whole = wordTokenizer({
    fold: options.flag('accent', false) ? undefined : accentRemoverOf(locale),
    normalise: normaliserOf({ locale, letterCase, expandUmlauts: expandsUmlauts(options) }),
    locale,
    stopwords: new Set(options.texts('stopwords', [])),
    // Languages without a stemmer, such as Chinese, skip stemming.
    stem: options.flag('stemming', true) ? stemmerOf(locale) : undefined,
  });
  const edge = options.raw('edgeNgram');
  if (edge === undefined) return whole;
  countNgrams(count);
  const edgeOptions = new AnalyzerOptions('edgeNgram', edge);
  const min = edgeOptions.count('min', { min: 1, max: 100, otherwise: 1 });
  const ngrams = {
    min,
    max: edgeOptions.count('max', { min, max: 100, otherwise: 100 }),
    preserveOriginal: edgeOptions.flag('preserveOriginal', false),
  };
  edgeOptions.end();
  return function* (text, keepsStopwords) {
    for (const token of whole(text, keepsStopwords)) {
      yield unitsOfToken(token);
      if (typeof token === 'number') continue;
      const { term: word, form, position, start, end } = token;
      for (const term of edgeNgramsOf(word, ngrams)) yield { term, form, position, start, end };
    }
  };
}

/** Splits at a delimiter, except inside double quotes (RFC 4180). */
function* quotedParts(text: string, delimiter: string): Generator<Token, void> {
  for (let position = 0, start = 0; start <= text.length; position++) {
    const closed = text[start] === '"' ? quoteEnd(text, start) : -1;
    const isQuoted = closed === text.length || (closed >= 0 && text.startsWith(delimiter, closed));
    const found = isQuoted ? closed : indexOfText(text, delimiter, start);
    const end = found < 0 ? text.length : found;
    const term = isQuoted
      ? text
          .slice(start + 1, end - 1)
          .split('""')
          .join('"')
      : text.slice(start, end);
    yield { term, position, start, end };
    start = end + delimiter.length;
  }
}

/** The offset after the quote that closes the one at `start`, or -1. */
function quoteEnd(text: string, start: number): number {
  let at = text.indexOf('"', start + 1);
  while (at >= 0 && text[at + 1] === '"') at = text.indexOf('"', at + 2);
  return at < 0 ? -1 : at + 1;
}

function* parts(text: string, delimiters: readonly string[]): Generator<Token, void> {
  const next = delimiters.map((delimiter) => indexOfText(text, delimiter));
  for (let position = 0, start = 0; ; position++) {
    let [end, length] = [text.length, 0];
    for (const [i, delimiter] of delimiters.entries()) {
      if (next[i]! >= 0 && next[i]! < start) next[i] = indexOfText(text, delimiter, start);
      if (next[i]! >= 0 && next[i]! < end) [end, length] = [next[i]!, delimiter.length];
    }
    yield { term: text.slice(start, end), position, start, end };
    if (length === 0) return;
    start = end + length;
  }
}

/** Yields the MinHash signature as tokens that all share one position. */
function* signatureOf(text: string, tokenizer: Tokenizer, count: number): TokenStream {
  const minHash = new MinHash(count);
  for (const token of tokenizer(text)) {
    if (typeof token !== 'number') minHash.add(token.term);
    yield unitsOfToken(token);
  }
  for (const hash of minHash.signature()) yield* wholeText(text, hash);
}

function textOfHex(hex: string): string {
  const bytes = Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16));
  if (hex.length === bytes.length * 2 && /^[0-9a-f]*$/i.test(hex)) {
    return new TextDecoder().decode(bytes);
  }
  throw invalidAnalyzer(`The stopword "${hex.slice(0, 50)}" is not hexadecimal.`);
}

/** Runs a tokenizer on each token of the previous stage. */
function* chained(tokens: TokenStream, second: Tokenizer): TokenStream {
  let [from, last, next] = [0, -1, 0];
  for (const outer of tokens) {
    yield unitsOfToken(outer);
    if (typeof outer === 'number') continue;
    // Number the output tokens consecutively. The exception is input tokens that share a position, such
    // as the prefixes of one word: their outputs all start at the same position too.
    if (outer.position !== last) from = next;
    last = outer.position;
    const isCopy = outer.term.length === outer.end - outer.start;
    for (const inner of second(outer.term)) {
      if (typeof inner === 'number') {
        yield inner;
        continue;
      }
      const position = from + inner.position;
      next = Math.max(next, position + 1);
      const start = isCopy ? outer.start + inner.start : outer.start;
      const end = isCopy ? outer.start + inner.end : outer.end;
      const isWhole = inner.end - inner.start === outer.term.length;
      const { form, alias } = isWhole ? carried(outer, inner, second) : inner;
      yield { term: inner.term, form, alias, position, start, end };
    }
  }
}

/**
 * A stemmed word also carries its unstemmed form and its stem without accents. This function applies a
 * later pipeline stage, such as lower-casing, to those two strings, so that they stay consistent with
 * the term.
 */
function carried(outer: Spelling, inner: Spelling, stage: Tokenizer): Omit<Spelling, 'term'> {
  const convert = (text: string | undefined): Spelling | undefined => {
    if (text === undefined || text === outer.term) return undefined;
    for (const token of stage(text)) if (typeof token !== 'number') return token;
    return undefined;
  };
  const written = convert(outer.form) ?? inner;
  return { form: written.form ?? written.term, alias: convert(outer.alias)?.term ?? inner.alias };
}
