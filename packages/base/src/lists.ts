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
