import type { Value } from '@themisdb/base';
import type { IndexKind } from '../../contract/index-kind.ts';
import type {
  FilterTest,
  Reads,
  SearchFilter,
  SearchRequest,
  SlotSet,
} from '../../contract/search-index.ts';
import { valueColumnsOf, type ColumnDeps } from './load-column.ts';
import type { SegmentHit } from './merge-hits.ts';
import type { Segment } from './segment.ts';
import { narrowed } from './slot-sets.ts';
import type { ValueColumn } from './value-column.ts';

const testedRowsMax = 128;
const sliceSlots = 8192;

/** The parts of one search that use columns of exact values instead of records. Without a column, they do nothing. */
export class ColumnSearch {
  readonly #deps: ColumnDeps;
  readonly #kind: IndexKind;
  readonly #filters: readonly SearchFilter[];
  readonly #projection: SearchRequest['projection'];
  readonly #tests = new Map<SearchFilter, FilterTest>();

  constructor(deps: ColumnDeps, kind: IndexKind, { filters = [], projection }: SearchRequest) {
    this.#deps = deps;
    this.#kind = kind;
    this.#filters = kind.compileFilter === undefined ? [] : filters;
    this.#projection = projection;
  }

  /** Removes the slots that fail a selective filter, before the search starts. */
  *candidates(segment: Segment, visible: SlotSet): Reads<SlotSet> {
    let slots: Int32Array | undefined;
    for (const filter of this.#filters.filter(({ isSelective }) => isSelective)) {
      const columns = valueColumnsOf(this.#deps, segment, filter.paths, segment.count);
      if (columns === undefined) continue;
      slots ??= visible.few ?? new Int32Array(visible.end).map((_, slot) => slot);
      slots = yield* this.#passing(filter, columns, slots);
    }
    return slots === undefined ? visible : narrowed(visible, slots);
  }

  /** Removes the hits that fail one of the other filters. */
  *filter(hits: readonly SegmentHit[]): Reads<readonly SegmentHit[]> {
    let kept = hits;
    for (const filter of this.#filters.filter(({ isSelective }) => !isSelective))
      for (const [segment, slots] of slotsBySegment(kept)) {
        const columns = valueColumnsOf(this.#deps, segment, filter.paths, slots.length);
        if (columns === undefined) continue;
        const passing = new Set(yield* this.#passing(filter, columns, Int32Array.from(slots)));
        kept = kept.filter((hit) => hit.segment !== segment || passing.has(hit.slot));
      }
    return kept;
  }

  /** Returns the projected attributes of each hit, or undefined for a hit whose record must be read. */
  project(hits: readonly SegmentHit[]): (readonly Value[] | undefined)[] {
    const paths = this.#projection;
    if (paths === undefined) return [];
    const columns = new Map<Segment, readonly ValueColumn[] | undefined>();
    for (const [segment, slots] of slotsBySegment(hits))
      columns.set(segment, valueColumnsOf(this.#deps, segment, paths, slots.length));
    return hits.map(({ segment, slot }) => {
      const own = columns.get(segment);
      return own && valuesAt(own, slot);
    });
  }

  /** A filter on one attribute is tested once for each distinct value, unless there are fewer slots than values. */
  *#passing(
    filter: SearchFilter,
    columns: readonly ValueColumn[],
    slots: Int32Array,
  ): Reads<Int32Array> {
    const test = this.#tests.get(filter) ?? this.#kind.compileFilter!(filter.condition);
    this.#tests.set(filter, test);
    const first = columns[0]!;
    const { dictionary } = first;
    const isByValue = columns.length === 1 && dictionary.length <= slots.length;
    const fails = yield* isByValue
      ? failures(test, dictionary.length, (code) => (code === 0 ? undefined : [dictionary[code]!]))
      : failures(test, slots.length, (i) => valuesAt(columns, slots[i]!));
    const passing = new Int32Array(slots.length);
    let count = 0;
    for (let i = 0; i < slots.length; i++) {
      if (fails[isByValue ? first.codeAt(slots[i]!) : i] !== 1) passing[count++] = slots[i]!;
      if (i % sliceSlots === sliceSlots - 1) yield;
    }
    return passing.subarray(0, count);
  }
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

function valuesAt(columns: readonly ValueColumn[], slot: number): Value[] | undefined {
  const values = columns.map((column) => column.valueAt(slot));
  return values.includes(undefined) ? undefined : (values as Value[]);
}

function slotsBySegment(hits: readonly SegmentHit[]): Map<Segment, number[]> {
  const slots = new Map<Segment, number[]>();
  for (const { segment, slot } of hits)
    if (slots.get(segment)?.push(slot) === undefined) slots.set(segment, [slot]);
  return slots;
}
