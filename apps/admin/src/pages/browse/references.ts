import type { CollectionBody } from '@themisdb/protocol';
import { writeFilters, type Filter } from '../../components/filters/filters.ts';
import { columnPairs } from '../../lib/tables.ts';
import { pathTo } from '../../routing/address.ts';

/** Returns the address of the row that a column references. A key that contains a null references nothing. */
export function referencePath(
  { namespace, foreignKeys = [] }: CollectionBody,
  column: string,
  valueOf: (column: string) => unknown,
): string | undefined {
  // A column such as a tenant's id can be part of several keys. The shortest describes it best.
  const [key] = foreignKeys
    .filter((each) => columnPairs(each).some((pair) => pair.column === column))
    .sort((a, b) => columnPairs(a).length - columnPairs(b).length);
  if (key === undefined) return undefined;
  const filters = columnPairs(key).map((pair): Filter => ({
    field: pair.references,
    operator: '==',
    value: valueOf(pair.column) ?? null,
  }));
  if (filters.some(({ value }) => value === null)) return undefined;
  return pathTo(['browse', namespace, key.references.collection], {
    filter: writeFilters(filters),
  });
}
