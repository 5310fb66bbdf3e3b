import { makeObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { runTransaction, type CollectionInfo, type Store } from '@themisdb/storage';
import type { OpenDatabase } from '../open-database.ts';

const batchRows = 100;

/** Writes anew all entities that have an older key. True if the pass came to its end and found none. */
export async function rewriteStale(
  { store, cipher, env }: OpenDatabase,
  collection: CollectionInfo,
  isStopped: () => boolean = () => false,
): Promise<boolean> {
  await store.refresh();
  const snapshot = store.begin({ readOnly: true });
  let isDone = true;
  try {
    for await (const records of snapshot.scan(collection, { batchRows })) {
      const stale = records.filter((record) => cipher.isStale(collection, record.document()));
      do {
        if (isStopped()) return false;
        isDone &&= stale.length === 0;
        await writeAnew(
          store,
          collection,
          stale.splice(0, batchRows).map(({ uuid }) => uuid),
        );
        await env.timers.yield();
      } while (stale.length > 0);
    }
  } finally {
    snapshot.rollback();
  }
  return isDone;
}

async function writeAnew(
  store: Store,
  collection: CollectionInfo,
  uuids: readonly Uuid[],
): Promise<void> {
  if (uuids.length === 0) return;
  await runTransaction(store, {}, async (transaction) => {
    for (const current of await transaction.getMany(collection, uuids)) {
      if (current === undefined) continue;
      await transaction.update(collection, current.uuid, makeObject(), {
        current,
        isUnchanged: true,
      });
    }
  });
}
