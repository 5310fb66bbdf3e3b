// The collections that a restore creates, and their new names.

import {
  isName,
  mustName,
  systemNamespace,
  themisError,
  tryFormatIso,
  type RestoreRequest,
} from '@themisdb/protocol';
import {
  collectionNameOf,
  sequenceNamesOf,
  shownNameOf,
  sqlNameIn,
  sqlSchemaOf,
  storedNameOf,
  type Catalog,
} from '@themisdb/catalog';
import { partialBackupText, type BackedUpCollection } from '../format/format.ts';
import { type Neighbour, RestoredNames } from './restored-names.ts';
import type { CollectionHistory, Timeline } from './timeline.ts';

const namesMax = 10;

/** A collection of the backup, with the definition under which it is restored. */
export interface Selected extends BackedUpCollection {
  readonly history: CollectionHistory;
}

/** Returns the first of some namespaces in which users have created something. */
export function usedNamespace(
  catalog: Catalog,
  among: readonly string[] = catalog.namespaces(),
): string | undefined {
  return among.find(
    (name) =>
      name !== systemNamespace &&
      catalog.collections(name).some(({ sql }) => sql?.database === undefined),
  );
}

/**
 * Checks a request as far as is possible without reading the backup.
 * @throws COLLECTION_EXISTS, INVALID_FIELD
 */
export function checkRestore(
  catalog: Catalog,
  { namespace, collection, as, replace }: RestoreRequest,
): void {
  if (replace === true) {
    if (namespace !== undefined && (collection ?? as) === undefined) return;
    throw themisError('INVALID_FIELD', {
      message: 'replace needs a namespace, and cannot be combined with collection or as',
      details: { path: ['replace'] },
    });
  }
  if (namespace !== undefined && collection !== undefined) {
    const name = storedNameOf(as ?? collection, (each) => catalog.find(namespace, each));
    mustName(collection === '' || as === '' ? '' : name, 'collection');
    return mustBeVacant(catalog, namespace, name);
  }
  const used = usedNamespace(catalog, namespace === undefined ? undefined : [as ?? namespace]);
  if (used === undefined) return;
  const way =
    namespace === undefined
      ? 'a whole backup can be restored only into an empty cluster'
      : 'restore it under another name, restore single collections, or ask to replace it';
  throw themisError('COLLECTION_EXISTS', {
    message: `namespace "${used}" already has collections, and a restore never overwrites one; ${way}`,
    details: { namespace: used },
  });
}

/** @throws COLLECTION_EXISTS */
export function mustBeVacant(catalog: Catalog, namespace: string, name: string): void {
  const found = catalog.find(namespace, name);
  if (found === undefined) return;
  throw themisError('COLLECTION_EXISTS', {
    message: `namespace "${namespace}" already has a collection "${shownNameOf(found)}", and a restore never overwrites one; restore under another name, or drop the collection first`,
    details: { namespace, collection: name },
  });
}

/** Returns the new name of a namespace, or undefined unless it is restored as a whole. */
export function restoredNamespace(
  { namespace, collection, as }: RestoreRequest,
  name: string,
): string | undefined {
  return collection === undefined && name === (namespace ?? name) ? (as ?? name) : undefined;
}

/** @throws COLLECTION_NOT_FOUND, NAMESPACE_NOT_FOUND or INVALID_FIELD */
export function select(timeline: Timeline, request: RestoreRequest, catalog: Catalog): Selected[] {
  const all = timeline.collections.map((history) => ({ ...history.last, history }));
  const { namespace } = request;
  if (namespace === undefined) return withoutKnownDatabases(all, catalog);
  const inside = all.filter((each) => each.namespace === namespace);
  const { collection, as } = withStoredNames(request, inside, catalog);
  const selected =
    collection === undefined
      ? inside.map((each) => ({ ...each, namespace: as ?? namespace }))
      : tableWithParts(
          inside,
          { from: collection, to: as ?? collection },
          catalog.collections(namespace),
        );
  if (selected.length === 0) throw notInBackup(timeline, request, collection);
  const bound = selected.find(({ spec }) => spec.encryption?.keys === 'client');
  if (bound !== undefined && as !== undefined && as !== (collection ?? namespace))
    throw themisError('INVALID_FIELD', {
      message: `clients have encrypted attributes of ${shownNameOf(bound.history.last.spec)} under its present name, so it can be restored only under that name`,
    });
  if (collection === undefined) return withoutKnownDatabases(selected, catalog);
  // A missing schema comes last, so that a resumed restore has the same order.
  const schemas = new Set(selected.map(({ spec }) => collectionNameOf('', sqlSchemaOf(spec))));
  const missing = inside.filter(
    ({ spec }) =>
      schemas.has(spec.name) &&
      spec.sql?.schema !== undefined &&
      spec.name !== collection &&
      !catalog.find(namespace, spec.name),
  );
  return withoutKnownDatabases([...selected, ...missing], catalog);
}

/** Translates the names of SQL in a request. @throws INVALID_NAME if the copy would be in a third schema. */
function withStoredNames(
  request: RestoreRequest,
  inside: readonly Selected[],
  catalog: Catalog,
): RestoreRequest {
  if (request.collection === undefined) return request;
  const inBackup = (name: string): Selected['spec'] | undefined =>
    inside.find(({ spec }) => spec.name === name)?.spec;
  const collection = storedNameOf(request.collection, inBackup);
  const table = inBackup(collection);
  if (request.as === undefined || table === undefined) return { ...request, collection };
  const as = storedNameOf(request.as, (name) => catalog.find(request.namespace!, name));
  const schema = sqlSchemaOf(table);
  if (isName(request.as) || sqlNameIn(schema, as) !== undefined || as.startsWith('_'))
    return { ...request, collection, as };
  throw themisError('INVALID_NAME', {
    message: `${request.collection} can be restored into its own schema or into public, but not as ${request.as}`,
  });
}

/**
 * Returns a warning if the backup may lack rows of the selected collections.
 * @throws BACKUP_NOT_FOUND instead, unless the request accepts that.
 */
export function checkCompleteness(
  { incomplete, omittedShards }: Timeline,
  selected: readonly CollectionHistory[],
  { partial }: RestoreRequest,
): string[] {
  const names = selected
    .filter(({ last }) => incomplete.has(last.id))
    .map(({ last }) => `${last.namespace}/${shownNameOf(last.spec)}`);
  if (names.length === 0) return [];
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : '';
  const problem = `${partialBackupText(omittedShards)}, so rows of ${names.slice(0, namesMax).join(', ')}${more} may be missing`;
  if (partial === true) return [problem];
  throw themisError('BACKUP_NOT_FOUND', {
    message: `${problem}; choose the time of a complete backup, or accept that with themisdb restore --partial`,
  });
}

/** A database that exists keeps its own properties. Their entries come last, so that a resumed restore has the same order. */
function withoutKnownDatabases(selected: readonly Selected[], catalog: Catalog): Selected[] {
  return [
    ...selected.filter(({ spec }) => spec.sql?.database === undefined),
    ...selected.filter(
      ({ namespace, spec }) => spec.sql?.database && !catalog.find(namespace, spec.name),
    ),
  ];
}

/** A table with its sequences and its partitions. */
function tableWithParts(
  all: readonly Selected[],
  { from, to }: Readonly<Record<'from' | 'to', string>>,
  others: readonly Neighbour[],
): Selected[] {
  const table = all.find(({ spec }) => spec.name === from);
  if (table === undefined) return [];
  const names = new RestoredNames(table, to, others);
  const sequences = all.filter(({ spec }) => sequenceNamesOf(table.spec).includes(spec.name));
  const foreignKeys = table.spec.foreignKeys
    ?.filter(({ references }) => references.collection === from)
    .map((key) => ({ ...key, references: { ...key.references, collection: to } }));
  const spec = names.spec(table.spec);
  const { partitioning } = spec.sql ?? {};
  const copyOf = (name: string): string =>
    from === to
      ? name
      : name.startsWith(`${from}_`)
        ? to + name.slice(from.length)
        : `${to}_${name}`;
  const below: Selected[] = [];
  for (const { name } of partitioning?.partitions ?? [])
    if (all.some((each) => each.spec.name === name && each.spec.sql?.partitionOf === from))
      below.push(
        ...tableWithParts(all, { from: name, to: copyOf(name) }, [
          ...others,
          spec,
          ...below.map((each) => each.spec),
        ]),
      );
  const sql = partitioning && {
    ...spec.sql,
    partitioning: {
      ...partitioning,
      partitions: partitioning.partitions.map((each) => ({ ...each, name: copyOf(each.name) })),
    },
  };
  return [
    ...below.map((each) => ({ ...each, spec: names.partition(each.spec) })),
    ...sequences.map((each) => ({ ...each, spec: names.spec(each.spec) })),
    {
      ...table,
      spec: { ...spec, ...(sql && { sql }), foreignKeys },
      indexes: table.indexes.map((index) => names.index(index)),
    },
  ];
}

function notInBackup(
  { drops }: Timeline,
  { namespace, collection, to_ms }: RestoreRequest,
  storedName: string | undefined,
): Error {
  const drop = drops.findLast(
    (each) => each.namespace === namespace && each.name === (storedName ?? each.name),
  );
  const subject =
    collection === undefined ? `namespace ${namespace}` : `collection ${namespace}/${collection}`;
  const way =
    drop === undefined
      ? 'check the name, or choose a time at which it existed'
      : `it was dropped at ${tryFormatIso(drop.timeMs)}, so restore it as of ${tryFormatIso(drop.timeMs - 1)}`;
  return themisError(collection === undefined ? 'NAMESPACE_NOT_FOUND' : 'COLLECTION_NOT_FOUND', {
    message: `the backup has no ${subject}${to_ms === undefined ? '' : ` as of ${tryFormatIso(to_ms)}`}; ${way}`,
  });
}
