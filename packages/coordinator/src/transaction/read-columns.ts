import { assert, pooledBytes, thresholds } from '@themisdb/base';
import { compareAt, copyBytes, keyAfter } from '@themisdb/kv';
import type { CollectionInfo } from '@themisdb/catalog';
import {
  type ColumnPath,
  type ScannedColumns,
  type StoredRecord,
  keyText,
} from '@themisdb/storage';
import {
  ownerBytes,
  rangeOf,
  space,
  type KeyText,
  CommittedRecord,
  onShard,
} from '@themisdb/storage/format';
import type { ReadSet } from '@themisdb/storage/commit';
import { overlaidRows, type ColumnRows, columnSourceOf } from '@themisdb/storage/mvcc';
import type { TransactionState } from './state.ts';
import type { VisibleWrites } from './command-snapshot.ts';
import { scanSegments } from '../read/scans.ts';

/** Reading one record by its key costs as much as scanning this many. */
const lookupCost = 8;

/** Implements `TableReader.scanColumns`. */
export async function scanColumns(
  state: TransactionState,
  collection: CollectionInfo,
  paths: readonly ColumnPath[],
  visible?: VisibleWrites,
  readSet?: ReadSet,
): Promise<AsyncIterable<ScannedColumns<StoredRecord>> | 'remote' | undefined> {
  state.mustBeOpen();
  const { deps } = state;
  if (
    state.reads.asOf !== undefined ||
    (visible ?? state).layers.some(({ collectionId }) => collectionId === collection.id)
  )
    return undefined;
  const range = rangeOf(deps.keys.owned(space.record, collection.id));
  const pending = (visible ?? state.writes.buffer).records.slice(
    keyText(range.gte),
    keyText(range.lt),
  );
  if (pending.length > thresholds.overlaidRowsMax) return undefined;
  const changes = pending.map((each) => ({ key: each.key, body: each.afterIn(collection) }));
  const own = new Map(pending.map(({ text }, i) => [text, changes[i]!.body]));
  const sources = paths.map((steps) => columnSourceOf(collection.layout, steps));
  const stored = await scanSegments(state.reads.view, range, sources);
  async function* tracked(
    scan: AsyncIterable<ColumnRows>,
  ): AsyncIterable<ScannedColumns<StoredRecord>> {
    state.mustBeOpen();
    const reads = readSet ?? state.reads.validated;
    const seen = reads?.addOpenRange(keyText(range.gte), keyText(range.lt));
    let total = 0;
    try {
      for await (const { lt, owners, vectors } of scan) {
        const length = owners.length / ownerBytes;
        seen?.reachBefore(keyText(onShard(lt, deps.keys.shard)));
        const isSmall = (total += length) < deps.catalogShard.columns.segmentRows / 32;
        if (length > 0)
          yield {
            length,
            vectors,
            isSmall,
            records: (positions) => recordsAt(state, collection, own, owners, positions),
          };
        state.mustBeOpen();
      }
      seen?.reachEnd();
    } finally {
      if (seen !== undefined) reads!.closeRange(seen);
    }
  }
  if (stored === 'remote') return stored;
  return stored && tracked(changes.length === 0 ? stored : overlaidRows(stored, sources, changes));
}

async function recordsAt(
  state: TransactionState,
  collection: CollectionInfo,
  own: ReadonlyMap<KeyText, StoredRecord | undefined>,
  owners: Uint8Array,
  positions: Int32Array,
): Promise<StoredRecord[]> {
  state.mustBeOpen();
  const { view } = state.reads;
  const prefix = state.deps.keys.owned(space.record, collection.id);
  const keys = Array.from(positions, (row) => {
    const key = pooledBytes(prefix.length + ownerBytes);
    copyBytes(
      owners,
      row * ownerBytes,
      (row + 1) * ownerBytes,
      key,
      copyBytes(prefix, 0, prefix.length, key, 0),
    );
    return key;
  });
  const options = { batchEntries: 1024 };
  const isDense =
    keys.length > lookupCost && lookupCost * keys.length > positions.at(-1)! - positions[0]!;
  const values = isDense ? [] : await state.readKeys(keys, view);
  if (isDense)
    for await (const batch of view.scan({ gte: keys[0]!, lt: keyAfter(keys.at(-1)!) }, options))
      for (const { key, value } of batch)
        for (let order = -1; order < 0 && values.length < keys.length;) {
          order = compareAt(
            keys[values.length]!,
            prefix.length,
            key.length,
            key,
            prefix.length,
            key.length,
          );
          if (order <= 0) values.push(order === 0 ? value : undefined);
        }
  return keys.map((key, i) => {
    const written = own.size === 0 ? undefined : own.get(keyText(key));
    assert((written ?? values[i]) !== undefined, 'a segment has the rows of its snapshot');
    return written ?? new CommittedRecord(collection, key, values[i]!);
  });
}
