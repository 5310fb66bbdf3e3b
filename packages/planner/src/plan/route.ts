import { readsGlobalEntries } from '@themisdb/storage';
import type { Route, ScanNode } from './node.ts';
import { variablesOf } from './variables.ts';

/**
 * Returns the condition (route) from which a scan computes the shard key values to read, if there is
 * one. A hash join builds its table only once, so it can use only a condition whose value is the same
 * for all outer rows.
 */
export function routeOf({ access, routes }: ScanNode): Route | undefined {
  if (access.type === 'primary') return undefined;
  return access.type === 'hash' ? routes?.find(isFixed) : routes?.[0];
}

/** Whether a route depends on bind parameters alone, and so is the same for a whole execution. */
export function isFixed({ value }: Route): boolean {
  return [...variablesOf(value)].every((name) => name.startsWith('@'));
}

/** Whether an access path looks up entries by value in a global index, and so needs only the shard of that value. */
export function usesGlobalIndex(access: ScanNode['access']): boolean {
  return (
    access.type === 'index' &&
    access.ranges.some(({ index, equal }) => readsGlobalEntries(index, equal.length))
  );
}
