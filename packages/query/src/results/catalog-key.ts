import type { Catalog } from '@themisdb/catalog';

/** Identifies the visible catalog, so that only callers who see the same collections share cached results. */
export function catalogKey(catalog: Catalog): string {
  if (catalog.isPartial !== true) return String(catalog.version);
  if (catalog.reader !== undefined) return `${catalog.version}:${catalog.reader.key}`;
  const visible = catalog.namespaces().flatMap((namespace) => catalog.collections(namespace));
  return `${catalog.version}:${visible.map(({ id }) => id).join()}`;
}
