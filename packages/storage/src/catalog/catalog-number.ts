import { concatBytes, crc32c } from '@themisdb/base';
import { encodeAnalyzers } from './analyzers.ts';
import { encodeEntry } from './catalog-codec.ts';
import type { CatalogView } from './catalog.ts';
import { encodeGraphs } from './graphs.ts';

const known = new WeakMap<CatalogView, number>();

/** Returns a checksum of the catalog's contents, by which the catalogs of two shards can be compared. */
export function catalogNumber(catalog: CatalogView): number {
  let number = known.get(catalog);
  if (number !== undefined) return number;
  const { entries, named } = catalog.content;
  const all = [...entries].sort((a, b) => a.info.id - b.info.id);
  number = crc32c(
    concatBytes(
      ...all.map(encodeEntry),
      encodeGraphs(named.graphs),
      encodeAnalyzers(named.analyzers),
    ),
  );
  known.set(catalog, number);
  return number;
}
