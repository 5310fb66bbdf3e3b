import { assert, isArray, objectFrom, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  parseAttributePath,
  type IndexInfo,
  type IndexKind,
  type IndexSearch,
  type ResidentIndex,
  type SearchRequest,
  type SlotSet,
  type StoredRecord,
} from '@themisdb/storage';
import { finished, type Meter, type Steps } from '../../meter.ts';
import { analyzerOf, defaultTextAnalyzer } from '../analyzers.ts';
import { countsOf, scoreText } from '../score-text.ts';
import { IndexedText } from './indexed-text.ts';
import {
  scoringOf,
  type AttributePattern,
  type TextCondition,
  type TextQuery,
} from './text-query.ts';
import { PreparedPatterns } from './prepared-patterns.ts';
import { TextSearch } from './text-search.ts';

/** An index of the words in one or more attributes, made by one analyzer. */
export const textIndex: IndexKind = {
  type: 'text',
  define({ fields, unique, sparse, storedValues = [], deduplicate, params = {} }) {
    if (fields.length === 0 || fields.length > 32) refuse('a text index has 1 to 32 fields');
    if (new Set(fields).size !== fields.length) refuse('an index names a field twice');
    if (fields.some((field) => parseAttributePath(field).expandAfter !== undefined))
      refuse('a text index takes in arrays of texts as they are: leave out the [*]');
    if (unique === true || sparse === true || deduplicate === false || storedValues.length > 0)
      refuse('a text index is neither unique nor sparse, and stores no other values');
    const { analyzer = defaultTextAnalyzer, ...unknown } = params;
    const [other] = Object.keys(unknown);
    if (other !== undefined) refuse(`a text index has no setting "${other}"; it has "analyzer"`);
    analyzerOf(analyzer);
    const plain = { unique: false, sparse: false, deduplicate: true, storedValues: [] };
    return { fields, ...plain, params: objectFrom({ analyzer }) };
  },
  open: (index) => new TextIndex(index),
};

function refuse(why: string): never {
  throw themisError('INVALID_INDEX', { message: why });
}

/** Units of work in a slice of about 2 ms: see `Meter`. */
const sliceUnits = 100_000;

/** Counts work, and says when a slice is over. */
class Slices implements Meter {
  #left = sliceUnits;

  work(units: number): boolean {
    this.#left -= units;
    if (this.#left > 0) return false;
    this.#left = sliceUnits;
    return true;
  }

  charge(): void {
    // What a search takes for a moment is not accounted for.
  }
}

class TextIndex implements ResidentIndex {
  readonly #index: IndexInfo;
  readonly #texts: readonly IndexedText[];
  readonly #patterns = new PreparedPatterns((path) => this.#textOf(path));
  readonly #meter = new Slices();
  /** The attributes of slots that nobody has begun to take in. */
  #put: (readonly Value[])[] = [];
  /** UTF-16 units of texts that wait. */
  #putUnits = 0;
  /** Slots put, and those whose words are in. */
  #slots = 0;
  #done = 0;
  #adding: Steps<void> | undefined;

  constructor(index: IndexInfo) {
    this.#index = index;
    const analyzer = analyzerOf(index.params['analyzer']!);
    this.#texts = index.paths.map(() => new IndexedText(analyzer));
  }

  put(slot: number, record: StoredRecord): void {
    assert(slot === this.#slots, 'slots rise by one');
    this.#slots++;
    const values = this.#index.paths.map((path) => record.read(path));
    this.#put.push(values);
    for (const value of values) this.#putUnits += unitsOf(value);
  }

  get waiting(): number {
    return this.#slots - this.#done;
  }

  work(): boolean {
    if (this.waiting === 0) return false;
    this.#adding ??= this.#addAll();
    if (this.#adding.next().done === true) this.#adding = undefined;
    return this.waiting > 0;
  }

  search(request: SearchRequest, visible: SlotSet): IndexSearch {
    const query = request.query as unknown as TextQuery;
    const search = new TextSearch(this.#patterns, query, visible, new Slices());
    const takeIn = (): Generator<[], void> => this.#takeIn(visible.end);
    return {
      *hits() {
        yield* takeIn();
        yield* search.hits(request.wanted);
      },
      score: (record) => finished(this.#scoreOf(record, query)),
    };
  }

  /** For a `TextQuery` the number of its matches; for an `AttributePattern` the counts that scores need. */
  *measure(query: Value, visible: SlotSet): Steps<readonly number[]> {
    for (const _ of this.#takeIn(visible.end)) yield;
    const asked = query as unknown as AttributePattern | TextQuery;
    if ('condition' in asked)
      return [yield* new TextSearch(this.#patterns, asked, visible, new Slices()).count()];
    return yield* this.#patterns.countsIn(asked, visible, new Slices());
  }

  measureOf(query: Value, record: StoredRecord): readonly number[] {
    const asked = query as unknown as AttributePattern | TextQuery;
    if ('condition' in asked) return [finished(this.#scoreOf(record, asked)) === undefined ? 0 : 1];
    const { path, pattern } = asked;
    const analyzer = this.#index.params['analyzer']!;
    return finished(countsOf(record.read({ steps: path }), pattern, analyzer, new Slices()));
  }

  estimate(query: Value): number {
    return this.#patterns.estimate((query as unknown as TextQuery).condition);
  }

  get bytes(): number {
    return this.#texts.reduce((sum, text) => sum + text.bytes, this.#putUnits);
  }

  /** Nothing is searched before its words are in the index. */
  *#takeIn(end: number): Generator<[], void> {
    while (this.#done < end) {
      this.work();
      yield [];
    }
  }

  *#addAll(): Steps<void> {
    const waiting = this.#put;
    this.#put = [];
    for (const values of waiting) {
      for (const [i, text] of this.#texts.entries()) {
        yield* text.add(this.#done, values[i]!, this.#meter);
        this.#putUnits -= unitsOf(values[i]!);
      }
      this.#done++;
    }
  }

  #textOf(path: readonly string[]): IndexedText {
    const at = this.#index.paths.findIndex(
      ({ steps }) => steps.length === path.length && steps.every((step, i) => step === path[i]),
    );
    const text = this.#texts[at];
    if (text !== undefined) return text;
    throw themisError('INTERNAL', {
      message: `index ${this.#index.name} has no ${path.join('.')}`,
    });
  }

  *#scoreOf(record: StoredRecord, { condition, score }: TextQuery): Steps<number | undefined> {
    const analyzer = this.#index.params['analyzer']!;
    const meter = new Slices();
    const isMatch = function* (part: TextCondition): Steps<boolean> {
      if ('all' in part) {
        for (const each of part.all) if (!(yield* isMatch(each))) return false;
        return true;
      }
      if ('any' in part) {
        for (const each of part.any) if (yield* isMatch(each)) return true;
        return false;
      }
      const text = record.read({ steps: part.path });
      const searched = { text, pattern: part.pattern, analyzer, boost: 1, counts: [] };
      return (yield* scoreText(searched, scoringOf(['bm25']), meter)).isMatch;
    };
    if (!(yield* isMatch(condition))) return undefined;
    let total = 0;
    for (const { path, pattern, boost, counts } of score?.terms ?? []) {
      const searched = { text: record.read({ steps: path }), pattern, analyzer, boost, counts };
      total += (yield* scoreText(searched, scoringOf(score!.by), meter)).score;
    }
    return total;
  }
}

function unitsOf(value: Value): number {
  if (typeof value === 'string') return value.length;
  return isArray(value) ? value.reduce((sum: number, each) => sum + unitsOf(each), 0) : 0;
}
