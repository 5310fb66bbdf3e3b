import { equalValues } from '@themisdb/base';
import { referenceValidator } from '@themisdb/models';
import {
  isUniqueFor,
  type IndexEntry,
  type Store,
  type Transaction,
  type VerifyFault,
} from '@themisdb/storage';
import { shownNameOf, type CollectionInfo, type IndexInfo } from '@themisdb/catalog';

/**
 * Checks the constraints that span shards, on one snapshot of the whole database: no value of a unique index is held
 * twice, and every foreign key has its target. Returns at most one fault for each unique index, and one for the
 * foreign keys of each collection. A fault names an
 * offending entity by its uuid, and contains none of its data.
 *
 * @throws NO_LEADER if a shard is unavailable; WRITE_CONFLICT if a leader or a definition changes meanwhile.
 */
export async function verifyConstraints(
  store: Pick<Store, 'beginSnapshot'>,
  signal: AbortSignal,
): Promise<readonly VerifyFault[]> {
  const transaction = await store.beginSnapshot({ readOnly: true });
  try {
    const faults: VerifyFault[] = [];
    const { catalog } = transaction;
    for (const collection of catalog.namespaces().flatMap((name) => catalog.collections(name))) {
      for (const index of collection.indexes)
        if (index.unique && index.state === 'ready')
          faults.push(...(await duplicatesIn(transaction, collection, index, signal)));
      if (collection.foreignKeys?.length)
        faults.push(...(await orphansIn(transaction, collection, signal)));
    }
    return faults;
  } finally {
    transaction.rollback();
  }
}

/** A scan merges the entries of all shards in order, so equal values are adjacent. */
async function duplicatesIn(
  transaction: Transaction,
  collection: CollectionInfo,
  index: IndexInfo,
  signal: AbortSignal,
): Promise<readonly VerifyFault[]> {
  let previous: IndexEntry | undefined;
  for await (const batch of transaction.reader(collection).scanIndex(index, { equal: [] })) {
    signal.throwIfAborted();
    for (const entry of batch) {
      if (
        previous !== undefined &&
        isUniqueFor(index, entry.values) &&
        equalValues(previous.values, entry.values)
      ) {
        const what = `the entities ${previous.uuid} and ${entry.uuid} have the same value in unique index "${index.name}"`;
        return [{ collection: shownNameOf(collection), index: index.name, what }];
      }
      previous = entry;
    }
  }
  return [];
}

async function orphansIn(
  transaction: Transaction,
  collection: CollectionInfo,
  signal: AbortSignal,
): Promise<readonly VerifyFault[]> {
  const findViolation = referenceValidator(collection, (key) => key.isNotValid !== true);
  for await (const batch of transaction.reader(collection).scan()) {
    signal.throwIfAborted();
    const violation = await findViolation(transaction, batch);
    if (violation === undefined) continue;
    const what = `the entity ${violation.row.uuid} violates ${violation.error.message}`;
    return [{ collection: shownNameOf(collection), what }];
  }
  return [];
}
