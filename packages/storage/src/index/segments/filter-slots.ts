import type { Cached, Comparison, SlotSet } from '../../contract/search-index.ts';
import { selectionKeyOf } from './column.ts';
import { DiskSegment } from './disk-segment.ts';
import { columnOf, fieldOf, type ColumnDeps } from './load-column.ts';
import type { Segment } from './segment.ts';
import { narrowed, withCacheKey } from './slot-sets.ts';

/** A filter is cached only if it keeps at most this share of a segment, so that it displaces few blocks. */
const cachedShareMax = 1 / 16;

interface CachedFilter extends Cached {
  readonly slots: SlotSet;
}

/**
 * Returns the visible slots of a segment that may pass all comparisons. The result of a selective filter on an immutable
 * segment is cached. From its second use on it has a cache key, so that the index can cache derived data as well.
 *
 * @param among The candidates in ascending order. Default: all slots.
 */
export function filterSlots(
  deps: ColumnDeps,
  { segment, visible }: { readonly segment: Segment; readonly visible: SlotSet },
  where: readonly Comparison[],
  among: Int32Array | undefined,
): SlotSet {
  if (where.length === 0) return among === undefined ? visible : narrowed(visible, among);
  const cache = among === undefined && segment instanceof DiskSegment ? segment.cache : undefined;
  const key =
    cache &&
    `filter ${visible.at} ${where.flatMap((each) => [selectionKeyOf(each), fieldOf(deps.collection, each[0])]).join(' ')}`;
  const known = cache?.get(key!) as CachedFilter | undefined;
  if (known !== undefined) return known.slots;
  let few = among;
  let isComplete = true;
  for (const comparison of where) {
    const column = columnOf(deps, segment, comparison);
    if (column === undefined) isComplete = false;
    else few = column.select(comparison, few, visible.end);
  }
  if (few === undefined) return visible;
  const slots = narrowed(visible, few);
  if (cache !== undefined && isComplete && few.length <= cachedShareMax * segment.count) {
    const entry: CachedFilter = { slots: withCacheKey(slots), byteLength: few.byteLength + 500 };
    cache.set(key!, entry);
  }
  return slots;
}
