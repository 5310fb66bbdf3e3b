// A commit adds points without reading any, so two transactions that add the same point do not conflict. SQL promises that they
// do. Its statements therefore lock their points, under the keys that chunks ending at those times would have.
// Other writers take no such locks, but their commits yield to them. See `LockTable.mustAllow`.
import type { CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import { keyText } from '@themisdb/storage';
import { lockModes } from '@themisdb/storage/commit';
import { chunkKey, dayOf, freshKey, seriesPrefix } from '@themisdb/storage/series';
import type { TransactionState } from '../state.ts';

/** A larger write locks whole series. */
const lockedPointsMax = 256;

interface Write {
  /** The number of its points, in all series. */
  readonly size: number;
  /** Whether it relies on the absence of its points. */
  readonly keepsOld: boolean;
}

/**
 * Has no effect outside an SQL statement.
 *
 * @param times In ascending order, and at least one.
 */
export function lockPoints(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
  times: Float64Array,
  { size, keepsOld }: Write,
): void {
  const { reads, statements } = state;
  if (statements.writing?.isSql !== true) return;
  const record = state.recordKey(collection, uuid);
  const series = keyText(seriesPrefix(record));
  const [first, last] = [times[0]!, times.at(-1)!];
  const check = (gte: Uint8Array, lt: Uint8Array): void =>
    reads.noteCheckedRange({ gte: keyText(gte), lt: keyText(lt) });
  if (size <= lockedPointsMax) {
    reads.guard(series);
    for (const time of times) statements.choose(keyText(chunkKey(record, time)), lockModes.remove);
  } else {
    statements.choose(series, lockModes.update);
    // An optimistic commit yields to the locks of the mode `remove` in the ranges that it has checked.
    check(chunkKey(record, first), chunkKey(record, last + 1));
  }
  // An earlier holder of the lock may have committed since the snapshot.
  if (keepsOld) check(freshKey(record, dayOf(first)), freshKey(record, dayOf(last) + 1));
}
