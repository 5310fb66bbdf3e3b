// Finds the rows at the other end of a foreign key.
import { LRUCache } from 'lru-cache';
import { equalValues, thresholds, type Value } from '@themisdb/base';
import {
  isCompiled,
  type AttributePath,
  type CollectionInfo,
  type ColumnSpec,
  type ForeignKeySpec,
  type IndexInfo,
} from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import {
  columnPairsOf,
  findColumn,
  isPersistent,
  type RowBatches,
  type StoredRecord,
  type Transaction,
} from '@themisdb/storage';
import { tryStored } from './column-types.ts';
import { decimalSortKey } from './decimal.ts';
import { areEqualIn, equalValueIn, hasSeveralForms, keyIn, noEqualValue } from './key-values.ts';

export interface ForeignKey {
  readonly from: CollectionInfo;
  readonly to: CollectionInfo;
  readonly spec: ForeignKeySpec;
  /** The table that has declared the key: `from`, or one of which it is a partition. */
  readonly root: CollectionInfo;
  /** The columns at each end. */
  readonly paths: Readonly<Record<End, readonly AttributePath[]>>;
  /** The columns that must be equal, beginning with the shard key if the key includes that. */
  readonly pairs: readonly Readonly<Record<End, KeyColumn>>[];
}

export type End = 'from' | 'to';

interface KeyColumn {
  readonly name: string;
  readonly path: AttributePath;
  readonly column: ColumnSpec | undefined;
}

export function pairsOf(
  from: CollectionInfo,
  to: CollectionInfo,
  spec: ForeignKeySpec,
): ForeignKey['pairs'] {
  const columnIn = ({ columns }: CollectionInfo, name: string): KeyColumn => ({
    name,
    path: pathOf(name),
    column: findColumn(columns, name),
  });
  const shardKeys =
    spec.includesShardKey === true ? [{ column: from.shardKey!, references: to.shardKey! }] : [];
  return [...shardKeys, ...columnPairsOf(spec)].map(({ column, references }) => ({
    from: columnIn(from, column),
    to: columnIn(to, references),
  }));
}

export function columnsAt({ spec }: Pick<ForeignKey, 'spec'>, end: End): string[] {
  return columnPairsOf(spec).map((pair) => (end === 'from' ? pair.column : pair.references));
}

export function valuesAt(key: ForeignKey, end: End, record: StoredRecord): Value[] {
  return key.paths[end].map((path) => record.read(path));
}

/** A record compiles a reader for each path object, so these are reused. */
const knownPaths = new LRUCache<string, AttributePath>({
  max: 1024,
  memoMethod: (column) => ({ steps: [column] }),
});

export function pathOf(column: string): AttributePath {
  return knownPaths.memo(column);
}

/** The values that entities must have, by column. */
export type Match = ReadonlyMap<string, Value>;

/**
 * Returns the column values that an entity at the other end of a foreign key must have in order to be
 * related to `record`.
 */
export function matchOf({ pairs }: ForeignKey, end: End, record: StoredRecord): Match {
  const match = new Map<string, Value>();
  for (const pair of pairs) {
    const own = pair[end];
    const other = pair[end === 'from' ? 'to' : 'from'];
    match.set(other.name, equalValueIn(other.column, record.read(own.path), own.column));
  }
  return match;
}

export function matches(collection: CollectionInfo, record: StoredRecord, match: Match): boolean {
  for (const [name, value] of match)
    if (!areEqualIn(findColumn(collection.columns, name), record.read(pathOf(name)), value))
      return false;
  return true;
}

/** The column that a field of an index can look up. */
function columnOfField(collection: CollectionInfo, field: string): string | undefined {
  const { columns, foreignKeys = [], sql } = collection;
  if (!isCompiled(field) && !field.startsWith('('))
    return hasSeveralForms(findColumn(columns, field)) ? undefined : field;
  const key = foreignKeys.find(({ fields }) => fields?.includes(field));
  if (key !== undefined) return columnPairsOf(key)[key.fields!.indexOf(field)]!.column;
  const index = sql?.indexes?.find(
    ({ fields, keys, predicate }) =>
      predicate === undefined &&
      keys.every(({ operator }) => operator !== '&&') &&
      fields.length === keys.length &&
      fields.includes(field),
  );
  const name = index?.keys[index.fields.indexOf(field)]!.column;
  return name && findColumn(columns, name)?.name;
}

/** A column that the key lists twice cannot refer to two different values. */
export function canBeReferenced(columns: readonly string[], values: readonly Value[]): boolean {
  return columns.every(
    (name, i) => values[i] !== null && equalValues(values[columns.indexOf(name)]!, values[i]!),
  );
}

export async function findMatching(
  transaction: Transaction,
  collection: CollectionInfo,
  match: Match,
  limit: number | undefined,
): Promise<Uuid[]> {
  const found: Uuid[] = [];
  if ([...match.values()].includes(noEqualValue)) return found;
  const index = indexOn(collection, match);
  if (index !== undefined) {
    const equal = valuesIn(index, collection, match);
    for await (const batch of transaction.reader(collection).scanIndex(index, { equal }, { limit }))
      found.push(...batch.map((entry) => entry.uuid));
    return found;
  }
  for await (const batch of transaction.reader(collection).scan()) {
    for (const record of batch) if (matches(collection, record, match)) found.push(record.uuid);
    if (limit !== undefined && found.length >= limit) break;
  }
  return found;
}

/** Returns the values of a match as the first fields of an index have them. */
function valuesIn(index: IndexInfo, collection: CollectionInfo, match: Match): Value[] {
  return index.fields.slice(0, match.size).map((field, n) => {
    const name = columnOfField(collection, field)!;
    if (name !== field) return keyIn(findColumn(collection.columns, name), match.get(name)!);
    const value = match.get(field)!;
    if (index.paths[n]!.expression === undefined) return value;
    // The index stores large decimals as sort keys, under which "1.5" and "1.50" are equal. A scan
    // without the index compares the stored strings. To get the same result, accept a value only in
    // the exact form in which the column stores it.
    const column = findColumn(collection.columns, name)!;
    return tryStored(value, column) === value && decimalSortKey(value);
  });
}

/**
 * Finds a ready index that begins with the columns of `match`. A sparse index qualifies only if it has
 * no other fields.
 */
function indexOn(collection: CollectionInfo, match: Match): IndexInfo | undefined {
  const usable = collection.indexes.filter(
    (index) =>
      index.state === 'ready' &&
      isPersistent(index) &&
      [...match.keys()].every((column) =>
        index.fields
          .slice(0, match.size)
          .some((field) => columnOfField(collection, field) === column),
      ) &&
      (!index.sparse || index.fields.length === match.size),
  );
  // A lookup in a unique index reads one key, which can be locked.
  return usable.find(({ unique, fields }) => unique && fields.length === match.size) ?? usable[0];
}

/**
 * Yields the rows that refer to each of some removed ones. After many lookups, it reads their whole index instead.
 * @param isLocked Whether the referring table is locked. Otherwise a read of all of it would conflict with every writer.
 */
export async function* findReferrers(
  transaction: Transaction,
  key: ForeignKey,
  removed: RowBatches,
  isLocked: boolean,
): AsyncGenerator<Uuid[], void> {
  const columns = columnsAt(key, 'from');
  let lookups = 0;
  let listed: Awaited<ReturnType<typeof tryListReferrers>>;
  for await (const rows of removed())
    for (const { before } of rows) {
      if (!canBeReferenced(columns, valuesAt(key, 'to', before!))) continue;
      const match = matchOf(key, 'to', before!);
      if (isLocked && lookups++ === thresholds.lookedUpRowsMin)
        listed = await tryListReferrers(transaction, key.from, match);
      yield listed?.(match) ?? (await findMatching(transaction, key.from, match, undefined));
    }
}

/** Reading this many entries of an index takes about as long as the lookups before it. */
const listedEntriesMax = 100_000;

/** Reads the index that serves matches like the given one. Returns what stands for a lookup of strings and integers. */
async function tryListReferrers(
  transaction: Transaction,
  table: CollectionInfo,
  sample: Match,
): Promise<((match: Match) => Uuid[] | undefined) | undefined> {
  const index = indexOn(table, sample);
  const fields = index?.fields.slice(0, sample.size);
  if (index === undefined || index.paths.some(({ expression }) => expression !== undefined))
    return undefined;
  const keyOf = (values: readonly Value[]): string | undefined =>
    values.every((value) => typeof value === 'string' || Number.isSafeInteger(value))
      ? JSON.stringify(values)
      : undefined;
  const byKey = new Map<string | undefined, Uuid[]>();
  let count = 0;
  const request = { limit: listedEntriesMax };
  for await (const batch of transaction.reader(table).scanIndex(index, { equal: [] }, request)) {
    for (const { values, uuid } of batch) {
      const name = keyOf(values.slice(0, sample.size).map(asNumberIfSafe));
      if (byKey.get(name)?.push(uuid) === undefined) byKey.set(name, [uuid]);
    }
    count += batch.length;
  }
  if (count >= listedEntriesMax) return undefined;
  return (match) => {
    const name = keyOf(fields!.map((field) => match.get(field) ?? null));
    return name === undefined ? undefined : (byKey.get(name) ?? []);
  };
}

function asNumberIfSafe(value: Value): Value {
  return typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : value;
}
