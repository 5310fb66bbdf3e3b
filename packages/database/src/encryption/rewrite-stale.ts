import { makeObject, type Env, TimeSlice } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { lockInTheWay, runTransaction, type Store } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import { inSmallBatches } from '../lookup/small-batches.ts';
import type { DocumentCipher } from './document-cipher.ts';
import { rewriteStalePoints } from './rewrite-stale-points.ts';

export interface ReencryptionDeps {
  readonly store: Store;
  readonly cipher: DocumentCipher;
  readonly env: Env;
}

const batchRows = 100;

/**
 * Re-encrypts the entities that use an older key. Returns true if the pass completed without finding
 * any. `onProgress` may throw to end it.
 */
export async function rewriteStale(
  { store, cipher, env }: ReencryptionDeps,
  collection: CollectionInfo,
  onProgress?: (done: number) => void,
): Promise<boolean> {
  const snapshot = await store.beginSnapshot({ readOnly: true });
  const slice = TimeSlice.background(env);
  let [isDone, done] = [true, 0];
  try {
    for await (const records of inSmallBatches(snapshot.reader(collection).scan({ batchRows }), {
      rowsMax: batchRows,
    })) {
      const stale = records.filter((record) => cipher.isStale(collection, record.document()));
      done += records.length;
      onProgress?.(done);
      if (collection.model === 'timeseries')
        for (const { uuid } of records)
          if (!(await rewriteStalePoints({ store, cipher, slice }, snapshot, collection, uuid)))
            isDone = false;
      do {
        isDone &&= stale.length === 0;
        await reencrypt(
          store,
          collection,
          stale.splice(0, batchRows).map(({ uuid }) => uuid),
        );
        await slice.pause();
      } while (stale.length > 0);
    }
  } finally {
    snapshot.rollback();
  }
  return isDone;
}

async function reencrypt(
  store: Store,
  collection: CollectionInfo,
  uuids: readonly Uuid[],
): Promise<void> {
  if (uuids.length === 0) return;
  await runTransaction(store, { noWait: true }, async (transaction) => {
    for (const current of await transaction.reader(collection).getMany(uuids)) {
      if (current === undefined) continue;
      await transaction.writer(collection).update(current.uuid, makeObject(), {
        current,
        isUnchanged: true,
      });
    }
  }).catch((error: unknown) => {
    // The next pass finds these entities again.
    if (lockInTheWay(error) === undefined) throw error;
  });
}
