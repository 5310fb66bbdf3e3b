import { themisError } from '@themisdb/protocol';
import type { Catalog, CollectionInfo, ForeignKeySpec } from '../contract/catalog.ts';
import { columnPairsOf, isUniqueOn } from './keys.ts';

/** A foreign key and the collection that declares it. */
export interface Reference {
  readonly from: CollectionInfo;
  readonly key: ForeignKeySpec;
}

/** Returns the foreign keys of other collections that refer to a collection. */
export function referencesTo(catalog: Catalog, { namespace, name }: CollectionInfo): Reference[] {
  return referencesIn(catalog, namespace).filter(
    ({ from, key }) => key.references.collection === name && from.name !== name,
  );
}

function referencesIn(catalog: Catalog, namespace: string): Reference[] {
  return catalog
    .collections(namespace)
    .flatMap((from) => from.foreignKeys?.map((key) => ({ from, key })) ?? []);
}

/** Whether the target of a foreign key exists and is unique. */
export function hasTarget(catalog: Catalog, { from, key }: Reference): boolean {
  const { collection, column = '_key' } = key.references;
  const to = catalog.find(from.namespace, collection);
  if (to === undefined || column === '_key') return to !== undefined;
  const scope = key.includesShardKey === true ? to.shardKey : undefined;
  const columns = columnPairsOf(key).map(({ references }) => references);
  return isUniqueOn(to, columns, scope);
}

/** @throws FOREIGN_KEY_VIOLATION if a foreign key of the namespace lacks its target. */
export function mustHaveTargets(catalog: Catalog, namespace: string): void {
  const broken = referencesIn(catalog, namespace).find((each) => !hasTarget(catalog, each));
  if (broken === undefined) return;
  const { collection, column } = broken.key.references;
  const needed =
    column === undefined
      ? `the collection ${collection}`
      : `a unique index on ${collection}.${column}`;
  throw dependency(broken, `needs ${needed}`);
}

/** The error for a change that a foreign key forbids. */
export function dependency({ from, key }: Reference, why: string, way = ''): Error {
  return themisError('FOREIGN_KEY_VIOLATION', {
    message: `the foreign key ${from.name}.${key.column} ${why}: ${way}remove it from the foreignKeys of ${from.name} first`,
    details: { collection: from.name, column: key.column, references: key.references },
  });
}

/** @throws FOREIGN_KEY_VIOLATION if another collection has a foreign key to this one. */
export function mustBeTruncatable(catalog: Catalog, collection: CollectionInfo): void {
  const [reference] = referencesTo(catalog, collection);
  if (reference === undefined) return;
  const { name } = collection;
  throw dependency(
    reference,
    `forbids truncating ${name}`,
    `run FOR row IN ${name} REMOVE row IN ${name} instead, or `,
  );
}
