// An index stores every field in ascending order, with nulls first. This file reads it in any other order of the same
// fields, such as `priority DESC, created NULLS LAST`, so that one index serves all directions.

import { compareValues, equalValues, thresholds, type Value } from '@themisdb/base';
import type { IndexEntry, IndexRange } from '@themisdb/storage';
import type { FieldOrder } from '@themisdb/planner';

type Entries = AsyncIterable<readonly IndexEntry[]>;

/** Reads a range in the order of the index. `readsAhead` is set if entries beyond the scan's limit may be needed. */
export type ReadRange = (range: IndexRange, reverse: boolean, readsAhead: boolean) => Entries;

export function compareInOrder(a: Value, b: Value, order: FieldOrder): number {
  const isFlipped = order.isNullLargest && (a === null || b === null);
  if (order.labels !== undefined && a !== null && b !== null)
    [a, b] = [order.labels.indexOf(a as string), order.labels.indexOf(b as string)];
  return isFlipped === order.descending ? compareValues(a, b) : compareValues(b, a);
}

/** Reads a range in the given order of the index's first fields. */
export function readInOrder(
  range: IndexRange,
  order: readonly FieldOrder[],
  read: ReadRange,
): Entries {
  const { equal, lower, upper } = range;
  const field = order[equal.length];
  if (field === undefined) return read(range, order.at(-1)?.descending === true, false);
  const hasNulls =
    (lower === undefined || (lower.value === null && lower.inclusive)) && upper?.value !== null;
  if (field.isNullLargest && hasNulls) return withNullsMoved(range, order, read);
  const isStoredOrder = order
    .slice(equal.length + 1)
    .every(({ descending, isNullLargest }) => descending === field.descending && !isNullLargest);
  return isStoredOrder ? read(range, field.descending, false) : byGroups(range, order, read);
}

async function* withNullsMoved(
  range: IndexRange,
  order: readonly FieldOrder[],
  read: ReadRange,
): Entries {
  const parts: IndexRange[] = [
    { ...range, lower: { value: null, inclusive: false } },
    { equal: [...range.equal, null] },
  ];
  if (order[range.equal.length]!.descending) parts.reverse();
  for (const part of parts) yield* readInOrder(part, order, read);
}

/** Follows the first free field, and brings each group of entries in which it is equal into the order of the others. */
async function* byGroups(
  whole: IndexRange,
  order: readonly FieldOrder[],
  read: ReadRange,
): Entries {
  const at = whole.equal.length;
  const { descending } = order[at]!;
  const compare = (a: IndexEntry, b: IndexEntry): number => {
    let result = 0;
    for (let i = at; i < order.length && result === 0; i++)
      result = compareInOrder(a.values[i]!, b.values[i]!, order[i]!);
    return result;
  };
  for (let range = whole; ;) {
    let group: IndexEntry[] = [];
    for await (const batch of read(range, descending, true)) {
      const entries = [...group, ...batch];
      const last = entries.at(-1)?.values[at] ?? null;
      group = entries.splice(
        entries.findLastIndex(({ values }) => !equalValues(values[at]!, last)) + 1,
      );
      yield entries.sort(compare);
      if (group.length > thresholds.sortedEntriesMax) break;
    }
    if (group.length <= thresholds.sortedEntriesMax) return yield group.sort(compare);
    const value = group[0]!.values[at]!;
    yield* readInOrder({ equal: [...whole.equal, value] }, order, read);
    range = after(range, value, descending);
    if (isEmpty(range)) return;
  }
}

/** The part of a range that a scan has yet to read after the entries with `value`. */
export function after(range: IndexRange, value: Value, descending: boolean): IndexRange {
  return { ...range, [descending ? 'upper' : 'lower']: { value, inclusive: false } };
}

export function isEmpty({ lower, upper }: Omit<IndexRange, 'equal'>): boolean {
  if (lower === undefined || upper === undefined) return false;
  const order = compareValues(lower.value, upper.value);
  return order > 0 || (order === 0 && !(lower.inclusive && upper.inclusive));
}
