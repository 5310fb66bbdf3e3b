import type { CollectionInfo } from '@themisdb/catalog';
import type { Comparison } from '../../contract/search-index.ts';
import { ownerBytes } from '../../format/keys.ts';
import { CommittedRecord } from '../../format/record.ts';
import type { ReadViews } from '../../mvcc/read-views.ts';
import { ComparedColumn, type Column } from './column.ts';
import { segmentsAt } from './layout.ts';
import type { Segment } from './segment.ts';
import type { SegmentedIndex } from './segmented-index.ts';
import { ValueColumn } from './value-column.ts';

const columnsMax = 16;
const batchEntries = 256;

export interface ColumnDeps {
  readonly views: ReadViews;
  readonly collection: CollectionInfo;
  readonly index: SegmentedIndex;
  /** Whether the memory budget has room for an optional cache of this size. */
  readonly canSpare: (bytes: number) => boolean;
}

/**
 * Returns a segment's column for a filtered attribute, if it is loaded. The first search that filters by the
 * attribute starts loading the column. A column that could not be loaded is never used.
 */
export function columnOf(
  deps: ColumnDeps,
  segment: Segment,
  [steps, , , ofElements]: Comparison,
): ComparedColumn | undefined {
  const name = JSON.stringify([steps, ofElements, fieldOf(deps.collection, steps)]);
  const known = segment.columns.get(name) as ComparedColumn | undefined;
  if (known !== undefined) return known.isLoaded ? known : undefined;
  if (hasRoom(deps, segment, ComparedColumn))
    startLoading(
      deps,
      segment,
      name,
      new ComparedColumn(deps.collection, steps, ofElements, segment.count),
    );
  return undefined;
}

/** By segment and column, the records that searches have read because the column was missing. */
const demands = new WeakMap<Segment, Map<string, number>>();
const demandsMax = 64;
/** A load reads all records of a segment, so it starts only after searches have read this share of that number. */
const demandShare = 1 / 4;

/**
 * Returns a segment's columns of exact values, if all of them are loaded.
 *
 * @param records The number of records that the caller reads otherwise.
 */
export function valueColumnsOf(
  deps: ColumnDeps,
  segment: Segment,
  paths: readonly (readonly string[])[],
  records: number,
): readonly ValueColumn[] | undefined {
  const { collection, canSpare } = deps;
  const loaded = paths.flatMap((steps) => {
    const name = JSON.stringify([steps, 'values', fieldOf(collection, steps)]);
    const known = segment.columns.get(name) as ValueColumn | undefined;
    if (known !== undefined) return known.isLoaded ? [known] : [];
    if (isInDemand(segment, name, records) && hasRoom(deps, segment, ValueColumn))
      startLoading(
        deps,
        segment,
        name,
        new ValueColumn(collection, steps, segment.count, canSpare),
      );
    return [];
  });
  return loaded.length === paths.length ? loaded : undefined;
}

function isInDemand(segment: Segment, name: string, records: number): boolean {
  const byName = demands.get(segment) ?? new Map<string, number>();
  demands.set(segment, byName);
  const total = (byName.get(name) ?? 0) + records;
  if (total >= demandShare * segment.count) {
    byName.delete(name);
    return true;
  }
  if (byName.size >= demandsMax) byName.clear();
  byName.set(name, total);
  return false;
}

function hasRoom(
  deps: ColumnDeps,
  { columns, count }: Segment,
  kind: typeof ComparedColumn | typeof ValueColumn,
): boolean {
  const existing = [...columns.values()].filter((column) => column instanceof kind);
  return existing.length < columnsMax && deps.canSpare(8 * count);
}

function startLoading(deps: ColumnDeps, segment: Segment, name: string, column: Column): void {
  segment.columns.set(name, column);
  deps.index.inBackground(() => load(deps, segment, column));
}

/** Reads the values from the current records. The slots of superseded versions stay unknown, and pass all filters. */
async function load(
  { views, collection, index }: ColumnDeps,
  segment: Segment,
  column: Column,
): Promise<void> {
  const { store } = index;
  store.mustBeCurrent();
  const view = views.current;
  const pin = index.pin(view.index);
  view.hold();
  try {
    const snapshot = view.snapshot();
    const next = segment.ownerPages();
    const all = await store.run(segmentsAt(pin.layout, view.index));
    const visible = all.find((each) => each.segment === segment)?.visible;
    if (visible === undefined) return;
    for (let page = await store.run(next()); page !== undefined; page = await store.run(next())) {
      const { owners, slots } = page;
      const wanted = Array.from(slots, (_, i) => i).filter((i) => visible.has(slots[i]!));
      while (wanted.length > 0) {
        const some = wanted.splice(-batchEntries);
        const asked = some.map((i) => owners.subarray(i * ownerBytes, (i + 1) * ownerBytes));
        for (const [n, { key, value }] of (await index.readRecords(asked, snapshot)).entries())
          column.put(slots[some[n]!]!, new CommittedRecord(collection, key, value!));
      }
    }
    column.isLoaded = true;
  } finally {
    view.release();
    pin.release();
  }
}

/** Returns the position of a table's column in its packed rows. It tells the column from an earlier one of that name. */
export function fieldOf({ layout }: CollectionInfo, steps: readonly string[]): number | undefined {
  return layout?.slots.findIndex(({ name }) => name === steps[0]);
}
