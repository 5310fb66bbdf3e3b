import type { TimeSlice } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import {
  ciphertextOf,
  lockInTheWay,
  runTransaction,
  type PointRange,
  type Store,
  type Transaction,
} from '@themisdb/storage';
import type { DocumentCipher } from './document-cipher.ts';

interface Deps {
  readonly store: Store;
  readonly cipher: DocumentCipher;
  readonly slice: TimeSlice;
}

/**
 * Writes the points of a series again if their newest block uses an older key. Returns true if there were none. The
 * blocks that this supersedes go with the next compaction of the series.
 */
export async function rewriteStalePoints(
  { store, cipher, slice }: Deps,
  snapshot: Transaction,
  collection: CollectionInfo,
  series: Uuid,
): Promise<boolean> {
  const keys = cipher.keyrings.cipherOf(collection);
  const stale: PointRange[] = [];
  const rewritten = new Set<number>();
  for await (const { points, isFresh } of snapshot.reader(collection).scanPoints(series)) {
    if (!('block' in points)) continue;
    if (keys.isStale(ciphertextOf(points)))
      stale.push({ from: points.times[0], to: points.times.at(-1) });
    else if (isFresh) for (const time of points.times) rewritten.add(time);
    await slice.next();
  }
  let isDone = true;
  for (const range of stale) {
    // The transaction is serializable, so it cannot overwrite a newer point.
    await runTransaction(store, { noWait: true }, async (transaction) => {
      const reader = transaction.reader(collection);
      const record = await reader.get(series);
      if (record === undefined) return;
      const { _key, _id, _rev, _urn, ...tags } = record.document();
      for await (const { times, values } of reader.readPoints(series, range)) {
        if (times.every((time) => rewritten.has(time))) continue;
        isDone = false;
        const points = { tags, times: [...times], values: [...values], isVerbatim: true };
        await transaction.writer(collection).putPoints([points]);
      }
    }).catch((error: unknown) => {
      // The next pass finds these points again.
      if (lockInTheWay(error) === undefined) throw error;
      isDone = false;
    });
    await slice.pause();
  }
  return isDone;
}
