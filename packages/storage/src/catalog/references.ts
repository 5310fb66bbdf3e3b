import { themisError } from '@themisdb/protocol';
import {
  shownNameIn,
  shownNameOf,
  partitionTree,
  type Catalog,
  type CollectionInfo,
  type ForeignKeySpec,
  referrersOf,
} from '@themisdb/catalog';
import { runsCode } from '../contract/stored-code.ts';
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
  return referrersOf(catalog, { namespace, name })
    .flatMap(referencesFrom)
    .filter(({ from, key }) => key.references.collection === name && from.name !== name);
}

/** The tables with triggers that a write to a table can reach, also by the actions of foreign keys. */
export function triggeredTables(table: CollectionInfo, catalog: Catalog): CollectionInfo[] {
  const reached = new Set(partitionTree(table, catalog));
  for (const each of reached)
    for (const { from, key } of referencesTo(catalog, each))
      if ([key.onDelete, key.onUpdate].some((action) => /^(cascade|set)/.test(action ?? '')))
        reached.add(from);
  return [...reached].filter(runsCode);
}

function referencesFrom(from: CollectionInfo | undefined): Reference[] {
  return from?.foreignKeys?.map((key) => ({ from, key })) ?? [];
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
  const broken = entriesOfStep(step)
    .flatMap(({ info }) => [
      ...referencesFrom(catalog.find(info.namespace, info.name)),
      ...referencesTo(catalog, info),
    ])
    .find((each) => !hasTarget(catalog, each));
  if (broken === undefined) return;
  const { collection, column } = broken.key.references;
  const target = shownNameIn(before, broken.from.namespace, collection);
  const needed =
    column === undefined ? `the collection ${target}` : `a unique index on ${target}.${column}`;
  throw dependency(broken, `needs ${needed}`);
}

/** The error for a change that a foreign key forbids. */
export function dependency({ from, key }: Reference, why: string, way = ''): Error {
  return themisError('FOREIGN_KEY_VIOLATION', {
    message: `the foreign key ${shownNameOf(from)}.${key.column} ${why}: ${way}remove it from the foreignKeys of ${shownNameOf(from)} first`,
    details: { collection: from.name, column: key.column, references: key.references },
  });
}

/** @throws FOREIGN_KEY_VIOLATION if another collection has a foreign key to this one. */
export function mustBeTruncatable(catalog: Catalog, collection: CollectionInfo): void {
  const [reference] = referencesTo(catalog, collection);
  if (reference === undefined) return;
  const name = shownNameOf(collection);
  const source = /^[A-Za-z_]\w*$/.test(name) ? name : `\`${name}\``;
  throw dependency(
    reference,
    `forbids truncating ${name}`,
    `run FOR row IN ${source} REMOVE row IN ${source} instead, or `,
  );
}
