import { isNumber, type Value, type Steps } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';
import { toInteger, toText } from '../runtime/convert.ts';
import { codePoints } from './characters.ts';
import type { AqlFunction } from './contract.ts';
import { define1, defineSteps, finite, wrongType } from './define.ts';

type Context = EvaluationContext;

/**
 * Computes the edit distance over code points. This is the optimal string alignment distance if
 * transpositions count, and the Levenshtein distance otherwise.
 */
function* editDistance(
  a: string,
  b: string,
  transpositions: boolean,
  context: Context,
): Steps<number> {
  const source = yield* codePoints(a, context);
  const target = yield* codePoints(b, context);
  context.charge(3 * target.length * 8);
  // Three rows are reused in rotation, because allocating a long row per character would cause GC pauses.
  let older = new Uint32Array(target.length + 1);
  let row = older.slice();
  let last = older.map((_, j) => j);
  for (let i = 1; i <= source.length; i++) {
    row[0] = i;
    for (let j = 1; j <= target.length; j++) {
      if (context.work(1)) yield;
      const same = source[i - 1] === target[j - 1];
      let cost = Math.min(last[j - 1]! + (same ? 0 : 1), last[j]! + 1, row[j - 1]! + 1);
      const swapped =
        i > 1 && j > 1 && source[i - 1] === target[j - 2] && source[i - 2] === target[j - 1];
      if (transpositions && swapped) cost = Math.min(cost, older[j - 2]! + 1);
      row[j] = cost;
    }
    [older, last, row] = [last, row, older];
  }
  return last[target.length]!;
}

function* levenshteinMatch(values: readonly Value[], context: Context): Steps {
  const [text, target, distance, transpositions] = values;
  if (!isNumber(distance)) return wrongType(context, 'LEVENSHTEIN_MATCH');
  if (transpositions !== undefined && typeof transpositions !== 'boolean') {
    return wrongType(context, 'LEVENSHTEIN_MATCH');
  }
  const swaps = transpositions ?? true;
  // As in ArangoDB, the distance may be at most 4 if transpositions are disabled.
  if (distance < 0 || (!swaps && distance > 4)) return wrongType(context, 'LEVENSHTEIN_MATCH');
  const [a, b] = [text, target].map((value) => (typeof value === 'string' ? value : ''));
  return (yield* editDistance(a!, b!, swaps, context)) <= toInteger(distance);
}

/**
 * Computes n-gram similarity (Kondrak, "N-gram similarity and distance", 2005), in one of two variants.
 * The plain variant counts equal n-grams, and divides by the number of n-grams in the target. The
 * positional variant also gives partial credit for n-grams that are partly equal, and divides by the
 * number in the longer text.
 */
function* ngramSimilarity(
  values: readonly Value[],
  context: Context,
  how: { readonly name: string; readonly positional: boolean },
): Steps {
  const [input, target, sizeValue] = values;
  if (typeof input !== 'string' || typeof target !== 'string') return wrongType(context, how.name);
  if (!isNumber(sizeValue)) return wrongType(context, how.name);
  const size = toInteger(sizeValue);
  if (size < 1) return wrongType(context, how.name, 'the n-gram size must be 1 or greater.');
  const from = yield* codePoints(input, context);
  const to = yield* codePoints(target, context);
  if (!how.positional) return finite(yield* binarySimilarity(from, to, size, context));
  const [shorter, longer] = to.length > from.length ? [from, to] : [to, from];
  return finite(yield* positionalSimilarity(shorter, longer, size, context));
}

function* binarySimilarity(
  source: number[],
  target: number[],
  size: number,
  context: Context,
): Steps<number> {
  if (target.length < size || source.length < size) {
    return target.length === source.length && target.every((code, i) => code === source[i]) ? 1 : 0;
  }
  const count = target.length - size + 1;
  const weight = (matched: number): number => (matched === size ? 1 : 0);
  return (yield* alignment(source, target, size, context, weight)) / count;
}

function* positionalSimilarity(
  shorter: number[],
  longer: number[],
  size: number,
  context: Context,
): Steps<number> {
  if (shorter.length < size) {
    if (longer.length === 0) return 1;
    return shorter.filter((code, i) => code === longer[i]).length / longer.length;
  }
  const count = longer.length - size + 1;
  const weight = (matched: number): number => matched / size;
  return (yield* alignment(longer, shorter, size, context, weight)) / count;
}

/**
 * Aligns the n-grams of `target` with those of `source`, preserving their order, and returns the highest
 * total weight.
 */
function* alignment(
  source: readonly number[],
  target: readonly number[],
  size: number,
  context: Context,
  weight: (matched: number) => number,
): Steps<number> {
  const sourceCount = source.length - size + 1;
  const cache = new Float64Array(sourceCount + 1);
  for (let t = 0; t + size <= target.length; t++) {
    let diagonal = 0;
    for (let s = 0; s < sourceCount; s++) {
      if (context.work(1 + (size >> 4))) yield;
      let matched = 0;
      for (let k = 0; k < size; k++) if (target[t + k] === source[s + k]) matched++;
      const above = cache[s + 1]!;
      cache[s + 1] = Math.max(cache[s]!, above, diagonal + weight(matched));
      diagonal = above;
    }
  }
  return cache[sourceCount]!;
}

const soundexGroups = ['bfpv', 'cgjkqsxz', 'dt', 'l', 'mn', 'r'];
const soundexCodes: ReadonlyMap<string, string> = new Map(
  soundexGroups.flatMap((group, i) => [...group].map((letter) => [letter, String(i + 1)] as const)),
);

/** ArangoDB's variant of Soundex: every letter without a code is a separator, including h and w. */
function soundex(value: Value): string {
  const text = toText(value).toLowerCase();
  const first = text.search(/[a-z]/);
  if (first < 0) return '';
  let out = text[first]!.toUpperCase();
  let previous: string | undefined;
  for (let i = first + 1; i < text.length && out.length < 4; i++) {
    const code = soundexCodes.get(text[i]!);
    if (code !== undefined && code !== previous) out += code;
    previous = code;
  }
  return out.padEnd(4, '0');
}

export const similarityFunctions: readonly AqlFunction[] = [
  define1(
    'MINHASH_COUNT(error) → number',
    'The number of hashes that a MinHash signature needs for a given error.',
    (error, context) =>
      typeof error === 'number' && error > 0
        ? finite(Math.ceil(1 / error ** 2 - 1e-9))
        : wrongType(context, 'MINHASH_COUNT'),
  ),
  define1(
    'MINHASH_ERROR(count) → number',
    'The expected error of a MinHash signature with the given number of hashes.',
    (count, context) =>
      typeof count === 'number' && count > 0
        ? finite(1 / Math.sqrt(count))
        : wrongType(context, 'MINHASH_ERROR'),
  ),
  defineSteps(
    'LEVENSHTEIN_DISTANCE(first, second) → number',
    'The edit distance between two strings, counting insertions, deletions, substitutions and transpositions.',
    ([first, second], context) => editDistance(toText(first!), toText(second!), true, context),
  ),
  defineSteps(
    'LEVENSHTEIN_MATCH(text, target, distance, transpositions?, maxTerms?, prefix?) → bool',
    'Whether two strings are within the given edit distance (fuzzy matching).',
    levenshteinMatch,
  ),
  defineSteps(
    'NGRAM_SIMILARITY(text, target, size) → number',
    "The fraction of the target's n-grams that occur in the text in order, from 0 to 1.",
    (values, context) =>
      ngramSimilarity(values, context, { name: 'NGRAM_SIMILARITY', positional: false }),
  ),
  defineSteps(
    'NGRAM_POSITIONAL_SIMILARITY(text, target, size) → number',
    'Like NGRAM_SIMILARITY(), but relative to the longer text and with partial credit for similar n-grams.',
    (values, context) =>
      ngramSimilarity(values, context, { name: 'NGRAM_POSITIONAL_SIMILARITY', positional: true }),
  ),
  define1('SOUNDEX(text) → string', 'The Soundex code of an English word.', soundex),
];
