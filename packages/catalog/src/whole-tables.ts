import { themisError, type TablePlacement } from '@themisdb/protocol';
import {
  homeOfNamespace,
  rangesOfHome,
  ringRangeOfPrefix,
  shardName,
  transitHome,
  wholeHome,
  type ShardMap,
  type TokenRange,
} from '@themisdb/sharding';
import { CatalogIndex, type Catalog, type CollectionInfo, type CollectionSpec } from './catalog.ts';

/** Whether an entry can have rows. Views, types and routines are only definitions. */
export function holdsData({ sql }: Pick<CollectionInfo, 'sql'>): boolean {
  return [undefined, 'materialized view', 'sequence'].includes(sql?.kind);
}

/** Whether SQL keeps such a collection whole unless it is told otherwise. */
export function isWholeByDefault(spec: Omit<CollectionSpec, 'name'>): boolean {
  const { sql, columns, shardKey, type } = spec;
  if (sql === undefined || !holdsData(spec)) return false;
  return (
    sql.kind === 'sequence' || (columns !== undefined && shardKey === undefined && type !== 'edge')
  );
}

/** Lists the collections that have a home, by that home. */
export const byHome: CatalogIndex = new CatalogIndex(({ home }) =>
  home === undefined ? undefined : [home],
);
const divided = CatalogIndex.where((each) => each.home === undefined && holdsData(each));
const awayFromWhole = CatalogIndex.where((each) => each.home !== wholeHome && holdsData(each));

/** Whether a namespace has data, and all of it is in `wholeHome`. */
export function hasOnlyWholeTables(catalog: Catalog, namespace: string): boolean {
  return catalog.has(namespace, byHome, wholeHome) && !catalog.has(namespace, awayFromWhole);
}

/** Returns the home for a further whole table of a namespace. */
export function homeForWholeTable(catalog: Catalog, namespace: string): number {
  const homes = catalog.keys(namespace, byHome) as readonly number[];
  return homes.find((home) => home !== transitHome && home !== wholeHome) ?? wholeHome;
}

/** Returns the range of a namespace if all its data is there, because it is co-located or has been moved there. */
export function rangeOfNamespace(catalog: Catalog, namespace: string): TokenRange | undefined {
  if (!catalog.isColocated(namespace)) {
    const [home, second] = catalog.keys(namespace, byHome);
    if (home === undefined || home === wholeHome || second !== undefined) return undefined;
    if (home !== homeOfNamespace(namespace) || catalog.has(namespace, divided)) return undefined;
  }
  return ringRangeOfPrefix(namespace);
}

/** Whether a co-located namespace may have this collection. */
export function liesWithNamespace(collection: CollectionInfo): boolean {
  const { namespace, colocatedIn, home } = collection;
  return colocatedIn !== undefined || home === homeOfNamespace(namespace) || !holdsData(collection);
}

/** A co-located namespace admits no global index, so its backups could not be restored. @throws MOVE_REFUSED */
export function mustHaveNoGlobalIndex(collections: readonly CollectionInfo[]): void {
  for (const { name, indexes } of collections) {
    const index = indexes.find(({ global }) => global === true);
    if (index !== undefined)
      throw themisError('MOVE_REFUSED', {
        message: `"${name}" has the global index "${index.name}", so it cannot be co-located; replace that by an ordinary index`,
      });
  }
}

/** Whether a plan with these collections needs nothing but whole tables. */
export function areAllWhole(tables: readonly CollectionInfo[]): boolean {
  return tables.length > 0 && tables.every(({ home }) => home === wholeHome);
}

/** Returns a ring token of the shard that has all rows of a collection. Undefined if it is divided, or on its way. */
export function ringTokenOfWhole({ colocatedIn, home }: CollectionInfo): bigint | undefined {
  if (colocatedIn !== undefined) return ringRangeOfPrefix(colocatedIn).start;
  return home === undefined || home === transitHome ? undefined : rangesOfHome(home)[0]!.start;
}

export function placementOf(collection: CollectionInfo, map: ShardMap): TablePlacement {
  const token = ringTokenOfWhole(collection);
  if (token !== undefined) return { type: 'whole', shard: shardName(map.shardOf(token)) };
  return { type: collection.home === undefined ? 'divided' : 'moving' };
}
