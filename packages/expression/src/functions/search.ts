import { isArray, isNumber, isObject, type Value, type Steps } from '@themisdb/base';
import { bm25, scoreTexts, tfidf, type Scoring, type SearchedText } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import type { EvaluationContext } from '../runtime/contract.ts';
import { toNumber, truthy } from '../runtime/convert.ts';
import type { AqlFunction } from './contract.ts';
import { define, defineSteps, finite } from './define.ts';
import { fusionFunction } from './fusion.ts';
import { planarFunction } from './geo.ts';
import { offsetsFunction } from './offsets.ts';
import { matchesAcross } from './text.ts';

type Context = EvaluationContext;

/**
 * Decodes the arguments of a scoring call. `searched` has four values for each searched attribute, and
 * `counts` has the term statistics of each attribute.
 */
function searchedTexts(counts: Value, searched: readonly Value[]): readonly SearchedText[] {
  return (counts as readonly (readonly number[])[]).map((each, i) => {
    const [text, pattern, analyzer, boost] = searched.slice(i * 4) as [Value, Value, Value, Value];
    return { text, pattern, analyzer, boost: toNumber(boost), counts: each };
  });
}

function* totalScore(
  counts: Value,
  searched: readonly Value[],
  scoring: Scoring,
  context: Context,
): Steps {
  return finite((yield* scoreTexts(searchedTexts(counts, searched), scoring, context)).score);
}

function numberIn(value: Value, what: string, max: number): number {
  if (typeof value === 'number' && value >= 0 && value <= max) return value;
  throw themisError('AQL_INVALID_ARGUMENT', {
    message: `${what} must be a number ${max === Infinity ? 'that is not negative' : `from 0 to ${max}`}.`,
  });
}

const typeTests: Readonly<Record<string, (value: Value) => boolean>> = {
  null: (value) => value === null,
  bool: (value) => typeof value === 'boolean',
  boolean: (value) => typeof value === 'boolean',
  numeric: isNumber,
  type: (value) => value === null || typeof value === 'boolean' || isNumber(value),
  string: (value) => typeof value === 'string',
  analyzer: (value) => typeof value === 'string',
};

/**
 * Whether an object has an attribute. If `type` is given, the value or one of its elements must also
 * have that type.
 */
function exists(object: Value, name: string, type: Value | undefined): boolean {
  if (!isObject(object) || !Object.hasOwn(object, name)) return false;
  if (type === undefined) return true;
  const test = typeof type === 'string' && Object.hasOwn(typeTests, type) && typeTests[type];
  if (!test) {
    throw themisError('AQL_INVALID_ARGUMENT', {
      message: `EXISTS() knows the types ${Object.keys(typeTests).join(', ')}.`,
    });
  }
  const value = object[name]!;
  return isArray(value) ? value.some(test) : test(value);
}

/**
 * Internal functions that `SEARCH`, `FUSE`, relevance scores and planar predicates are rewritten to. Their names are
 * lower case, so queries cannot call them.
 */
const planned: readonly AqlFunction[] = [
  fusionFunction,
  offsetsFunction,
  planarFunction,
  defineSteps('matches(text, pattern, analyzer, more*) → bool', '', matchesAcross),
  define('exists(object, name, type?) → bool', '', ([object, name, type]) =>
    exists(object!, String(name), type),
  ),
  defineSteps(
    'bm25(counts, k, b, searched*) → number',
    '',
    ([counts, k, b, ...searched], context) => {
      const options = {
        k: numberIn(k!, 'The k of BM25()', Infinity),
        b: numberIn(b!, 'The b of BM25()', 1),
      };
      return totalScore(counts!, searched, bm25(options), context);
    },
  ),
  defineSteps(
    'tfidf(counts, normalize, searched*) → number',
    '',
    ([counts, normalize, ...searched], context) =>
      totalScore(counts!, searched, tfidf(truthy(normalize!)), context),
  ),
  defineSteps(
    'fulltext(counts, searched*) → number',
    '',
    function* ([counts, ...searched], context) {
      const found = yield* scoreTexts(searchedTexts(counts!, searched), bm25(), context);
      return found.isMatch ? finite(found.score) : 0;
    },
  ),
];

export const plannedFunctions: ReadonlyMap<string, AqlFunction> = new Map(
  planned.map((entry) => [entry.name, entry]),
);
