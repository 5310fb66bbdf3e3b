import type { Catalog } from '@themisdb/catalog';

/** Equal for the callers who see the same collections, and can therefore share plans. */
export function readerKey({ reader }: Catalog): string {
  return reader === undefined ? '' : `:${reader.key}`;
}

/** Identifies one version of the visible catalog. */
export function catalogKey(catalog: Catalog): string {
  return catalog.version + readerKey(catalog);
}
