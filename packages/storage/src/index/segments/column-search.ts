import type { Value } from '@themisdb/base';
import type { IndexKind } from '../../contract/index-kind.ts';
import type {
  Cached,
  Comparison,
  FilterTest,
  Reads,
  SearchFilter,
  SearchRequest,
  SlotSet,
} from '../../contract/search-index.ts';
import { keyOf, testOf, type Column } from './column.ts';
import { DiskSegment } from './disk-segment.ts';
import { columnNameOf, columnsOf, type ColumnDeps } from './load-column.ts';
import type { SegmentHit } from './merge-hits.ts';
import type { Segment } from './segment.ts';
import { narrowed, withCacheKey } from './slot-sets.ts';

const testedRowsMax = 128;
const sliceEntries = 8192;
/** A selection is cached only if it keeps at most this share of a segment, so that it displaces few blocks. */
const cachedShareMax = 1 / 16;
const keyLengthMax = 10_000;

interface CachedSelection extends Cached {
  readonly slots: SlotSet;
}

/** The parts of one search that use columns instead of records. Without a column, they do nothing. */
export class ColumnSearch {
  readonly #deps: ColumnDeps;
  readonly #kind: IndexKind;
  readonly #where: readonly Comparison[];
  readonly #filters: readonly SearchFilter[];
  readonly #projection: SearchRequest['projection'];
  readonly #tests = new Map<SearchFilter, FilterTest>();

  constructor(
    deps: ColumnDeps,
    kind: IndexKind,
    { where = [], filters = [], projection }: SearchRequest,
  ) {
    this.#deps = deps;
    this.#kind = kind;
    this.#where = where;
    this.#filters = kind.compileFilter === undefined ? [] : filters;
    this.#projection = projection;
  }

  /**
   * Removes the slots that fail a comparison or a selective filter, before the search starts. A small selection from an
   * immutable segment is cached. From its second use on it has a cache key, so that the index can cache derived data too.
   *
   * @param among The candidates in ascending order. Default: all slots.
   */
  *candidates(segment: Segment, visible: SlotSet, among: Int32Array | undefined): Reads<SlotSet> {
    const conditions = [...this.#where, ...this.#filters.filter(({ isSelective }) => isSelective)];
    const cache =
      conditions.length > 0 && among === undefined && segment instanceof DiskSegment
        ? segment.cache
        : undefined;
    const key = cache && this.#selectionKeyOf(conditions, visible);
    const known = key === undefined ? undefined : (cache!.get(key) as CachedSelection | undefined);
    if (known !== undefined) return known.slots;
    let few = among;
    let isComplete = true;
    for (const condition of conditions) {
      const columns = columnsOf(this.#deps, segment, pathsOf(condition), segment.count);
      if (columns === undefined) isComplete = false;
      else if ('paths' in condition)
        few = yield* this.#passing(condition, columns, few, visible.end);
      else few = yield* compared(condition, columns[0]!, few, visible.end);
    }
    if (few === undefined) return visible;
    const slots = narrowed(visible, few);
    if (key !== undefined && isComplete && few.length <= cachedShareMax * segment.count) {
      const entry: CachedSelection = {
        slots: withCacheKey(slots),
        byteLength: few.byteLength + 500,
      };
      cache!.set(key, entry);
    }
    return slots;
  }

  #selectionKeyOf(
    conditions: readonly (Comparison | SearchFilter)[],
    { at }: SlotSet,
  ): string | undefined {
    const parts = conditions.map((each) => [
      'paths' in each ? each.condition : each,
      pathsOf(each).map((steps) => columnNameOf(this.#deps.collection, steps)),
    ]);
    return at === undefined ? undefined : keyOf(['selection', at, parts], keyLengthMax);
  }

  /** Removes the hits that fail one of the other filters. */
  *filter(hits: readonly SegmentHit[]): Reads<readonly SegmentHit[]> {
    let kept = hits;
    for (const filter of this.#filters.filter(({ isSelective }) => !isSelective))
      for (const [segment, slots] of slotsBySegment(kept)) {
        const columns = columnsOf(this.#deps, segment, filter.paths, slots.length);
        if (columns === undefined) continue;
        const passing = new Set(
          yield* this.#passing(filter, columns, Int32Array.from(slots), segment.count),
        );
        kept = kept.filter((hit) => hit.segment !== segment || passing.has(hit.slot));
      }
    return kept;
  }

  /** Returns the projected attributes of each hit, or undefined for a hit whose record must be read. */
  project(hits: readonly SegmentHit[]): (readonly Value[] | undefined)[] {
    const paths = this.#projection;
    if (paths === undefined) return [];
    const columns = new Map<Segment, readonly Column[] | undefined>();
    for (const [segment, slots] of slotsBySegment(hits))
      columns.set(segment, columnsOf(this.#deps, segment, paths, slots.length));
    return hits.map(({ segment, slot }) => {
      const own = columns.get(segment);
      return own && valuesAt(own, slot);
    });
  }

  /** A filter on one attribute is tested once for each distinct value, unless there are fewer slots than values. */
  *#passing(
    filter: SearchFilter,
    columns: readonly Column[],
    given: Int32Array | undefined,
    end: number,
  ): Reads<Int32Array> {
    const test = this.#tests.get(filter) ?? this.#kind.compileFilter!(filter.condition);
    this.#tests.set(filter, test);
    const first = columns[0]!;
    const { dictionary } = first;
    if (columns.length === 1 && first.isCoded && dictionary.length <= (given?.length ?? end)) {
      const rowOf = (code: number): Value[] | undefined =>
        code === 0 ? undefined : [dictionary[code]!];
      return first.select(given, end, yield* failures(test, dictionary.length, rowOf));
    }
    const slots = given ?? new Int32Array(end).map((_, slot) => slot);
    const fails = yield* failures(test, slots.length, (i) => valuesAt(columns, slots[i]!));
    return slots.filter((_, i) => fails[i] === 0);
  }
}

function pathsOf(condition: Comparison | SearchFilter): SearchFilter['paths'] {
  return 'paths' in condition ? condition.paths : [condition[0]];
}

function* compared(
  comparison: Comparison,
  column: Column,
  given: Int32Array | undefined,
  end: number,
): Reads<Int32Array> {
  const accepts = testOf(comparison);
  const { dictionary } = column;
  const fails = new Uint8Array(dictionary.length);
  for (let code = 1; code < fails.length; code++) {
    if (!accepts(dictionary[code]!)) fails[code] = 1;
    if (code % sliceEntries === 0) yield;
  }
  return column.select(given, end, fails, accepts);
}

/** Marks the rows that fail a test with 1. An unknown row passes. */
function* failures(
  test: FilterTest,
  count: number,
  rowAt: (position: number) => Value[] | undefined,
): Reads<Uint8Array> {
  const fails = new Uint8Array(count);
  for (let start = 0; start < count; start += testedRowsMax) {
    const positions: number[] = [];
    const rows: Value[][] = [];
    for (let i = start; i < Math.min(count, start + testedRowsMax); i++) {
      const row = rowAt(i);
      if (row === undefined) continue;
      positions.push(i);
      rows.push(row);
    }
    test(rows).forEach((passes, i) => (fails[positions[i]!] = Number(!passes)));
    yield;
  }
  return fails;
}

function valuesAt(columns: readonly Column[], slot: number): Value[] | undefined {
  const values = columns.map((column) => column.valueAt(slot));
  return values.includes(undefined) ? undefined : (values as Value[]);
}

function slotsBySegment(hits: readonly SegmentHit[]): Map<Segment, number[]> {
  const slots = new Map<Segment, number[]>();
  for (const { segment, slot } of hits)
    if (slots.get(segment)?.push(slot) === undefined) slots.set(segment, [slot]);
  return slots;
}
