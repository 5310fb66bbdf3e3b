// The durable state of erasures, as documents of system collections.
import { objectFrom } from '@themisdb/base';
import { erasuresCollection } from '@themisdb/catalog';
import {
  systemNamespace,
  themisError,
  tryFormatIso,
  type ErasureStatus,
  type ErasureSummary,
  type SignedReceipt,
} from '@themisdb/protocol';
import {
  formatTimestamp,
  msOfTimestamp,
  runTransaction,
  type CatalogView,
  type StoredRecord,
  type Timestamp,
  type Transaction,
} from '@themisdb/storage';
import { ensureSystemCollection, systemCollectionIn } from '../collections/system-collection.ts';
import type { OpenDatabase } from '../session/open-database.ts';
import type { ListedErasure } from './traces.ts';

/** It is written once, together with the removal. On a standby, it therefore has the version at which the standby removed the rows. */
export interface Erasure extends ListedErasure {
  readonly summary: Omit<ErasureSummary, 'id' | 'namespace' | 'erased_at'>;
}

interface Kinds {
  [erasuresCollection]: Omit<Erasure, 'version'>;
  /** By the id of the erasure. It is null from the time at which the history is erased until the receipt is issued. */
  erasure_receipts: SignedReceipt | null;
  /** The seed of the key that signs the receipts. */
  erasure_key: string;
  /** By the name of each standby: the time up to which it is known to have the changes of this cluster. */
  standby_positions: number;
  /** See `notePredecessor` in `@themisdb/backup`. */
  predecessors: { readonly source: string; readonly namespace?: string | undefined };
}

export interface Stored<Value> {
  readonly key: string;
  readonly value: Value;
  readonly version: Timestamp;
}

function storedOf<Value>(record: StoredRecord): Stored<Value> {
  const { _key, json } = record.document();
  return {
    key: _key as string,
    value: JSON.parse(json as string) as Value,
    version: record.version,
  };
}

/** Reads one record of a kind, or the first ones. */
export async function readErasureRecords<Kind extends keyof Kinds>(
  { store }: OpenDatabase,
  kind: Kind,
  { key, limit }: { readonly key?: string; readonly limit?: number } = {},
): Promise<Stored<Kinds[Kind]>[]> {
  await store.syncCatalog();
  const { result } = await runTransaction(store, { readOnly: true }, async (transaction) => {
    const collection = transaction.catalog.find(systemNamespace, kind);
    if (collection === undefined) return [];
    const reader = transaction.reader(collection);
    if (key !== undefined) return [(await reader.get(reader.uuidOf(key))) ?? []].flat();
    const found: StoredRecord[] = [];
    for await (const records of reader.scan({ limit })) found.push(...records);
    return found;
  });
  return result.map((record) => storedOf(record));
}

/** Changes a record atomically, in the given transaction or else in one of its own, and returns its new value. */
export async function changeErasureRecord<Kind extends keyof Kinds>(
  database: OpenDatabase,
  [kind, key]: readonly [Kind, string],
  change: (before: Kinds[Kind] | undefined) => Kinds[Kind],
  given?: Transaction,
): Promise<Kinds[Kind]> {
  const work = async (transaction: Transaction): Promise<Kinds[Kind]> => {
    const collection = systemCollectionIn(transaction, kind);
    const reader = transaction.reader(collection);
    const record = await reader.get(reader.uuidOf(key));
    const before = record && storedOf<Kinds[Kind]>(record).value;
    const after = change(before);
    if (after !== before)
      await transaction
        .writer(collection)
        .put(objectFrom({ _key: key, json: JSON.stringify(after) }));
    return after;
  };
  if (given !== undefined) return await work(given);
  await ensureSystemCollection(database, { name: kind });
  return (await runTransaction(database.store, {}, work)).result;
}

/** Lists the erasures, oldest first. */
export async function readErasures(database: OpenDatabase, id?: string): Promise<Erasure[]> {
  const found = await readErasureRecords(
    database,
    erasuresCollection,
    id === undefined ? {} : { key: id },
  );
  // A standby fills its first copy of the collection before the commit that reveals it, and that removes the rows.
  const catalog = database.store.catalog() as CatalogView;
  const { publishedAt = 0n } =
    catalog.entry(catalog.find(systemNamespace, erasuresCollection)?.id ?? 0) ?? {};
  return found
    .toSorted((a, b) => Number(a.version - b.version))
    .map(({ value, version }) => ({
      ...value,
      version: formatTimestamp(version > publishedAt ? version : publishedAt),
    }));
}

/** Returns a text that changes with every new erasure, without reading the records. */
export async function stampOfErasures({ store }: OpenDatabase): Promise<string> {
  const { result } = await runTransaction(store, { readOnly: true }, async (transaction) => {
    const collection = transaction.catalog.find(systemNamespace, erasuresCollection);
    return collection && `${collection.id} ${await transaction.reader(collection).count()}`;
  });
  return result ?? '';
}

export function timeOfErasure({ version }: ListedErasure): number {
  return msOfTimestamp(BigInt(`0x${version}`));
}

export function summaryOf(erasure: Erasure): ErasureSummary {
  const { id, namespace, summary } = erasure;
  return { id, namespace, ...summary, erased_at: tryFormatIso(timeOfErasure(erasure))! };
}

/** Describes the erasures of a namespace, or one of them. @throws JOB_NOT_FOUND */
export async function statusOfErasures(
  database: OpenDatabase,
  namespace: string,
  id?: string,
): Promise<ErasureStatus[]> {
  const all = id === undefined || /^[\da-f]{32}$/.test(id) ? await readErasures(database, id) : [];
  const own = all.filter((erasure) => erasure.namespace === namespace);
  if (id !== undefined && own.length === 0)
    throw themisError('JOB_NOT_FOUND', {
      message: `namespace ${namespace} has no erasure ${JSON.stringify(id.slice(0, 100))}`,
    });
  const stored = await readErasureRecords(
    database,
    'erasure_receipts',
    id === undefined ? {} : { key: id },
  );
  const receipts = new Map(stored.map(({ key, value }) => [key, value]));
  return own.map((erasure) => {
    const signed = receipts.get(erasure.id);
    return signed
      ? { state: 'done', ...summaryOf(erasure), ...signed }
      : { state: signed === null ? 'purging' : 'erasing', ...summaryOf(erasure) };
  });
}

/** Lists the unfinished erasures of all namespaces that have a state, oldest first. */
export async function erasuresInState(
  database: OpenDatabase,
  state: 'erasing' | 'purging',
): Promise<Erasure[]> {
  const stored = await readErasureRecords(database, 'erasure_receipts');
  const receipts = new Map(stored.map(({ key, value }) => [key, value]));
  const wanted = state === 'erasing' ? undefined : null;
  return (await readErasures(database)).filter(({ id }) => receipts.get(id) === wanted);
}
