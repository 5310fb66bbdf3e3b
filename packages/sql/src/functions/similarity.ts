/** Inexact comparisons of texts: the extensions citext, pg_trgm and unaccent. */
import { compareStrings, type Steps } from '@themisdb/base';
import { spend } from '../budget.ts';
import type { RoutineFlags, SqlContext } from '../contract.ts';
import { sqlError } from '../errors.ts';
import type { Library } from '../routines/definition.ts';
import { slow, verySlow, type Body } from '../routines/definition.ts';
import { collationLocale, hasOnlyAsciiLetters } from '../types/collations.ts';
import type { List } from '../types/containers.ts';
import { quoted } from '../types/define.ts';
import { types } from '../types/registry.ts';
import { foldCase } from '../types/strings.ts';
import { unaccent } from './unaccent.ts';

type Pair = readonly [string, string];

/** The defaults of pg_trgm's settings. */
export const similarityThreshold = 0.3;
const wordThresholds = { word: 0.6, strict_word: 0.5 };

/** For the routines that call `trigramsOf`. */
export const splitsTrigrams: RoutineFlags = { passes: 32 };

/** The trigrams of each word in turn. An open end may lie within a word, and is not padded. */
export function trigramsOf(
  text: string,
  isStartOpen: boolean = false,
  isEndOpen: boolean = false,
): string[] {
  const trigrams: string[] = [];
  for (const { 0: word, index } of text.matchAll(/[\p{Alphabetic}\p{Nd}]+/gu)) {
    const characters = Array.from(
      (isStartOpen && index === 0 ? '' : '  ') +
        foldCase(word) +
        (isEndOpen && index + word.length === text.length ? '' : ' '),
    );
    for (let i = 2; i < characters.length; i++)
      trigrams.push(characters[i - 2]! + characters[i - 1]! + characters[i]!);
  }
  return trigrams;
}

function similarity([a, b]: Pair): number {
  const [first, second] = [new Set(trigramsOf(a)), new Set(trigramsOf(b))];
  const shared = [...first].filter((each) => second.has(each)).length;
  return shared && Math.fround(shared / (first.size + second.size - shared));
}

/** The greatest similarity to an extent of the second text. As in PostgreSQL, the start of the extent never moves back. */
function wordSimilarity([a, b]: Pair, isStrict: boolean, context: SqlContext): number {
  const [wanted, trigrams] = [new Set(trigramsOf(a)), trigramsOf(b)];
  let [best, start] = [0, 0];
  for (const [end, last] of trigrams.entries()) {
    if (!(isStrict ? last.endsWith(' ') : wanted.has(last))) continue;
    spend(context, 4 * (end - start));
    const seen = new Set<string>();
    const least = start;
    for (let [i, shared, highest] = [end, 0, 0]; i >= least; i--) {
      const trigram = trigrams[i]!;
      if (wanted.has(trigram) && !seen.has(trigram)) shared++;
      const score = shared / (wanted.size + seen.add(trigram).size - shared);
      if (score >= highest && (!isStrict || trigram.startsWith('  ')))
        [highest, best, start] = [score, Math.max(best, score), score > 0 ? i : start];
    }
  }
  return Math.fround(best);
}

function defineTrigrams(library: Library): void {
  const define = (names: string, result: string, body: Body<Pair>): void =>
    void library.define(`${names}(text, text) → ${result}`, body, splitsTrigrams);
  define('similarity', 'float4', similarity);
  define('%', 'bool', (args) => similarity(args) >= similarityThreshold);
  define('<->', 'float4', (args) => Math.fround(1 - similarity(args)));
  for (const [name, threshold] of Object.entries(wordThresholds)) {
    const isStrict = name !== 'word';
    const [left, right] = isStrict ? ['<<', '>>'] : ['<', '>'];
    define(`${name}_similarity`, 'float4', (args, context) =>
      wordSimilarity(args, isStrict, context),
    );
    for (const [test, distance, first] of [
      [`${left}%`, `${left}<->`, 0],
      [`%${right}`, `<->${right}`, 1],
    ] as const) {
      const score = (args: Pair, context: SqlContext): number =>
        wordSimilarity([args[first], args[1 - first]!], isStrict, context);
      define(test, 'bool', (args, context) => score(args, context) >= threshold);
      define(distance, 'float4', (args, context) => Math.fround(1 - score(args, context)));
    }
  }
  library.define<[string]>(
    'show_trgm(text) → text[]',
    ([text]) => [...new Set(trigramsOf(text))].sort(compareStrings),
    verySlow,
  );
}

/** The routines of citext call those of text, with the option to ignore case. */
function defineCitext(library: Library): void {
  const bodyOf = (key: string): Body<List> =>
    library.withSignature(key)!.instantiate({ parameters: [], result: types.text }) as Body<List>;
  for (const symbol of ['~', '~~', '!~', '!~~'])
    for (const type of ['citext', 'text'])
      library.define(
        `${symbol} ${symbol}*(citext, ${type}) → bool`,
        bodyOf(`${symbol}*(text, text)`),
        { isInterruptible: !symbol.endsWith('~~') },
      );
  for (const [name, result] of Object.entries({
    match: 'text[]',
    matches: 'setof text[]',
    split_to_array: 'text[]',
    split_to_table: 'setof text',
  })) {
    const body = bodyOf(`regexp_${name}(text, text, text?)`);
    library.define<[...Pair, string?]>(
      `regexp_${name}(citext, citext, text?) → ${result}`,
      ([text, pattern, flags = ''], context) => body([text, pattern, `i${flags}`], context),
      { isInterruptible: true },
    );
  }
  const [replace, split, strpos] = [
    bodyOf('regexp_replace(text, text, text, text?)'),
    bodyOf('regexp_split_to_array(text, text, text?)'),
    bodyOf('strpos(text, text)'),
  ];
  library.define<[...Pair, string, string?]>(
    'regexp_replace(citext, citext, text, text?) → text',
    ([text, pattern, by, flags = ''], context) =>
      replace([text, pattern, by, `i${flags}`], context),
    { isInterruptible: true },
  );
  library.define(
    'replace(citext, citext, citext) → text',
    (args, context) => replace([...args, 'giq'], context),
    { isInterruptible: true },
  );
  library.interruptible<[...Pair, number]>(
    'split_part(citext, citext, int4) → text',
    function* ([text, separator, n], context) {
      return (
        (yield* split([text, separator, 'iq'], context) as unknown as Steps<List>)[n - 1] ?? null
      );
    },
  );
  const translate = bodyOf('translate(text, text, text)');
  library.define<[...Pair, string]>(
    'translate(citext, citext, text) → text',
    ([text, from, to], context) =>
      translate(
        [translate([text, foldCase(from), to], context) as string, from.toUpperCase(), to],
        context,
      ),
    { passes: 16 },
  );
  library.define<Pair>('strpos(citext, citext) → int4', (args, context) =>
    strpos(args.map(foldCase), context),
  );
}

export function defineSimilarity(library: Library): void {
  defineTrigrams(library);
  defineCitext(library);
  // `lower` and `upper` under a collation.
  for (const [name, method] of [
    ['lower', 'toLocaleLowerCase'],
    ['upper', 'toLocaleUpperCase'],
  ] as const)
    library.define<Pair>(
      `${name}:collated(text, name) → text`,
      ([text, collation]) =>
        hasOnlyAsciiLetters(collation)
          ? text.replace(/[ -~]+/g, (ascii) => ascii[method]('en'))
          : text[method](collationLocale(collation) ?? 'en'),
      slow,
    );
  library.define<Pair>(
    'initcap:collated(text, name) → text',
    ([text, collation]) => {
      const locale = collationLocale(collation) ?? 'en';
      return text.replace(
        hasOnlyAsciiLetters(collation) ? /([a-z\d])[a-z\d]*/gi : /([\p{L}\p{N}])[\p{L}\p{N}]*/gu,
        (word, first: string) =>
          first.toLocaleUpperCase(locale) + word.slice(first.length).toLocaleLowerCase(locale),
      );
    },
    verySlow,
  );
  library.define<[string, string?]>(
    'unaccent(text, text?) → text',
    ([first, second]) => {
      if (second === undefined || /^(public\.)?unaccent$/.test(first))
        return unaccent(second ?? first);
      throw sqlError('42704', `text search dictionary ${quoted(first)} does not exist`);
    },
    { passes: 16 },
  );
}
