import type { CollectionInfo } from '@themisdb/catalog';
import { ownerBytes } from '../../format/keys.ts';
import { CommittedRecord } from '../../format/record.ts';
import type { ReadViews } from '../../mvcc/read-views.ts';
import { Column } from './column.ts';
import { segmentsAt } from './layout.ts';
import type { Segment } from './segment.ts';
import type { SegmentedIndex } from './segmented-index.ts';

const columnsMax = 32;
const batchEntries = 256;

export interface ColumnDeps {
  readonly views: ReadViews;
  readonly collection: CollectionInfo;
  readonly index: SegmentedIndex;
  /** Whether the memory budget has room for an optional cache of this size. */
  readonly canSpare: (bytes: number) => boolean;
}

/** By segment and column, the records that searches have read because the column was missing. */
const demands = new WeakMap<Segment, Map<string, number>>();
const demandsMax = 64;
/** A load reads all records of a segment, so it starts only after searches have read this share of that number. */
const demandShare = 1 / 4;

/**
 * Returns a segment's columns, if all of them are loaded. A column that could not be loaded is never used.
 *
 * @param records The number of records that the caller reads otherwise.
 */
export function columnsOf(
  deps: ColumnDeps,
  segment: Segment,
  paths: readonly (readonly string[])[],
  records: number,
): readonly Column[] | undefined {
  const { collection, canSpare } = deps;
  const { columns, count } = segment;
  const added: Column[] = [];
  const found = paths.map((steps) => {
    const name = columnNameOf(collection, steps);
    if (
      !columns.has(name) &&
      isInDemand(segment, name, records) &&
      columns.size < columnsMax &&
      canSpare(8 * count)
    ) {
      const column = new Column(collection, steps, count, canSpare);
      columns.set(name, column);
      added.push(column);
    }
    return columns.get(name);
  });
  if (added.length > 0) deps.index.inBackground(() => load(deps, segment, added));
  return found.every((column): column is Column => column?.isLoaded === true) ? found : undefined;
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

/** Reads the values from the current records. The slots of superseded versions stay unknown, and pass all filters. */
async function load(
  { views, collection, index }: ColumnDeps,
  segment: Segment,
  columns: readonly Column[],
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
        for (const [n, { key, value }] of (await index.readRecords(asked, snapshot)).entries()) {
          const record = new CommittedRecord(collection, key, value!);
          for (const column of columns) column.put(slots[some[n]!]!, record);
        }
      }
    }
    for (const column of columns) column.isLoaded = true;
  } finally {
    view.release();
    pin.release();
  }
}

/** Includes the position of a table's column in its packed rows, which tells it from an earlier column of that name. */
export function columnNameOf({ layout }: CollectionInfo, steps: readonly string[]): string {
  return JSON.stringify([steps, layout?.slots.findIndex(({ name }) => name === steps[0])]);
}
