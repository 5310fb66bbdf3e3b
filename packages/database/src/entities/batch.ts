import { hasCode, thresholds, type TimeSlice, PartSize } from '@themisdb/base';
import {
  atItem,
  itemErrorToBody,
  themisError,
  type BatchDeleteRequest,
  type BatchPutRequest,
  type BatchWriteResponse,
  type BatchWriteResult,
  type ErrorBody,
} from '@themisdb/protocol';
import { immediateConstraints, type StoredRecord, type Transaction } from '@themisdb/storage';
import { type Catalog, type CollectionInfo, mustHoldEntities } from '@themisdb/catalog';
import { mustBeExternal } from '@themisdb/models';
import { withoutAuthorization } from '../access/authorized-transaction.ts';
import { mustTable } from '../lookup/must-collection.ts';
import { checkKey, resolveReference, targetOfKey, type Target } from '../lookup/reference.ts';
import type { ResultForRev, Session, Written } from '../session/session.ts';
import { entityNotFound } from './entities.ts';
import { versionOf, writeIn } from './write-entity.ts';
import { removedEntity, writtenEntity } from './written-entity.ts';

/**
 * Reads many entities from one snapshot. The result has an entity or an error for each reference, in
 * the same order.
 *
 * @param onRead Receives the encoded size of the entities that have been read so far, and may throw to end the batch.
 */
export function getEntities(
  session: Session,
  references: readonly string[],
  onRead: (bytes: number) => void,
): Promise<readonly (StoredRecord | FailedItem)[]> {
  return session.read(async (transaction) => {
    const slice = session.timeSlice();
    const results: (StoredRecord | FailedItem)[] = [];
    let bytes = 0;
    let isCatalogChecked = false;
    const size = new PartSize(readItemsMax, readItemsMax, readBytesMax);
    while (results.length < references.length) {
      if (results.length > 0 && slice.isOver) await slice.next();
      const targets = nextTargets(references, results.length, size.count, slice, (reference) =>
        resolveReference(transaction.catalog, session.namespace, reference),
      );
      if (!isCatalogChecked && targets.some(isUnknownName)) {
        await session.mustHaveCurrentCatalog(transaction);
        isCatalogChecked = true;
      }
      const records = await readTargets(transaction, targets, size);
      for (const [i, target] of targets.slice(0, records.length).entries()) {
        bytes += records[i]?.byteLength ?? 0;
        if ('error' in target) results.push(target);
        else results.push(records[i] ?? { error: itemErrorToBody(entityNotFound(target)) });
        onRead(bytes);
      }
    }
    return results;
  });
}

/** Resolves the items from `start` on that are to be read together. */
function nextTargets<Item, Found extends object>(
  items: readonly Item[],
  start: number,
  count: number,
  slice: TimeSlice,
  resolve: (item: Item) => Found,
): (Found | FailedItem)[] {
  const targets: (Found | FailedItem)[] = [];
  const end = Math.min(items.length, start + count);
  for (let i = start; i < end; i++) {
    const target = attempt(() => resolve(items[i]!));
    targets.push(target);
    // Only errors are slow, because they look for a similar name.
    if ('error' in target && slice.isOver) break;
  }
  return targets;
}

/** Writes many entities in one transaction. */
export function writeEntities(
  session: Session,
  { items, atomic }: BatchPutRequest,
): Promise<Written<BatchWriteResponse>> {
  let [readStart, readEnd] = [0, 0];
  let targets: readonly (PutTarget | FailedItem)[] = [];
  let resolvedIn: Catalog | undefined;
  const size = new PartSize(readItemsMax, readItemsMax, thresholds.fetchedBytes);
  return writeBatch(session, items, atomic, async (transaction, item, i) => {
    if (i === 0 || i === readEnd) {
      resolvedIn = transaction.catalog;
      targets = nextTargets(items, i, size.count, session.timeSlice(), (each) =>
        putTarget(transaction.catalog, session.namespace, each),
      );
      [readStart, readEnd] = [i, i + targets.length];
      // Each write starts with a read, and the transaction caches recent reads, so one round trip serves many items.
      // No permission is checked: the caller may have write access only, and these records are not returned.
      if (items.length > 1)
        readEnd = i + (await readTargets(withoutAuthorization(transaction), targets, size)).length;
    }
    const resolved = targets[i - readStart]!;
    const target =
      'error' in resolved || resolvedIn !== transaction.catalog
        ? putTarget(transaction.catalog, session.namespace, item)
        : resolved;
    const ifVersion = versionOf(item.if_match, 'if_match');
    const result =
      'uuid' in target
        ? await writeIn(transaction, target, item.entity, { mode: item.mode ?? 'put', ifVersion })
        : await transaction
            .writer(target.collection)
            .insert(mustBeExternal(target.collection, item.entity));
    const created = result.before === undefined && result.isSkipped !== true;
    const written = writtenEntity(result);
    return (rev) => Object.assign(written(rev), { created });
  });
}

const readItemsMax = 1000;
const readBytesMax = 16 * 1024 * 1024;
const fewTargets = 8;

/** Removes many entities in one transaction; each result describes the removed version. */
export function removeEntities(
  session: Session,
  { items, atomic }: BatchDeleteRequest,
): Promise<Written<BatchWriteResponse>> {
  return writeBatch(session, items, atomic, async (transaction, item) => {
    const { ref, if_match } = typeof item === 'string' ? { ref: item, if_match: undefined } : item;
    const target = resolveReference(transaction.catalog, session.namespace, ref);
    const options = { key: target.key, ifVersion: versionOf(if_match, 'if_match') };
    const meta = removedEntity(
      await transaction.writer(target.collection).remove(target.uuid, options),
      {},
    );
    return () => meta;
  });
}

export interface FailedItem {
  readonly error: ErrorBody;
}

const unknownNameCodes: readonly string[] = ['COLLECTION_NOT_FOUND', 'NAMESPACE_NOT_FOUND'];

function isUnknownName(target: Target | FailedItem): boolean {
  return 'error' in target && unknownNameCodes.includes(target.error.code);
}

function attempt<Result extends object>(run: () => Result): Result | FailedItem {
  try {
    return run();
  } catch (error) {
    return { error: itemErrorToBody(error) };
  }
}

/** Reads the targets with one request per collection. The results have their order, and end early if they are large. */
async function readTargets(
  transaction: Transaction,
  targets: readonly (PutTarget | FailedItem)[],
  size: PartSize,
): Promise<(StoredRecord | undefined)[]> {
  let end = targets.length;
  const out: (StoredRecord | undefined)[] = new Array<StoredRecord | undefined>(targets.length);
  const groups = new Map<number, number[]>();
  targets.forEach((target, i) => {
    if (!('uuid' in target)) return;
    const group = groups.get(target.collection.id);
    if (group === undefined) groups.set(target.collection.id, [i]);
    else group.push(i);
  });
  const reads = [...groups.values()].map(async (places) => {
    const { collection } = targets[places[0]!] as Target;
    const uuids = places.map((place) => (targets[place] as Target).uuid);
    // A repeated reference is read once, so that a short request cannot read gigabytes.
    const distinct = uuids.length <= fewTargets ? uuids : [...new Set(uuids)];
    const records = await transaction.reader(collection).getMany(distinct, true);
    if (records.length < distinct.length)
      end = Math.min(end, places[uuids.indexOf(distinct[records.length]!)]!);
    if (distinct.length === uuids.length)
      records.forEach((record, i) => (out[places[i]!] = record));
    else {
      const byUuid = new Map(distinct.map((uuid, i) => [uuid, records[i]]));
      uuids.forEach((uuid, i) => (out[places[i]!] = byUuid.get(uuid)));
    }
  });
  await Promise.all(reads);
  out.length = end;
  const bytes = out.reduce((sum, record) => sum + (record?.byteLength ?? 0), 0);
  size.note(end, bytes, end < targets.length);
  return out;
}

type PutItem = BatchPutRequest['items'][number];
type PutTarget = Target | { readonly collection: CollectionInfo };

/**
 * The target of an item, named by `ref`, or by `collection` and the entity's `_key`. Without a key only
 * the collection is returned, and the key is generated.
 */
function putTarget(catalog: Catalog, namespace: string, item: PutItem): PutTarget {
  if ((item.ref === undefined) === (item.collection === undefined)) {
    throw themisError('INVALID_FIELD', {
      message: 'an item needs either ref or collection, and not both',
      details: { path: ['ref'] },
    });
  }
  if (item.ref !== undefined) return resolveReference(catalog, namespace, item.ref);
  const collection = mustTable(catalog, namespace, item.collection!);
  const key = item.entity['_key'];
  if (key !== undefined) {
    checkKey(key);
    return targetOfKey(mustHoldEntities(collection), key);
  }
  if (item.mode === 'replace' || item.mode === 'update') {
    throw themisError('INVALID_KEY', { message: `mode ${item.mode} needs a ref or a _key` });
  }
  return { collection };
}

function writeBatch<Item>(
  session: Session,
  items: readonly Item[],
  isAtomic: boolean | undefined,
  writeItem: (
    transaction: Transaction,
    item: Item,
    index: number,
  ) => Promise<ResultForRev<BatchWriteResult>>,
): Promise<Written<BatchWriteResponse>> {
  let current = 0;
  const writeAll = async (transaction: Transaction): Promise<ResultForRev<BatchWriteResponse>> => {
    if (isAtomic !== true && (session.caller.transactionId ?? session.joined) === undefined)
      transaction.constraints.modes = immediateConstraints;
    const results: ResultForRev<BatchWriteResult>[] = [];
    let failed = 0;
    let isCatalogChecked = false;
    const slice = session.timeSlice();
    for (const [i, item] of items.entries()) {
      if (slice.isOver) await slice.next();
      current = i;
      try {
        results.push(await writeItem(transaction, item, i));
      } catch (error) {
        // These are not faults of the item, and the whole batch can be retried.
        if (hasCode(error, 'WRITE_CONFLICT', 'TOO_MANY_REQUESTS')) throw error;
        if (!isCatalogChecked && hasCode(error, ...unknownNameCodes)) {
          await session.mustHaveCurrentCatalog(transaction);
          isCatalogChecked = true;
        }
        if (isAtomic === true) throw atItem(error, i);
        const failure = { ...refOf(item), error: itemErrorToBody(error) };
        results.push(() => failure);
        failed++;
      }
    }
    return (rev) => ({
      results: results.map((result) => result(rev)),
      written: items.length - failed,
      failed,
    });
  };
  const statement = {
    reportsRows: isAtomic !== true,
    line: () => current,
    refusal: isAtomic === true ? atItem : undefined,
  };
  return session.write(
    (transaction) => transaction.statement(statement, () => writeAll(transaction)),
    { isSingle: items.length === 1 },
  );
}

function refOf(item: unknown): { ref?: string } {
  if (typeof item === 'string') return { ref: item };
  const { ref } = item as { ref?: string };
  return ref === undefined ? {} : { ref };
}
