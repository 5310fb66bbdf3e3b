/** The empty list, for results and fields that seldom have items. */
export const noItems: readonly never[] = [];

/**
 * Appends an item, and returns the list to use from now on. `push` makes room for 17 items in an empty array, which is
 * wasted on the many short-lived lists that get only one.
 */
export function appended<T>(list: T[] | undefined, item: T): T[] {
  if (list === undefined || list.length === 0) return [item];
  list.push(item);
  return list;
}

/** Finds the length of the prefix that passes `test`, by binary search. No later item may pass it. */
export function countWhile<T>(items: readonly T[], test: (item: T) => boolean): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (test(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
