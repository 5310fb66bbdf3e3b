import { isArray, isObject, objectFrom, type Value, type Steps } from '@themisdb/base';
import {
  analyseValue,
  analyzerOf,
  defaultTextAnalyzer,
  isMatchAcross,
  MinHash,
  occurrencesOf,
  patternOf,
  unitsOfToken,
  type Analyzer,
} from '@themisdb/models';
import type { EvaluationContext } from '../runtime/contract.ts';
import { countedText } from '../runtime/convert.ts';
import type { AqlFunction } from './contract.ts';
import { defineSteps, wrongType } from './define.ts';
import { hasValueFunction } from './has-value.ts';
import { highlightFunction } from './highlight.ts';

type Context = EvaluationContext;

/**
 * Tokenizes a value. An array keeps its nesting, and each text in it becomes an array of tokens. If
 * `flat` is given, all tokens are appended to that array instead.
 */
function* tokens(value: Value, analyzer: Analyzer, context: Context, flat?: Value[]): Steps {
  const out = flat ?? [];
  context.charge(64);
  if (context.work(5)) yield;
  if (isArray(value)) {
    for (const element of value) {
      const found = yield* tokens(element, analyzer, context, flat);
      if (found !== out) out.push(found);
    }
  } else if (typeof value === 'string') {
    for (const token of analyzer.tokens(value)) {
      // Stemming a word that is not yet cached takes several microseconds.
      if (context.work(150 + unitsOfToken(token))) yield;
      if (typeof token === 'number') continue;
      out.push(token.term);
      context.charge(16 + token.term.length);
    }
    context.work(value.length >> 2);
  } else if (isObject(value)) return wrongType(context, 'TOKENS');
  else out.push(value);
  return out;
}

/**
 * Whether several attributes, taken together, match a search. `given` holds a text, a pattern and an
 * analyzer for each attribute.
 */
export function* matchesAcross(given: readonly Value[], context: Context): Steps<boolean> {
  const attributes = [];
  for (let i = 0; i < given.length; i += 3) {
    const analyzer = analyzerOf(given[i + 2]!);
    const pattern = patternOf(given[i + 1]!, analyzer);
    const analysed = yield* analyseValue(given[i]!, analyzer, context);
    attributes.push({ pattern, occurrences: yield* occurrencesOf(pattern, analysed, context) });
  }
  return isMatchAcross(attributes);
}

/**
 * Parses the arguments of PHRASE() after the text. Phrase parts alternate with the number of words to
 * skip, and the analyzer comes last.
 */
export function phraseArguments<T>(given: readonly T[]): {
  readonly parts: readonly T[];
  readonly analyzer: T | undefined;
} {
  const hasAnalyzer = given.length % 2 === 0;
  return hasAnalyzer
    ? { parts: given.slice(0, -1), analyzer: given.at(-1)! }
    : { parts: given, analyzer: undefined };
}

export const textFunctions: readonly AqlFunction[] = [
  defineSteps(
    'TOKENS(text, analyzer?) → array',
    'Tokenizes a text, or each text in an array, with an analyzer.',
    ([value, analyzer = 'identity'], context) => tokens(value!, analyzerOf(analyzer), context),
  ),
  defineSteps(
    'TOKENS_FLAT(text, analyzer?) → array',
    'The tokens of all texts in one array.',
    ([value, analyzer = 'identity'], context) => tokens(value!, analyzerOf(analyzer), context, []),
  ),
  defineSteps(
    'PHRASE(text, phrase, more*) → bool',
    'Whether a text contains a phrase. To allow a gap, split the phrase and put the number of words to skip between its parts. The analyzer is the last argument.',
    function* ([value, ...given], context) {
      const { parts, analyzer = defaultTextAnalyzer } = phraseArguments(given);
      return yield* matchesAcross([value!, objectFrom({ PHRASE: parts }), analyzer], context);
    },
  ),
  defineSteps(
    'NGRAM_MATCH(text, target, threshold, analyzer?) → bool',
    'Whether the n-gram similarity of two texts reaches a threshold, which defaults to 0.7.',
    function* ([value, target, ...given], context) {
      const [threshold, analyzer] = given.length === 1 ? [0.7, given[0]!] : given;
      const pattern = objectFrom({ NGRAM_MATCH: [target!, threshold!] });
      return yield* matchesAcross([value!, pattern, analyzer!], context);
    },
  ),
  highlightFunction,
  hasValueFunction,
  defineSteps(
    'MINHASH(values, count) → array',
    'The MinHash signature of an array, with at most the given number of hashes.',
    function* ([values, count], context) {
      if (!isArray(values)) return wrongType(context, 'MINHASH');
      if (typeof count !== 'number' || !(count >= 1 && count <= 10_000))
        return wrongType(context, 'MINHASH', 'the count must lie between 1 and 10000.');
      const minHash = new MinHash(Math.trunc(count));
      for (const value of values) {
        // An array or object is serialized without yielding, so the size limit of an implicit cast applies.
        const { length } = countedText(value, context);
        minHash.add(value);
        if (context.work(20 + length)) yield;
      }
      return minHash.signature();
    },
  ),
  defineSteps(
    'MINHASH_MATCH(text, target, threshold, analyzer) → bool',
    'Whether the MinHash similarity of two texts reaches a threshold. The analyzer must be of type "minhash".',
    function* ([value, target, threshold, analyzer], context) {
      const pattern = objectFrom({ MINHASH_MATCH: [target!, threshold!] });
      return yield* matchesAcross([value!, pattern, analyzer!], context);
    },
  ),
];
