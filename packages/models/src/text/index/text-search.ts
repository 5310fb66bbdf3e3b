import { equalValues, type Meter, type Pause, type Reads } from '@themisdb/base';
import type { RankShares } from '@themisdb/sql';
import type { SlotHit, SlotSet } from '@themisdb/storage';
import { isWanted, type PatternLeaf } from '../leaf.ts';
import type { TermRank } from '../postgres-tokenizers.ts';
import type { Scorer } from '../score.ts';
import { scorersOf } from '../score-text.ts';
import type { TermTest } from '../term-test.ts';
import { BestHits, type HitOrder } from './best-hits.ts';
import {
  AllSlotsCursor,
  ExclusionCursor,
  IntersectionCursor,
  intersectionOf,
  MinMatchCursor,
  successorIn,
  type Cursor,
} from './cursor.ts';
import type { PositionReader } from './inverted-text.ts';
import { PostingCursor, type PostingList } from './posting-list.ts';
import type { PreparedPattern, PreparedPatterns } from './prepared-patterns.ts';
import { shareIn } from './rank-shares.ts';
import {
  patternsIn,
  scoringOf,
  type AttributePattern,
  type ScoredPattern,
  type TextCondition,
  type TextQuery,
} from './text-query.ts';
import { searchWindows, type SearchedWord, type WindowQuery } from './window-search.ts';

/**
 * The cursors that supply term frequencies for scoring one pattern. They are advanced to each document
 * that matches the query's condition.
 */
interface ScoredLeaves {
  readonly boost: number;
  readonly leaves: readonly { readonly cursor: PostingCursor; readonly scorer: Scorer }[];
}

interface SlotScorer {
  /** Its calls must have ascending slots. */
  scoreOf(slot: number): number;
  /** The work of the latest call. */
  units: number;
}

/** The number of hits per batch if the query has no limit. */
const hitsDefault = 1000;
const spareRankedHits = 200;

/**
 * Finds the documents of one segment that match a query.
 */
export class TextSearch {
  readonly #patterns: PreparedPatterns;
  readonly #query: TextQuery;
  readonly #visible: SlotSet;
  readonly #meter: Meter;
  readonly #rank: TermRank | undefined;
  readonly #prepared = new Map<AttributePattern, PreparedPattern>();

  constructor(
    patterns: PreparedPatterns,
    query: TextQuery,
    visible: SlotSet,
    meter: Meter,
    rank?: TermRank,
  ) {
    this.#rank = rank;
    this.#patterns = patterns;
    this.#query = query;
    this.#visible = visible;
    this.#meter = meter;
  }

  get isUnordered(): boolean {
    return this.#query.isUnordered ?? (this.#query.score ?? this.#rank) === undefined;
  }

  /** See `IndexSearch.hits`. */
  hits(
    wanted: number | undefined,
    scoreMin: number = -Infinity,
  ): Iterable<readonly SlotHit[] | Pause> {
    const first = Math.max(wanted ?? hitsDefault, 1);
    return this.isUnordered ? this.#unsorted(first) : this.#bestFirst(first, scoreMin);
  }

  *count(): Reads<number> {
    yield* this.#prepare();
    let count = 0;
    const found = this.#open(this.#query.condition);
    if (found instanceof PostingCursor && this.#visible.isWhole) {
      found.seek(this.#visible.end);
      return found.position;
    }
    for (; found.slot < this.#visible.end; found.seek(found.slot + 1)) {
      if (this.#visible.has(found.slot)) count++;
      if (this.#meter.work(2)) yield;
    }
    return count;
  }

  *#prepare(): Reads<void> {
    const { condition, score } = this.#query;
    for (const each of [...patternsIn(condition), ...(score?.terms ?? [])])
      this.#prepared.set(each, yield* this.#patterns.prepare(each, this.#visible.end, this.#meter));
  }

  *#unsorted(first: number): Generator<readonly SlotHit[] | Pause, void> {
    yield* this.#prepare();
    const found = this.#open(this.#query.condition);
    const scorer = yield* this.#scorer();
    this.#prepared.clear();
    const visible = this.#visible;
    const after = successorIn(visible);
    let hits: SlotHit[] = [];
    for (let size = first; found.slot < visible.end; found.seek(after(found.slot))) {
      const { slot } = found;
      if (visible.has(slot)) hits.push({ slot, score: scorer.scoreOf(slot) });
      if (hits.length < Math.min(size, hitsDefault) && !this.#meter.work(scorer.units)) continue;
      yield hits;
      hits = [];
      size *= 2;
    }
    yield hits;
  }

  /** Yields hits best first, one top-k pass at a time, because most readers stop after the first batch. */
  *#bestFirst(wanted: number, scoreMin: number): Generator<readonly SlotHit[] | Pause, void> {
    let last: SlotHit | undefined;
    // A pass by positions is slow for every match, so it keeps more hits for ties and filters.
    const isSlow = this.#rank !== undefined && this.#rank.shares === undefined;
    const first = isSlow ? wanted + spareRankedHits : wanted;
    let size = wanted;
    for (let max = first, floor = scoreMin; ; max *= 4, floor = -Infinity) {
      const hits = yield* this.#bestAfter(last, max, floor);
      const isEnd = hits.length < max && floor === -Infinity;
      if (hits.length < max && !isEnd) hits.push({ slot: -1, score: floor });
      last = hits.at(-1);
      for (; this.#rank !== undefined && hits.length > size; size *= 2) yield hits.splice(0, size);
      yield hits;
      if (isEnd) return;
    }
  }

  /** Runs one top-k pass. It does not retain the postings, because the searches of all segments stay open together. */
  *#bestAfter(last: SlotHit | undefined, max: number, floor: number): Reads<SlotHit[]> {
    const visible = this.#visible;
    const order: HitOrder = (a, b) => b.score - a.score || visible.compare(a.slot, b.slot);
    const accepts = (slot: number, score: number): boolean =>
      (visible.isWhole || visible.has(slot)) &&
      (last === undefined ||
        (last.slot < 0 ? score < last.score : order(last, { slot, score }) < 0));
    const best = new BestHits(max, order, floor);
    yield* this.#prepare();
    const words =
      this.#rank === undefined ? this.#wordsOnly() : yield* this.#rankedWords(this.#rank);
    if (words === undefined) yield* this.#searchAll(best, accepts);
    else yield* searchWindows(words, best, accepts, this.#meter);
    this.#prepared.clear();
    return best.sorted();
  }

  /**
   * Converts the query to the input of the faster `searchWindows`, if possible. That works for a query
   * that matches any of several words, and for one that requires a number of words in a single
   * attribute. Returns undefined for other queries.
   */
  #wordsOnly(): WindowQuery | undefined {
    const { condition, score } = this.#query;
    const patterns = alternatives(condition);
    if (patterns?.length !== score!.terms.length) return undefined;
    const terms: SearchedWord[] = [];
    for (const [i, scored] of score!.terms.entries()) {
      const { text, pattern, sources } = this.#prepared.get(patterns[i]!)!;
      const { needed, leaves } = pattern;
      const its = this.#prepared.get(scored)!;
      const isSame = its.pattern === pattern || equalValues(scored.pattern, patterns[i]!.pattern);
      if (its.text !== text || !isSame || !(scored.boost > 0)) return undefined;
      if (leaves.some(({ isOptional }) => isOptional === true)) return undefined;
      if (patterns.length > 1 && (needed !== 1 || leaves.some(isSpecial))) return undefined;
      const scorers = scorersOf(leaves, scored.counts, scoringOf(score!.by));
      for (const [j, postings] of sources.entries()) {
        const scorer = scorers[j];
        if (leaves[j]!.type === 'scalar') return undefined;
        if (scorer === undefined || postings.length === 0) continue;
        terms.push({ postings, scorer, group: i, boost: scored.boost });
      }
    }
    const { pattern, sources } = this.#prepared.get(patterns[0]!)!;
    const { needed, leaves } = pattern;
    // If all terms are required, intersecting their postings is faster.
    if (terms.length === 0 || needed <= 0 || (needed === terms.length && needed > 1))
      return undefined;
    const excluded = sources
      .filter((_, i) => leaves[i]!.isExcluded === true)
      .map((source) => source.open());
    return { terms, needed, excluded, visible: this.#visible };
  }

  /** Like `#wordsOnly`, for a rank that sums the shares of its words, if any of these is a match. */
  *#rankedWords(rank: TermRank): Reads<WindowQuery | undefined> {
    const { condition } = this.#query;
    const { path } = this.#query.rank!;
    const { shares, tests } = rank;
    if (shares === undefined || !('path' in condition) || !equalValues(condition.path, path))
      return undefined;
    const { leaves, needed } = this.#prepared.get(condition)!.pattern;
    const isSearched = ({ terms }: TermTest): boolean =>
      leaves.some(
        (leaf) =>
          leaf.type === 'terms' && isWanted(leaf) && equalValues(terms!, leaf.test.terms ?? null),
      );
    if (needed !== 1 || leaves.length !== tests.length || !tests.every(isSearched))
      return undefined;
    const lists = yield* this.#patterns.shares(path, rank, this.#visible.end, this.#meter);
    const factor = shares.rankOf([1]);
    const scorer = { scoreOf: (count: number) => factor * shareIn(count) };
    const terms = lists
      .filter(({ length }) => length > 0)
      .map((postings) => ({ postings, scorer, group: 0, boost: 1 }));
    return {
      terms,
      needed,
      excluded: [],
      visible: this.#visible,
      scoreOf: shareRanker(lists, shares),
    };
  }

  *#searchAll(best: BestHits, accepts: (slot: number, score: number) => boolean): Reads<void> {
    const found = this.#open(this.#query.condition);
    const visible = this.#visible;
    if (found.slot >= visible.end) return;
    const scorer = yield* this.#scorer();
    for (; found.slot < visible.end; found.seek(found.slot + 1)) {
      const { slot } = found;
      if (this.#meter.work(scorer.units)) yield;
      if (!visible.isWhole && !visible.has(slot)) continue;
      const score = scorer.scoreOf(slot);
      if (score >= best.scoreMin && accepts(slot, score)) best.add({ slot, score });
    }
  }

  *#scorer(): Reads<SlotScorer> {
    if (this.#rank !== undefined) return yield* this.#ranker(this.#rank);
    const scored = this.#query.score?.terms.map((term) => this.#scoredLeaves(term)) ?? [];
    return { units: 2 + scored.length, scoreOf: (slot) => scoreOf(scored, slot) };
  }

  *#ranker(rank: TermRank): Reads<SlotScorer> {
    const { path } = this.#query.rank!;
    if (rank.shares !== undefined) {
      const lists = yield* this.#patterns.shares(path, rank, this.#visible.end, this.#meter);
      return { units: 2 + lists.length, scoreOf: shareRanker(lists, rank.shares) };
    }
    const ranked = patternsIn(this.#query.condition).find((each) => equalValues(each.path, path));
    const { text } = this.#prepared.get(ranked!)!;
    const lengths = yield* text.lengths();
    const readers: PositionReader[] = [];
    for (const test of rank.tests) readers.push(yield* text.positions(test, this.#meter));
    return {
      units: 100,
      scoreOf(slot) {
        const byTerm = new Map<string, number[]>();
        const count = readers.reduce((sum, read) => sum + read(slot, byTerm).length, 0);
        this.units = 100 + 4 * count * count;
        return rank.of(byTerm, lengths[slot]!);
      },
    };
  }

  #open(condition: TextCondition): Cursor {
    if ('all' in condition)
      return new IntersectionCursor(condition.all.map((each) => this.#open(each)));
    if ('any' in condition)
      return new MinMatchCursor(
        condition.any.map((each) => this.#open(each)),
        1,
      );
    const attributes = patternsIn(condition).map((each) => this.#prepared.get(each)!);
    const { leaves, needed } = attributes[0]!.pattern;
    // Scalars are not indexed, so every document is a candidate, and the caller rechecks it.
    if (leaves.some(({ type }) => type === 'scalar')) return new AllSlotsCursor(this.#visible.end);
    const open = (isChosen: (leaf: PatternLeaf) => boolean): Cursor[] =>
      leaves
        .map((_, i) => attributes.map(({ sources }) => sources[i]!))
        .filter((_, i) => isChosen(leaves[i]!))
        .sort((a, b) => totalLength(a) - totalLength(b))
        .map((sources) =>
          atLeast(
            1,
            sources.filter(({ length }) => length > 0).map((source) => source.open()),
          ),
        );
    const [wanted, excluded] = [open(isWanted), open(({ isExcluded }) => isExcluded === true)];
    const found = needed <= 0 ? new AllSlotsCursor(this.#visible.end) : atLeast(needed, wanted);
    return excluded.length === 0 ? found : new ExclusionCursor(found, excluded);
  }

  #scoredLeaves(term: ScoredPattern): ScoredLeaves {
    const { pattern, sources } = this.#prepared.get(term)!;
    const scorers = scorersOf(pattern.leaves, term.counts, scoringOf(this.#query.score!.by));
    const leaves: ScoredLeaves['leaves'][number][] = [];
    for (const [i, scorer] of scorers.entries())
      if (scorer !== undefined) leaves.push({ cursor: sources[i]!.open(), scorer });
    return { boost: term.boost, leaves };
  }
}

function shareRanker(lists: readonly PostingList[], shares: RankShares): SlotScorer['scoreOf'] {
  const cursors = lists.map((list) => list.open());
  const found = lists.map(() => 0);
  return (slot) => {
    for (let i = 0; i < cursors.length; i++) {
      const cursor = cursors[i]!;
      cursor.seek(slot);
      found[i] = cursor.slot === slot ? shareIn(cursor.count) : 0;
    }
    return shares.rankOf(found);
  };
}

/** Returns the patterns of a disjunction, or undefined for any other condition. */
function alternatives(condition: TextCondition): readonly AttributePattern[] | undefined {
  if ('all' in condition) return undefined;
  if (!('any' in condition)) return patternsIn(condition);
  const parts = condition.any.map(alternatives);
  return parts.every((part) => part !== undefined) ? parts.flat() : undefined;
}

function totalLength(sources: readonly PostingList[]): number {
  return sources.reduce((sum, { length }) => sum + length, 0);
}

function isSpecial({ isExcluded, type }: PatternLeaf): boolean {
  return isExcluded === true || type === 'scalar';
}

function atLeast(needed: number, cursors: readonly Cursor[]): Cursor {
  if (needed > cursors.length) return new AllSlotsCursor(0);
  if (cursors.length === 1) return cursors[0]!;
  return needed === cursors.length ? intersectionOf(cursors) : new MinMatchCursor(cursors, needed);
}

/**
 * Sums the scores in the same order as `scoreTexts`, so that an index search and a scan round
 * identically.
 */
function scoreOf(scored: readonly ScoredLeaves[], slot: number): number {
  let total = 0;
  for (const { boost, leaves } of scored) {
    let score = 0;
    for (const { cursor, scorer } of leaves) {
      if (cursor.slot < slot) cursor.seek(slot);
      if (cursor.slot === slot) score += scorer.scoreOf(cursor.count, cursor.textLength);
    }
    total += score * boost;
  }
  return total;
}
