/** The budget of one shrink: the total number of items passed to the predicate over all attempts. */
const ITEMS_MAX = 200_000;

/**
 * Removes groups of items while `isStillFailing` holds for the remainder: first halves, then quarters
 * and so on (Zeller's ddmin, using complements). Tiers of groups are tried in order. The groups are
 * recomputed after each tier, because they depend on the remaining items.
 */
export function shrink<Item>(
  items: readonly Item[],
  tiersOf: (items: readonly Item[]) => readonly (readonly (readonly Item[])[])[],
  isStillFailing: (items: readonly Item[]) => boolean,
): readonly Item[] {
  let left = items;
  let itemsTried = 0;
  const without = (groups: readonly (readonly Item[])[]): boolean => {
    if (itemsTried >= ITEMS_MAX) return false;
    const gone = new Set(groups.flat());
    const rest = left.filter((item) => !gone.has(item));
    if (rest.length === left.length) return false;
    itemsTried += rest.length;
    if (!isStillFailing(rest)) return false;
    left = rest;
    return true;
  };
  const removeAll = (): boolean => {
    const sizeBefore = left.length;
    const tierCount = tiersOf(left).length;
    for (let tier = 0; tier < tierCount; tier++) removeFrom(tiersOf(left)[tier] ?? [], without);
    return left.length < sizeBefore;
  };
  while (removeAll()) continue;
  return left;
}

/** Tries to remove each group, first in large batches and finally alone. */
function removeFrom<Group>(
  groups: readonly Group[],
  without: (groups: readonly Group[]) => boolean,
): void {
  for (let size = groups.length; size >= 1; size = Math.floor(size / 2)) {
    let rest: readonly Group[] = groups;
    for (let at = 0; at < rest.length;) {
      const chunk = rest.slice(at, at + size);
      if (without(chunk)) {
        rest = [...rest.slice(0, at), ...rest.slice(at + size)];
      } else at += size;
    }
    groups = rest;
  }
}
