import { stringifyJson } from '@themisdb/protocol';
import type { SlotSet } from '@themisdb/storage';
import { LRUCache } from 'lru-cache';
import type { Meter, Steps } from '../../contract/meter.ts';
import { isWanted, type LeafMatcher, type Pattern } from '../leaf.ts';
import { patternOf } from '../pattern.ts';
import type { TermTest } from '../term-test.ts';
import type { IndexedText } from './indexed-text.ts';
import { leafSource, type LeafSource } from './leaf-source.ts';
import { patternsIn, type AttributePattern, type TextCondition } from './text-query.ts';

/** A search pattern whose words and phrases have been looked up in the index. */
export interface PreparedPattern {
  readonly text: IndexedText;
  readonly pattern: Pattern;
  readonly sources: readonly LeafSource[];
}

/**
 * The number of prepared patterns to cache per attribute. Scoring needs each twice: first for statistics, then for
 * hits.
 */
const cacheSize = 4;

/** Resolves patterns against the index, and computes their statistics. */
export class PreparedPatterns {
  readonly #textOf: (path: readonly string[]) => IndexedText;
  /**
   * The cache key consists of the attribute, the pattern and the number of documents that the search can
   * see.
   */
  readonly #cache: LRUCache<string, PreparedPattern>;
  /** The most recent document and word counts of each attribute. */
  readonly #totals = new WeakMap<IndexedText, Totals>();

  constructor(textOf: (path: readonly string[]) => IndexedText, attributes: number) {
    this.#cache = new LRUCache({ max: cacheSize * attributes });
    this.#textOf = textOf;
  }

  *prepare(
    { path, pattern: value }: AttributePattern,
    end: number,
    meter: Meter,
  ): Steps<PreparedPattern> {
    const key = stringifyJson([path, value, end]);
    const cached = this.#cache.get(key);
    if (cached !== undefined) return cached;
    const text = this.#textOf(path);
    const pattern = patternOf(value, text.analyzer);
    const sources: LeafSource[] = [];
    for (const leaf of pattern.leaves) sources.push(yield* leafSource(leaf, text, end, meter));
    const prepared = { text, pattern, sources };
    this.#cache.set(key, prepared);
    return prepared;
  }

  /**
   * Returns the statistics that relevance scores need, counted over the documents in `visible`.
   * `scorersOf` describes the format.
   */
  *countsIn(given: AttributePattern, visible: SlotSet, meter: Meter): Steps<readonly number[]> {
    const { text, sources } = yield* this.prepare(given, visible.end, meter);
    const { documents, words } = yield* this.#totalsOf(text, visible, meter);
    const counts = [documents, words];
    for (const source of sources) counts.push(yield* matchesIn(source, text, visible, meter));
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
    const { leaves, needed } = patternOf(attributes[0]!.pattern, text.analyzer);
    const counts = leaves
      .filter(isWanted)
      .map((leaf) => texts.reduce((sum, each) => sum + estimateLeaf(leaf, each), 0))
      .sort((a, b) => a - b);
    // If a document must contain several words, the rarer words limit the number of matches. If any one
    // word is enough, the estimate is the sum of the counts of all words.
    if (needed > 1) return counts[counts.length - needed] ?? 0;
    return needed <= 0 ? text.words.slots : counts.reduce((sum, count) => sum + count, 0);
  }

  *#totalsOf(text: IndexedText, visible: SlotSet, meter: Meter): Steps<Totals> {
    const { at, end, isWhole } = visible;
    const known = this.#totals.get(text);
    const isKnown = known !== undefined && known.end === end && known.at === at;
    if (isKnown && at !== undefined) return known;
    const { lengths } = text.words;
    let [documents, words] = [0, 0];
    for (let slot = 0; slot < end; slot++) {
      if ((slot & 0xfff) === 0 && meter.work(1000)) yield;
      const length = lengths[slot]!;
      if (length === 0 || !(isWhole || visible.has(slot))) continue;
      documents++;
      words += length;
    }
    const totals = { at, end, documents, words };
    this.#totals.set(text, totals);
    return totals;
  }
}

interface Totals extends Pick<SlotSet, 'at' | 'end'> {
  readonly documents: number;
  readonly words: number;
}

function* matchesIn(
  source: LeafSource,
  text: IndexedText,
  visible: SlotSet,
  meter: Meter,
): Steps<number> {
  const isExact = source.term === undefined || text.words.slots === visible.end;
  if (visible.isWhole && isExact) return source.length;
  let count = 0;
  const found = source.open();
  for (; found.slot < visible.end; found.seek(found.slot + 1)) {
    if (visible.has(found.slot)) count++;
    if (meter.work(1)) yield;
  }
  return count;
}

/** The maximum number of terms examined for an estimate. */
const estimatedMax = 100;

function estimateLeaf(leaf: LeafMatcher, text: IndexedText): number {
  const ofTest = (test: TermTest): number => estimateTest(test, text);
  if (leaf.type === 'terms') return ofTest(leaf.test);
  if (leaf.type === 'phrase') return Math.min(...leaf.parts.map(({ test }) => ofTest(test)));
  // Without statistics, assume a selectivity of 1%.
  return text.words.slots / 100;
}

function estimateTest(
  { terms, prefix, forms }: TermTest,
  { vocabulary, postings, words }: IndexedText,
): number {
  const dictionary = vocabulary.terms;
  const start = forms?.prefix ?? (terms === undefined ? prefix : undefined);
  if (start === '') return words.slots / 100;
  const ids = new Set(terms?.map((term) => dictionary.find(term) ?? 0));
  for (const id of start === undefined ? [] : dictionary.startingWith(start)) {
    if (ids.add(id).size >= estimatedMax) break;
  }
  return [...ids].reduce((count, id) => count + postings.lengthOf(id), 0);
}
