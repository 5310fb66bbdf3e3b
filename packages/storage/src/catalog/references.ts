import { themisError } from '@themisdb/protocol';
import type { Catalog, CollectionInfo, ForeignKeySpec } from '@themisdb/catalog';
import type { CatalogView } from './catalog.ts';
import { columnPairsOf, isUniqueOn } from './keys.ts';
import { catalogAfter, entriesOfStep, type SchemaStep } from './schema-step.ts';

/** A foreign key and the collection that declares it. */
export interface Reference {
  readonly from: CollectionInfo;
  readonly key: ForeignKeySpec;
}

/** Returns the foreign keys of other collections that refer to a collection. */
export function referencesTo(catalog: Catalog, { namespace, name }: CollectionInfo): Reference[] {
  return referencesIn(catalog, namespace, (from, to) => to === name && from !== name);
}

function referencesIn(
  catalog: Catalog,
  namespace: string,
  isWanted: (from: string, to: string) => boolean,
): Reference[] {
  const found: Reference[] = [];
  for (const from of catalog.collections(namespace))
    for (const key of from.foreignKeys ?? [])
      if (isWanted(from.name, key.references.collection)) found.push({ from, key });
  return found;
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

/** @throws FOREIGN_KEY_VIOLATION if a foreign key from or to a collection of the step lacks its target afterwards. */
export function mustHaveTargets(
  before: CatalogView,
  step: Extract<SchemaStep, { type: 'collection' }>,
): void {
  const catalog = catalogAfter(before, step);
  const names = new Set(entriesOfStep(step).map(({ info }) => info.name));
  const broken = referencesIn(
    catalog,
    step.entry.info.namespace,
    (from, to) => names.has(from) || names.has(to),
  ).find((each) => !hasTarget(catalog, each));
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
