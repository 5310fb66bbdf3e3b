import type { Value, Reads } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { IndexKind } from '../../contract/index-kind.ts';
import type { Cached, SearchRequest, SlotSet } from '../../contract/search-index.ts';
import type { CommittedRecord } from '../../format/record.ts';
import { ComparisonTest, ExpressionTest, type ColumnTest } from './column-test.ts';
import { keyOf, pageSlots, valuesAt, type Column } from './column.ts';
import { DiskSegment } from './disk-segment.ts';
import type { IndexColumns } from './index-columns.ts';
import type { SegmentHit } from './merge-hits.ts';
import type { Segment } from './segment.ts';
import { narrowed, withCacheKey } from './slot-sets.ts';

/** A selection is cached only if it keeps at most this share of a segment, so that it displaces few blocks. */
const cachedShareMax = 1 / 4;
/** A filter whose selectivity is not known counts as selective if it keeps at most this share of a sample. */
const selectiveShareMax = 1 / 16;
/** A sample has this many runs of this many slots. */
const sampleRuns = 16;
const keyLengthMax = 10_000;
const pagesAtOnce = 16;

interface Condition {
  /** The names of the columns. */
  readonly names: readonly string[];
  readonly test: ColumnTest;
  /** See `SearchFilter`. */
  readonly isSelective: boolean | null;
  /** Identifies the condition in the keys of the cache. */
  readonly key: Value;
}

interface Selection {
  readonly slots: SlotSet;
  /** The positions of the conditions that the slots have passed. */
  readonly passed: readonly number[];
}

/** The slots of one page. */
export interface SlotRun {
  readonly page: number;
  readonly slots: Int32Array;
}

/** The parts of one search that use columns instead of records. Without a column, they do nothing. */
export class ColumnSearch {
  readonly #columns: IndexColumns;
  readonly #conditions: Condition[] = [];
  readonly #projection: readonly string[] | undefined;
  /** By segment, `Selection.passed`. */
  readonly #passed = new Map<Segment, readonly number[]>();

  constructor(
    columns: IndexColumns,
    collection: CollectionInfo,
    kind: IndexKind,
    { where = [], filters = [], projection }: SearchRequest,
  ) {
    this.#columns = columns;
    const namesOf = (paths: readonly (readonly string[])[]): readonly string[] | undefined => {
      const names = paths.map((steps) => columns.use(collection, steps));
      return names.every((name) => name !== undefined) ? names : undefined;
    };
    for (const key of where) {
      const names = namesOf([key[0]]);
      if (names)
        this.#conditions.push({ names, key, isSelective: true, test: new ComparisonTest(key) });
    }
    for (const { paths, condition: key, isSelective } of kind.compileFilter ? filters : []) {
      const names = namesOf(paths);
      const test = new ExpressionTest(() => kind.compileFilter!(key));
      if (names) this.#conditions.push({ names, key, isSelective, test });
    }
    this.#projection = projection && namesOf(projection);
  }

  /**
   * Removes the slots that fail a comparison or a selective filter, before the search starts. A small selection from an
   * immutable segment is cached. From its second use on it has a cache key, so that the index can cache derived data too.
   *
   * @param among The candidates in ascending order. Default: all slots.
   */
  *candidates(segment: Segment, visible: SlotSet, among: Int32Array | undefined): Reads<SlotSet> {
    const cache = among === undefined && segment instanceof DiskSegment ? segment.cache : undefined;
    const key = cache && this.#selectionKeyOf(visible);
    const known =
      key === undefined ? undefined : (cache!.get(key) as (Selection & Cached) | undefined);
    if (known !== undefined) {
      this.#passed.set(segment, known.passed);
      return known.slots;
    }
    const passed: number[] = [];
    let few = among;
    let isComplete = true;
    for (const [i, condition] of this.#conditions.entries()) {
      const isSelective =
        condition.isSelective ?? (yield* this.#isSelective(condition, segment, few));
      if (isSelective === false) continue;
      const runs = few === undefined ? allRuns(visible.end) : runsOf(few);
      const passing = isSelective && (yield* this.#passing(condition, segment, runs, true));
      if (passing === undefined) isComplete = false;
      else {
        few = passing;
        passed.push(i);
      }
    }
    this.#passed.set(segment, passed);
    if (few === undefined) return visible;
    const slots = narrowed(visible, few);
    if (key !== undefined && isComplete && few.length <= cachedShareMax * segment.count) {
      const entry = { slots: withCacheKey(slots), passed, byteLength: few.byteLength + 500 };
      cache!.set(key, entry);
    }
    return slots;
  }

  #selectionKeyOf({ at }: SlotSet): string | undefined {
    if (at === undefined || this.#conditions.every(({ isSelective }) => isSelective === false))
      return undefined;
    const parts = this.#conditions.map(({ key, names, isSelective }) =>
      isSelective === false ? null : [key, names],
    );
    return keyOf(['selection', at, parts], keyLengthMax);
  }

  /** Tests a sample. Returns undefined if a column is not loaded. */
  *#isSelective(
    condition: Condition,
    segment: Segment,
    few: Int32Array | undefined,
  ): Reads<boolean | undefined> {
    const size = sampleRuns * sampleRuns;
    if ((few?.length ?? segment.count) <= size) return true;
    const stride = Math.floor(segment.count / sampleRuns);
    const sample = new Int32Array(size).map(
      (_, i) => Math.floor(i / sampleRuns) * stride + (i % sampleRuns),
    );
    const passing = yield* this.#passing(condition, segment, runsOf(sample), true);
    return passing && passing.length <= selectiveShareMax * size;
  }

  /** Removes the hits that fail one of the conditions that `candidates` has not tested. */
  *filter(hits: readonly SegmentHit[]): Reads<readonly SegmentHit[]> {
    let kept = hits;
    for (const [i, condition] of this.#conditions.entries())
      for (const [segment, slots] of slotsBySegment(kept)) {
        if (this.#passed.get(segment)?.includes(i) === true) continue;
        const passing = new Set(yield* this.#passing(condition, segment, runsOf(slots), false));
        kept = kept.filter((hit) => hit.segment !== segment || passing.has(hit.slot));
      }
    return kept;
  }

  /** Returns the projected attributes of each hit, or undefined for a hit whose record must be read. */
  *project(
    hits: readonly SegmentHit[],
    mayProject: (hit: SegmentHit) => boolean,
  ): Reads<(readonly Value[] | undefined)[]> {
    const names = this.#projection;
    if (names === undefined) return [];
    if (names.length === 0) return hits.map((hit) => (mayProject(hit) ? names : undefined));
    const rows = new Array<readonly Value[] | undefined>(hits.length).fill(undefined);
    for (const [segment, byPage] of positionsByPage(hits, mayProject))
      for (const pages of inGroups(byPage.keys()))
        for (const [i, columns] of (yield* this.#columnsOf(segment, names, pages)).entries())
          if (columns !== undefined)
            for (const at of byPage.get(pages[i]!)!) rows[at] = valuesAt(columns, hits[at]!.slot);
    return rows;
  }

  /** Keeps the values of a fetched record in the columns that are still being loaded. */
  noteFetched({ segment, slot }: SegmentHit, record: CommittedRecord): void {
    for (const column of segment.columns.values()) if (!column.isLoaded) column.put(slot, record);
  }

  /**
   * Returns the slots that may pass a condition.
   * @param needsLoaded Whether to return undefined unless all columns are loaded.
   */
  *#passing(
    { names, test }: Condition,
    segment: Segment,
    all: Iterable<SlotRun>,
    needsLoaded: boolean,
  ): Reads<Int32Array | undefined> {
    const parts: Int32Array[] = [];
    for (const runs of inGroups(all)) {
      if (parts.length > 0 && parts.length % (8 * pagesAtOnce) === 0) yield;
      const pages = runs.map(({ page }) => page);
      for (const [i, columns] of (yield* this.#columnsOf(segment, names, pages)).entries()) {
        if (needsLoaded && columns?.every(({ isLoaded }) => isLoaded) !== true) return undefined;
        const { slots } = runs[i]!;
        parts.push(columns === undefined ? slots : yield* test.select(columns, slots));
      }
    }
    const passing = new Int32Array(parts.reduce((sum, { length }) => sum + length, 0));
    parts.reduce((at, part) => (passing.set(part, at), at + part.length), 0);
    return passing;
  }

  /** Returns the columns for each page, or undefined if one is missing. */
  *#columnsOf(
    segment: Segment,
    names: readonly string[],
    pages: readonly number[],
  ): Reads<(readonly Column[] | undefined)[]> {
    const byName: (readonly (Column | undefined)[])[] = [];
    for (const name of names) byName.push(yield* this.#columns.read(segment, name, pages));
    return pages.map((_, i) => {
      const columns = byName.map((each) => each[i]);
      return columns.every((column) => column !== undefined) ? columns : undefined;
    });
  }
}

export function* allRuns(end: number): Generator<SlotRun, void> {
  for (let page = 0; page * pageSlots < end; page++) {
    const first = page * pageSlots;
    const slots = new Int32Array(Math.min(pageSlots, end - first));
    for (let i = 0; i < slots.length; i++) slots[i] = first + i;
    yield { page, slots };
  }
}

/** @param slots In ascending order. */
function* runsOf(slots: Int32Array): Generator<SlotRun, void> {
  for (let start = 0, end = 0; start < slots.length; start = end) {
    const page = Math.floor(slots[start]! / pageSlots);
    while (end < slots.length && slots[end]! < (page + 1) * pageSlots) end++;
    yield { page, slots: slots.subarray(start, end) };
  }
}

/** Groups the items whose pages are read together. */
function* inGroups<T>(items: Iterable<T>): Generator<readonly T[], void> {
  let group: T[] = [];
  for (const item of items) {
    if (group.push(item) < pagesAtOnce) continue;
    yield group;
    group = [];
  }
  if (group.length > 0) yield group;
}

/** Returns the positions of the wanted hits, by segment and page. */
function positionsByPage(
  hits: readonly SegmentHit[],
  isWanted: (hit: SegmentHit) => boolean,
): Map<Segment, Map<number, number[]>> {
  const bySegment = new Map<Segment, Map<number, number[]>>();
  hits.forEach((hit, at) => {
    if (!isWanted(hit)) return;
    const { segment, slot } = hit;
    let byPage = bySegment.get(segment);
    if (byPage === undefined) bySegment.set(segment, (byPage = new Map()));
    const page = Math.floor(slot / pageSlots);
    if (byPage.get(page)?.push(at) === undefined) byPage.set(page, [at]);
  });
  return bySegment;
}

/** The slots of each segment are in ascending order. */
function slotsBySegment(hits: readonly SegmentHit[]): [Segment, Int32Array][] {
  const slots = new Map<Segment, number[]>();
  for (const { segment, slot } of hits)
    if (slots.get(segment)?.push(slot) === undefined) slots.set(segment, [slot]);
  return Array.from(slots, ([segment, own]) => [segment, Int32Array.from(own).sort()]);
}
