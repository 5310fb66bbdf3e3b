import { ByteReader, ByteWriter, concatBytes, emptyBytes } from '@themisdb/base';
import type { KvBatch, KvEngine } from '@themisdb/kv';
import type { Timestamp } from '../contract/transaction.ts';
import { getU64 } from '../format/codec/integers.ts';
import type { CommandWriter } from '../format/command.ts';
import { metaName, rangeOf, space, spaceOf, type KeySpace } from '../format/keys.ts';
import { timestampBytes } from '../format/timestamp.ts';
import type { ShardState } from './shard-state.ts';

/**
 * Records the keys of the old record versions that arrive with a range move. Garbage collection normally
 * finds old versions through the change log, but their change records stay on the source shard. All of these
 * versions were superseded before `version`, the timestamp of the move.
 */
export function listMovedHistory(
  command: CommandWriter,
  keys: KeySpace,
  { operations, version }: { readonly operations: KvBatch; readonly version: Timestamp },
): void {
  const out = new ByteWriter(1024);
  for (const operation of operations)
    if (operation.type === 'put' && spaceOf(operation.key) === space.history)
      out.sized(operation.key);
  const list = out.slice();
  if (list.length > 0) command.put(listKey(keys, version), list);
}

/**
 * Yields the keys to delete for each range move up to `cutoff`, oldest first: the old record versions that
 * arrived with the move, and the entry that lists them.
 */
export async function* movedHistoryUpTo(
  { engine, keys }: Pick<ShardState, 'engine' | 'keys'>,
  cutoff: Timestamp,
): AsyncGenerator<{ readonly version: Timestamp; readonly dead: readonly Uint8Array[] }, void> {
  const range = { gte: listKey(keys, 0n), lt: listKey(keys, cutoff + 1n) };
  for await (const batch of engine.scan(range, { batchEntries: 8 }))
    for (const { key, value } of batch) {
      const version = getU64(key, key.length - 8);
      if (value.length === 0)
        for await (const dead of inheritedHistory(engine, keys)) yield { version, dead };
      const dead = [key];
      for (const from = new ByteReader(value); !from.isAtEnd;) dead.push(from.sized());
      yield { version, dead };
    }
}

/**
 * Records that old versions arrived with a split. They are too many for one list, so the list is empty, and each
 * version has an entry of its own (`inheritedHistoryKey`).
 */
export function listInheritedHistory(
  command: CommandWriter,
  keys: KeySpace,
  version: Timestamp,
): void {
  command.put(listKey(keys, version), emptyBytes);
}

export function inheritedHistoryKey(keys: KeySpace, historyKey: Uint8Array): Uint8Array {
  return concatBytes(keys.meta(metaName.inheritedHistory), historyKey);
}

/** Yields batches of the history keys that arrived with a split, together with their entries. */
async function* inheritedHistory(
  engine: KvEngine,
  keys: KeySpace,
): AsyncGenerator<Uint8Array[], void> {
  const prefix = keys.meta(metaName.inheritedHistory);
  for await (const batch of engine.scan(rangeOf(prefix), { batchEntries: 1000 }))
    yield batch.flatMap(({ key }) => [key, key.subarray(prefix.length)]);
}

function listKey(keys: KeySpace, version: Timestamp): Uint8Array {
  return concatBytes(keys.meta(metaName.movedHistory), timestampBytes(version));
}
