import type { Value, Reads } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { IndexKind } from '../../contract/index-kind.ts';
import type { Cached, PlainFilter, RowTest, SlotSet } from '../../contract/search-index.ts';
import type { StoredRecord } from '../../contract/transaction.ts';
import { allRuns } from './column-search.ts';
import { ExpressionTest } from './column-test.ts';
import { keyOf, type Column } from './column.ts';
import { DiskSegment } from './disk-segment.ts';
import type { IndexColumns } from './index-columns.ts';
import type { Segment } from './segment.ts';
import { Deletions, withCacheKey, without } from './slot-sets.ts';

const keyLengthMax = 10_000;
const pagesPerStep = 32;

/** What a filter makes of all slots of a segment, whether they are visible or not. */
interface Verdicts extends Cached {
  readonly rejected: Deletions;
  /** The slots that lack a value, which are mostly those of superseded versions. */
  readonly unknown: readonly number[];
  /** The latest selection, and the visible slots from which it was made. It keeps its cache key while they stay the same. */
  latest: { readonly visible: SlotSet; readonly passing: SlotSet } | undefined;
}

/** Applies the filter of a `MeasureScope`. Each method returns undefined if it cannot decide. */
export class ExactFilter {
  readonly #filter: PlainFilter;
  readonly #columns: IndexColumns;
  readonly #names: readonly string[] | undefined;
  readonly #test: RowTest;

  constructor(
    filter: PlainFilter,
    columns: IndexColumns,
    collection: CollectionInfo,
    kind: IndexKind,
  ) {
    const names = filter.paths.map((steps) => columns.use(collection, steps));
    this.#filter = filter;
    this.#columns = columns;
    this.#names = names.every((name) => name !== undefined) ? names : undefined;
    this.#test = kind.compileRowTest?.(filter) ?? (() => undefined);
  }

  test(record: StoredRecord): boolean | undefined {
    return this.#test(this.#filter.paths.map((steps) => record.read({ steps })));
  }

  /** Returns the visible slots that pass. The verdicts on a segment on disk are cached, and outlast writes. */
  *select(segment: Segment, visible: SlotSet): Reads<SlotSet | undefined> {
    const names = this.#names;
    if (names === undefined) return undefined;
    const cache = segment instanceof DiskSegment ? segment.cache : undefined;
    const key = cache && keyOf(['verdicts', this.#filter.condition, names], keyLengthMax);
    const known = key === undefined ? undefined : (cache!.get(key) as Verdicts | undefined);
    if (known?.latest?.visible === visible) return known.latest.passing;
    const verdicts = known ?? (yield* this.#verdictsOn(segment, names, visible.end));
    if (verdicts === undefined) return undefined;
    if (key !== undefined && known === undefined) cache!.set(key, verdicts);
    if (verdicts.unknown.some((slot) => visible.has(slot))) return undefined;
    const passing = without(visible, verdicts.rejected);
    if (key === undefined) return passing;
    verdicts.latest = { visible, passing: withCacheKey(passing) };
    return verdicts.latest.passing;
  }

  *#verdictsOn(
    segment: Segment,
    names: readonly string[],
    end: number,
  ): Reads<Verdicts | undefined> {
    let hasFailed = false;
    const passes = (values: readonly Value[]): boolean => {
      const verdict = this.#test(values);
      hasFailed ||= verdict === undefined;
      return verdict === true;
    };
    const test = new ExpressionTest(() => (rows) => rows.map(passes));
    const rejected = Deletions.none.copy(end);
    const unknown: number[] = [];
    for (const { page, slots } of allRuns(end)) {
      const columns: Column[] = [];
      for (const name of names) {
        const [column] = yield* this.#columns.read(segment, name, [page]);
        if (column?.isLoaded !== true) return undefined;
        columns.push(column);
      }
      const passing = yield* test.select(columns, slots);
      if (hasFailed) return undefined;
      let next = 0;
      for (const slot of slots) {
        if (slot !== passing[next]) rejected.add(slot);
        else {
          next++;
          if (columns.some((column) => column.valueAt(slot) === undefined)) unknown.push(slot);
        }
      }
      if (page % pagesPerStep === pagesPerStep - 1) yield;
    }
    const byteLength = 2 * rejected.bits.length + 8 * unknown.length + 500;
    return { rejected, unknown, latest: undefined, byteLength };
  }
}
