import {
  isArray,
  objectFrom,
  type Value,
  runToCompletion,
  StepMeter,
  unmetered,
  type Steps,
  type Reads,
} from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import { parseAttributePath, type IndexInfo } from '@themisdb/catalog';
import type {
  IndexKind,
  IndexSearch,
  InMemoryIndex,
  SearchRequest,
  SegmentIndex,
  SlotSet,
  StoredRecord,
} from '@themisdb/storage';
import type { RankCall } from '@themisdb/sql';
import type { Analyzer } from '../analyzer.ts';
import { termRankOf } from '../postgres-tokenizers.ts';
import { analyzerOf, defaultTextAnalyzer } from '../analyzers.ts';
import { countsOf, scoreTexts, type SearchedText } from '../score-text.ts';
import { IndexedText } from './indexed-text.ts';
import type { InvertedText } from './inverted-text.ts';
import {
  patternsIn,
  scoringOf,
  type AttributePattern,
  type TextCondition,
  type TextQuery,
} from './text-query.ts';
import { PreparedPatterns } from './prepared-patterns.ts';
import { StoredText } from './stored-text.ts';
import { TextSearch } from './text-search.ts';
import { writeText } from './write-text.ts';

/** The full-text index: an inverted index over one or more attributes, with one analyzer. */
export const textIndex: IndexKind = {
  type: 'text',
  define({ fields, unique, sparse, storedValues = [], deduplicate, params = {} }) {
    if (fields.length === 0 || fields.length > 32) refuse('a text index has 1 to 32 fields');
    if (new Set(fields).size !== fields.length) refuse('an index names a field twice');
    if (fields.some((field) => parseAttributePath(field).expandAfter !== undefined))
      refuse('a text index expands arrays of strings automatically: remove the [*]');
    if (unique === true || sparse === true || deduplicate === false || storedValues.length > 0)
      refuse('a text index is neither unique nor sparse, and stores no other values');
    const { analyzer = defaultTextAnalyzer, ...unknown } = params;
    const [other] = Object.keys(unknown);
    if (other !== undefined) refuse(`a text index has no setting "${other}"; it has "analyzer"`);
    analyzerOf(analyzer);
    const plain = { unique: false, sparse: false, deduplicate: true, storedValues: [] };
    return { fields, ...plain, params: objectFrom({ analyzer }) };
  },
  segments: {
    version: 3,
    create: (index) => new MemoryTextSegment(index),
    open: (index, blocks) =>
      new TextSegment(
        index,
        index.paths.map((_, i) => new StoredText(blocks, i)),
      ),
    *write(index, sources, out) {
      const segments = sources.map((source) => source.index as TextSegment);
      for (const segment of segments) yield* segment.analyseQueued(Infinity);
      for (const attribute of index.paths.keys()) {
        const texts = sources.map(({ newSlots }, i) => ({
          text: segments[i]!.texts[attribute]!,
          newSlots,
        }));
        yield* writeText(texts, attribute, out, new StepMeter());
      }
    },
  },
};

function refuse(why: string): never {
  throw themisError('INVALID_INDEX', { message: why });
}

/** One segment of a text index. */
class TextSegment implements SegmentIndex {
  readonly texts: readonly InvertedText[];
  protected readonly index: IndexInfo;
  readonly #analyzer: Analyzer;
  readonly #patterns: PreparedPatterns;

  constructor(index: IndexInfo, texts: readonly InvertedText[]) {
    this.index = index;
    this.texts = texts;
    this.#analyzer = analyzerOf(index.params['analyzer']!);
    this.#patterns = new PreparedPatterns((path) => this.#textOf(path), this.#analyzer);
  }

  search(request: SearchRequest, visible: SlotSet): IndexSearch {
    const query = request.query as unknown as TextQuery;
    const rank = query.rank && termRankOf(query.rank.call, this.#analyzer.tokens);
    const search = new TextSearch(this.#patterns, query, visible, new StepMeter(), rank);
    const indexQueued = (): Iterable<void> => this.indexQueued(visible.end);
    return {
      isUnordered: search.isUnordered,
      *hits(scoreMin) {
        yield* indexQueued();
        yield* search.hits(request.wanted, scoreMin);
      },
      score: (record) => runToCompletion(this.scoreOf(record, query)),
    };
  }

  /** Returns the number of matches of a `TextQuery`, or the scoring statistics of an `AttributePattern`. */
  *measure(query: Value, visible: SlotSet): Reads<readonly number[]> {
    yield* this.indexQueued(visible.end);
    const asked = query as unknown as AttributePattern | TextQuery;
    if ('condition' in asked)
      return [yield* new TextSearch(this.#patterns, asked, visible, new StepMeter()).count()];
    return yield* this.#patterns.countsIn(asked, visible, new StepMeter());
  }

  estimate(query: Value): number {
    return this.#patterns.estimate((query as unknown as TextQuery).condition);
  }

  /** Analyses the waiting documents whose number is below `end`. Call this before writing them to disk. */
  analyseQueued(_end: number): Iterable<void> {
    return [];
  }

  /** Like `analyseQueued`, but also makes the documents searchable. */
  indexQueued(_end: number): Iterable<void> {
    return [];
  }

  #textOf(path: readonly string[]): InvertedText {
    const at = this.index.paths.findIndex(
      ({ steps }) => steps.length === path.length && steps.every((step, i) => step === path[i]),
    );
    const text = this.texts[at];
    if (text !== undefined) return text;
    throw themisError('INTERNAL', {
      message: `index ${this.index.name} has no ${path.join('.')}`,
    });
  }

  #rankOf(text: Value, call: RankCall): number {
    const { tokens } = this.#analyzer;
    const rank = termRankOf(call, tokens);
    const positions = new Map<string, number[]>();
    let length = 1;
    for (const token of tokens(tokens.textOf!(text))) {
      if (typeof token === 'number') continue;
      const { term, position } = token;
      length++;
      if (!rank.tests.some((test) => test.accepts(term, unmetered) === true)) continue;
      if (positions.get(term)?.push(position) === undefined) positions.set(term, [position]);
    }
    return rank.of(positions, length);
  }

  protected *scoreOf(
    record: StoredRecord,
    { condition, score, rank }: TextQuery,
  ): Steps<number | undefined> {
    const analyzer = this.index.params['analyzer']!;
    const meter = new StepMeter();
    const textOf = ({
      path,
      pattern,
    }: AttributePattern): Omit<SearchedText, 'boost' | 'counts'> => ({
      text: record.read({ steps: path }),
      pattern,
      analyzer,
    });
    const isMatch = function* (part: TextCondition): Steps<boolean> {
      if ('all' in part) {
        for (const each of part.all) if (!(yield* isMatch(each))) return false;
        return true;
      }
      if ('any' in part) {
        for (const each of part.any) if (yield* isMatch(each)) return true;
        return false;
      }
      const searched = patternsIn(part).map((each) => ({ ...textOf(each), boost: 1, counts: [] }));
      return (yield* scoreTexts(searched, scoringOf(['bm25']), meter)).isMatch;
    };
    if (!(yield* isMatch(condition))) return undefined;
    if (rank !== undefined) return this.#rankOf(record.read({ steps: rank.path }), rank.call);
    if (score === undefined) return 0;
    const searched = score.terms.map((each) => ({ ...each, ...textOf(each) }));
    return (yield* scoreTexts(searched, scoringOf(score.by), meter)).score;
  }
}

class MemoryTextSegment extends TextSegment implements InMemoryIndex {
  declare readonly texts: readonly IndexedText[];
  readonly #meter = new StepMeter();
  /** The attribute values of the documents that are waiting to be indexed. */
  #put: (readonly Value[])[] = [];
  /** The total length of the queued texts, in UTF-16 units. */
  #queuedUnits = 0;
  /** `#slots` counts the documents received so far, and `#done` counts those that are already indexed. */
  #slots = 0;
  #done = 0;
  #adding: Steps<void> | undefined;

  constructor(index: IndexInfo) {
    const analyzer = analyzerOf(index.params['analyzer']!);
    super(
      index,
      index.paths.map(() => new IndexedText(analyzer)),
    );
  }

  put(slot: number, record: StoredRecord): void {
    assert(slot === this.#slots, 'slots rise by one');
    this.#slots++;
    const values = this.index.paths.map((path) => record.read(path));
    this.#put.push(values);
    for (const value of values) this.#queuedUnits += unitsOf(value);
  }

  get waiting(): number {
    return this.#slots - this.#done;
  }

  work(): boolean {
    if (this.waiting === 0) return this.#post();
    this.#adding ??= this.#addAll();
    if (this.#adding.next().done === true) this.#adding = undefined;
    return true;
  }

  measureOf(query: Value, record: StoredRecord): readonly number[] {
    const asked = query as unknown as AttributePattern | TextQuery;
    if ('condition' in asked)
      return [runToCompletion(this.scoreOf(record, asked)) === undefined ? 0 : 1];
    const { path, pattern } = asked;
    const analyzer = this.index.params['analyzer']!;
    return runToCompletion(
      countsOf(record.read({ steps: path }), pattern, analyzer, new StepMeter()),
    );
  }

  get bytes(): number {
    return this.texts.reduce((sum, text) => sum + text.bytes, this.#queuedUnits);
  }

  override *analyseQueued(end: number): Steps<void> {
    const isWaiting = (): boolean => this.#done < Math.min(end, this.#slots);
    while (isWaiting()) if (this.work() && isWaiting()) yield;
  }

  override *indexQueued(end: number): Steps<void> {
    yield* this.analyseQueued(end);
    while (this.#post(Math.min(end, this.#done))) yield;
  }

  #post(end: number = this.#done): boolean {
    return this.texts.some((text) => text.post(end, this.#meter));
  }

  *#addAll(): Steps<void> {
    const waiting = this.#put;
    this.#put = [];
    for (const values of waiting) {
      for (const [i, text] of this.texts.entries()) {
        yield* text.add(this.#done, values[i]!, this.#meter);
        this.#queuedUnits -= unitsOf(values[i]!);
      }
      this.#done++;
    }
  }
}

function unitsOf(value: Value): number {
  if (typeof value === 'string') return value.length;
  return isArray(value) ? value.reduce((sum: number, each) => sum + unitsOf(each), 0) : 0;
}
