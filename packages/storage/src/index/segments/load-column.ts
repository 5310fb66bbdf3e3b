import type { CollectionInfo } from '@themisdb/catalog';
import type { Comparison } from '../../contract/search-index.ts';
import { ownerBytes } from '../../format/keys.ts';
import { CommittedRecord } from '../../format/record.ts';
import type { ReadViews } from '../../mvcc/read-views.ts';
import { Column } from './column.ts';
import { segmentsAt } from './layout.ts';
import type { Segment } from './segment.ts';
import type { SegmentedIndex } from './segmented-index.ts';

const columnsMax = 16;
const batchEntries = 256;

export interface ColumnDeps {
  readonly views: ReadViews;
  readonly collection: CollectionInfo;
  readonly index: SegmentedIndex;
  /** Whether the memory budget has room for an optional cache of this size. */
  canSpare(bytes: number): boolean;
}

/**
 * Returns a segment's column for a filtered attribute, if it is loaded. The first search that filters by the
 * attribute starts loading the column. A column that could not be loaded is never used.
 */
export function columnOf(
  deps: ColumnDeps,
  segment: Segment,
  [steps, , , ofElements]: Comparison,
): Column | undefined {
  const name = JSON.stringify([steps, ofElements, fieldOf(deps.collection, steps)]);
  const known = segment.columns.get(name);
  if (known !== undefined) return known.isLoaded ? known : undefined;
  if (segment.columns.size >= columnsMax || !deps.canSpare(8 * segment.count)) return undefined;
  const column = new Column(deps.collection, steps, ofElements, segment.count);
  segment.columns.set(name, column);
  deps.index.inBackground(() => load(deps, segment, column));
  return undefined;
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
