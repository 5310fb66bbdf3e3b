import { equalValues, type Meter, type Steps, type Reads } from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';
import type { Cached, SlotSet } from '@themisdb/storage';
import type { Analyzer } from '../analyzer.ts';
import { isWanted, type LeafMatcher, type Pattern } from '../leaf.ts';
import { patternOf } from '../pattern.ts';
import type { TermRank } from '../postgres-tokenizers.ts';
import type { TermTest } from '../term-test.ts';
import { successorIn } from './cursor.ts';
import type { InvertedText, TextTotals } from './inverted-text.ts';
import { leafPostings } from './leaf-source.ts';
import type { PostingList } from './posting-list.ts';
import { sharePostings } from './rank-shares.ts';
import { patternsIn, type AttributePattern, type TextCondition } from './text-query.ts';

/** A search pattern whose words and phrases have been looked up in a segment. */
export interface PreparedPattern {
  readonly text: InvertedText;
  readonly pattern: Pattern;
  readonly sources: readonly PostingList[];
}

interface CompiledPattern {
  readonly pattern: Pattern;
  readonly path: readonly string[];
  readonly analyzer: Analyzer;
  /** The cache key of each leaf. A plain word has the same key in every pattern. */
  readonly leafKeys: readonly string[];
}

/**
 * The latest compilations. A query needs its patterns for each segment, and for its statistics, its condition and its
 * score. A `WeakMap` would cost more than a short pattern takes to compile.
 */
const recent: { readonly given: AttributePattern; readonly result: CompiledPattern }[] = [];
const recentMax = 32;

function compile(given: AttributePattern, analyzer: Analyzer): CompiledPattern {
  const known = recent.findLast((each) => each.given === given)?.result;
  if (known?.analyzer === analyzer) return known;
  const { path } = given;
  const pattern = patternOf(given.pattern, analyzer);
  let result = recent.findLast((each) => each.result.pattern === pattern)?.result;
  if (result?.analyzer !== analyzer || !equalValues(result.path, path)) {
    const attribute = JSON.stringify(path);
    let key: string | undefined;
    const leafKeys = pattern.leaves.map((leaf, i) =>
      leaf.type === 'terms' && leaf.test.terms !== undefined && leaf.test.forms === undefined
        ? attribute + JSON.stringify(leaf.test.terms)
        : `${attribute}${i}${(key ??= stringifyJson(given.pattern))}`,
    );
    result = { path, analyzer, pattern, leafKeys };
  }
  if (recent.push({ given, result }) > recentMax) recent.shift();
  return result;
}

/** Resolves patterns against one segment, and computes their statistics. */
export class PreparedPatterns {
  readonly #textOf: (path: readonly string[]) => InvertedText;
  readonly #analyzer: Analyzer;

  constructor(textOf: (path: readonly string[]) => InvertedText, analyzer: Analyzer) {
    this.#textOf = textOf;
    this.#analyzer = analyzer;
  }

  /** The postings are cached, because scoring needs them twice: first for statistics, then for hits. */
  *prepare(given: AttributePattern, end: number, meter: Meter): Reads<PreparedPattern> {
    const text = this.#textOf(given.path);
    const { pattern, leafKeys } = compile(given, this.#analyzer);
    const sources: PostingList[] = [];
    for (const [i, leaf] of pattern.leaves.entries()) {
      const leafKey = keyIn(text, end, leafKeys[i]!);
      const known = text.cache.get(leafKey) as PostingList | undefined;
      sources.push(known ?? (yield* leafPostings(leaf, text, end, meter)));
      if (known === undefined) text.cache.set(leafKey, sources[i]!);
    }
    return { text, pattern, sources };
  }

  /** Returns the `sharePostings` of each word of a rank, which are cached too. */
  *shares(
    path: readonly string[],
    { tests, shares }: TermRank,
    end: number,
    meter: Meter,
  ): Reads<PostingList[]> {
    const text = this.#textOf(path);
    const lists: PostingList[] = [];
    for (const test of tests) {
      const key = keyIn(text, end, JSON.stringify([shares!.key, path, test.terms]));
      const known = text.cache.get(key) as PostingList | undefined;
      lists.push(known ?? (yield* sharePostings(test, shares!, text, end, meter)));
      if (known === undefined) text.cache.set(key, lists.at(-1)!);
    }
    return lists;
  }

  /**
   * Returns the statistics that relevance scores need, counted over the documents in `visible`.
   * `scorersOf` describes the format.
   */
  *countsIn(given: AttributePattern, visible: SlotSet, meter: Meter): Reads<readonly number[]> {
    const { sources } = yield* this.prepare(given, visible.end, meter);
    const { documents, words } = yield* this.#totalsOf(given.path, visible, meter);
    const counts = [documents, words];
    for (const source of sources)
      counts.push(visible.isWhole ? source.length : yield* matchesIn(source, visible, meter));
    return counts;
  }

  /** Estimates the number of documents that match a condition. */
  estimate(condition: TextCondition): number {
    if ('all' in condition) return Math.min(...condition.all.map((each) => this.estimate(each)));
    if ('any' in condition) {
      return condition.any.reduce((sum, each) => sum + this.estimate(each), 0);
    }
    const attributes = patternsIn(condition);
    const texts = attributes.map(({ path }) => this.#textOf(path));
    const text = texts[0]!;
    const { leaves, needed } = compile(attributes[0]!, this.#analyzer).pattern;
    const counts = leaves
      .filter(isWanted)
      .map((leaf) => texts.reduce((sum, each) => sum + estimateLeaf(leaf, each), 0))
      .sort((a, b) => a - b);
    // If a document must contain several words, the rarer words limit the number of matches. If any one
    // word is enough, the estimate is the sum of the counts of all words.
    if (needed > 1) return counts[counts.length - needed] ?? 0;
    return needed <= 0 ? text.slots : counts.reduce((sum, count) => sum + count, 0);
  }

  *#totalsOf(path: readonly string[], visible: SlotSet, meter: Meter): Reads<TextTotals> {
    const text = this.#textOf(path);
    const { at, end, isWhole, few } = visible;
    if (isWhole && text.totals !== undefined) return yield* text.totals();
    // Readers under a policy have different sets of slots at the same time.
    const key = at === undefined ? undefined : JSON.stringify(['totals', path, at, end]);
    const known = key === undefined ? undefined : (text.cache.get(key) as Totals | undefined);
    if (known !== undefined) return known;
    const lengths = yield* text.lengths();
    let [documents, words] = [0, 0];
    for (let i = 0; i < (few?.length ?? end); i++) {
      if ((i & 0xfff) === 0 && meter.work(1000)) yield;
      const slot = few?.[i] ?? i;
      const length = lengths[slot]!;
      if (length === 0 || !(isWhole || visible.has(slot))) continue;
      documents++;
      words += length;
    }
    const totals = { documents, words, byteLength: 200 };
    if (key !== undefined) text.cache.set(key, totals);
    return totals;
  }
}

type Totals = TextTotals & Cached;

/** Only a segment in memory grows, so that its postings depend on `end`. */
function keyIn(text: InvertedText, end: number, key: string): string {
  return text.totals === undefined ? `${end} ${key}` : key;
}

function* matchesIn(source: PostingList, visible: SlotSet, meter: Meter): Steps<number> {
  let count = 0;
  const found = source.open();
  const after = successorIn(visible);
  for (; found.slot < visible.end; found.seek(after(found.slot))) {
    if (visible.has(found.slot)) count++;
    if (meter.work(1)) yield;
  }
  return count;
}

function estimateLeaf(leaf: LeafMatcher, text: InvertedText): number {
  const ofTest = (test: TermTest): number => estimateTest(test, text);
  if (leaf.type === 'terms') return ofTest(leaf.test);
  if (leaf.type === 'phrase') return Math.min(...leaf.parts.map(({ test }) => ofTest(test)));
  // Without statistics, assume a selectivity of 1%.
  return text.slots / 100;
}

function estimateTest({ terms, prefix, forms }: TermTest, text: InvertedText): number {
  const start = forms?.prefix ?? (terms === undefined ? prefix : undefined);
  return start === '' ? text.slots / 100 : text.estimate(terms ?? [], start);
}
