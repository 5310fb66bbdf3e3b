import { makeObject, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { uuidNamespaceOf, type Model } from '@themisdb/protocol';
import type {
  CollectionInfo,
  ColumnSpec,
  EncryptionSpec,
  ForeignKeySpec,
  IndexInfo,
  SchemaSpec,
} from '@themisdb/catalog';
import { openValue, sealValue } from '../format/sealed-value.ts';
import { formatTimestamp } from '../format/timestamp.ts';
import type { CatalogEntry } from './catalog.ts';
import { indexInfo, type IndexedCollection } from './index-info.ts';

/** Encodes a catalog entry without the collection id, which is part of the key. */
export function encodeEntry({
  info,
  historyStart,
  isDropped,
  publishedAt,
  alteredAt,
  layoutChanges,
  formerNames,
}: CatalogEntry): Uint8Array {
  const { namespace, name, model, type, schemaVersion, indexes } = info;
  const stored: Record<string, Value> = { namespace, name, model, type, schemaVersion };
  stored['historyStart'] = formatTimestamp(historyStart);
  stored['isDropped'] = isDropped;
  stored['oid'] = info.oid;
  if (info.partOids) stored['partOids'] = plain(info.partOids);
  if (publishedAt !== undefined) stored['publishedAt'] = formatTimestamp(publishedAt);
  if (alteredAt !== undefined) stored['alteredAt'] = formatTimestamp(alteredAt);
  if (layoutChanges !== undefined) stored['layoutChanges'] = plain(layoutChanges);
  if (formerNames !== undefined) stored['formerNames'] = plain(formerNames);
  if (info.originId !== undefined) stored['originId'] = info.originId;
  if (info.namespaceId !== undefined) stored['namespaceId'] = info.namespaceId;
  if (info.publicVersion !== undefined) stored['publicVersion'] = info.publicVersion;
  if (info.state !== undefined) stored['state'] = info.state;
  stored['indexes'] = indexes.map(indexToValue);
  if (info.schema) stored['schema'] = plain(info.schema);
  if (info.columns) stored['columns'] = plain(info.columns);
  if (info.foreignKeys) stored['foreignKeys'] = plain(info.foreignKeys);
  if (info.retention !== undefined) stored['retention'] = info.retention;
  if (info.encryption) stored['encryption'] = plain(info.encryption);
  if (info.shardKey !== undefined) stored['shardKey'] = info.shardKey;
  if (info.disjoint === true) stored['disjoint'] = true;
  if (info.layout) stored['layout'] = plain(info.layout);
  if (info.access) stored['access'] = plain(info.access);
  if (info.sql) stored['sql'] = plain(info.sql);
  if (info.colocatedIn !== undefined) stored['colocated'] = true;
  if (info.home !== undefined) stored['home'] = info.home;
  return sealValue(objectFrom(stored));
}

export function decodeEntry(id: number, bytes: Uint8Array): CatalogEntry {
  const stored = openValue(bytes, 'a catalog entry') as ValueObject;
  const namespace = stored['namespace'] as string;
  const name = stored['name'] as string;
  const placement = {
    type: stored['type'] as CollectionInfo['type'],
    shardKey: stored['shardKey'] as string | undefined,
    disjoint: stored['disjoint'] as true | undefined,
    colocatedIn: stored['colocated'] === true ? namespace : undefined,
  };
  const columns = stored['columns'] as unknown as readonly ColumnSpec[] | undefined;
  const info: CollectionInfo = {
    id,
    namespace,
    name,
    model: stored['model'] as Model,
    ...placement,
    home: stored['home'] as number | undefined,
    schema: stored['schema'] as unknown as SchemaSpec | undefined,
    columns,
    foreignKeys: stored['foreignKeys'] as unknown as readonly ForeignKeySpec[] | undefined,
    retention: stored['retention'] as string | undefined,
    encryption: stored['encryption'] as unknown as EncryptionSpec | undefined,
    sql: stored['sql'] as unknown as CollectionInfo['sql'],
    access: stored['access'] as unknown as CollectionInfo['access'],
    layout: stored['layout'] as unknown as CollectionInfo['layout'],
    indexes: (stored['indexes'] as readonly ValueObject[]).map((each) =>
      indexFromValue(id, each, { ...placement, columns }),
    ),
    uuidNamespace: uuidNamespaceOf(namespace),
    schemaVersion: stored['schemaVersion'] as number,
    publicVersion: stored['publicVersion'] as number | undefined,
    state: stored['state'] as CollectionInfo['state'],
    oid: stored['oid'] as number,
    partOids: stored['partOids'] as CollectionInfo['partOids'],
    namespaceId: stored['namespaceId'] as number | undefined,
    originId: stored['originId'] as number | undefined,
  };
  const historyStart = BigInt(`0x${stored['historyStart'] as string}`);
  const [publishedAt, alteredAt] = [stored['publishedAt'], stored['alteredAt']].map((text) =>
    text === undefined ? undefined : BigInt(`0x${text as string}`),
  );
  const layoutChanges = stored['layoutChanges'] as unknown as CatalogEntry['layoutChanges'];
  return {
    info,
    historyStart,
    isDropped: stored['isDropped'] === true,
    publishedAt,
    alteredAt,
    layoutChanges,
    formerNames: stored['formerNames'] as unknown as CatalogEntry['formerNames'],
  };
}

export function encodeColocated(namespaces: ReadonlyMap<string, number>): Uint8Array {
  return sealValue(
    [...namespaces].map(([name, sinceMs]) => (sinceMs === 0 ? name : [name, sinceMs])),
  );
}

export function decodeColocated(bytes: Uint8Array): ReadonlyMap<string, number> {
  const stored = openValue(bytes, 'the co-located namespaces') as readonly (
    string | [string, number]
  )[];
  return new Map(stored.map((each) => (typeof each === 'string' ? [each, 0] : each)));
}

function indexToValue(index: IndexInfo): Value {
  const { id, name, type, fields, unique, sparse, deduplicate, storedValues, state } = index;
  const stored = { id, name, type, fields, unique, sparse, deduplicate, storedValues, state };
  return objectFrom({
    ...stored,
    ...(index.rowFormat && { rowFormat: plain(index.rowFormat) }),
    ...(index.global && { global: true }),
    ...(Object.keys(index.params).length > 0 && { params: index.params }),
  });
}

function indexFromValue(
  collectionId: number,
  stored: ValueObject,
  collection: IndexedCollection,
): IndexInfo {
  const rowFormat = stored['rowFormat'] as unknown as IndexInfo['rowFormat'];
  const identity = {
    ...(rowFormat && { rowFormat }),
    id: stored['id'] as number,
    collectionId,
    name: stored['name'] as string,
    type: stored['type'] as string,
    state: stored['state'] as IndexInfo['state'],
  };
  return indexInfo(
    identity,
    {
      fields: stored['fields'] as readonly string[],
      unique: stored['unique'] as boolean,
      sparse: stored['sparse'] as boolean,
      global: stored['global'] as true | undefined,
      deduplicate: stored['deduplicate'] as boolean,
      storedValues: stored['storedValues'] as readonly string[],
      params: (stored['params'] as ValueObject | undefined) ?? makeObject(),
    },
    { ...collection, ...rowFormat },
  );
}

/** Returns a deep copy without undefined attributes, so that it can be stored as a `Value`. */
function plain(value: unknown): Value {
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value as Value;
  const copy = makeObject();
  for (const name of Object.keys(value)) {
    const each: unknown = Reflect.get(value, name);
    if (each !== undefined) copy[name] = plain(each);
  }
  return copy;
}
